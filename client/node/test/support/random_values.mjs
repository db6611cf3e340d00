// Seeded random values for round trips, each with what must arrive.

import { Blob } from 'node:buffer';
import { URLSearchParams } from 'node:url';
import { runInNewContext } from 'node:vm';
import { create } from '@bufbuild/protobuf';
import { BytesValueSchema, TimestampSchema } from '@bufbuild/protobuf/wkt';

class Point {
  #cache = [];
  x = 1;
  remember(value) {
    this.#cache.push(value);
  }
}
class Sealed {
  #cents = 5;
  times(n) {
    return n * this.#cents;
  }
}
class SealedChild extends Sealed {}
class Price {
  currency = 'EUR';
  #cents = 5;
  get cents() {
    return this.#cents;
  }
}
class Account {
  id = 1;
  #owner = 'anna';
  getOwner() {
    return this.#owner;
  }
}
/** Its getters only derive values from the public field. */
class Cart {
  prices = [1, 2];
  #total;
  get total() {
    return (this.#total ??= this.#sum());
  }
  get label() {
    return `${this.#sum()} EUR`;
  }
  #sum() {
    return this.prices[0] + this.prices[1];
  }
}
/** Makes its getter enumerable, so that JSON gets the private field. */
class Published extends Price {
  constructor() {
    super();
    const { get } = Object.getOwnPropertyDescriptor(Price.prototype, 'cents');
    Object.defineProperty(this, 'cents', { get, enumerable: true });
  }
}
class Decimal {
  #text = '9.90';
  toJSON() {
    return this.#text;
  }
}
class Tagged {
  [Symbol('state')] = 1;
}
/** An error as libraries made them before classes. */
function OldError(message) {
  this.code = 7;
  Object.defineProperty(this, 'message', { value: message });
}
Object.setPrototypeOf(OldError.prototype, Error.prototype);
/** The form of a message of google-protobuf. */
class OrderMessage {
  array = [17];
  serializeBinary() {}
  toObject() {}
}

const same = (value) => ({ value, arrives: value });
const becomes = (value, arrives) => ({ value, arrives });
/** `rejected`: the types that JSON would lose, in order. The error must name the first. */
const rejected = (value, type) => ({ value, rejected: [type] });

/** Each takes the dice, and whether the codec is TypedJson. */
const LEAVES = [
  (roll) => same([null, true, false, 0, 2 ** 53 - 1, 5e-324, 1.7e308][roll(7)]),
  (roll) => same((roll(2e9) - 1e9) / (roll(999) + 1)),
  (roll) => same(String.fromCodePoint(roll(0x80), roll(0xd800), 0x10000 + roll(0xfffff))),
  (roll, typed) => {
    const date = new Date((roll(2e9) - 1e9) * 10 ** roll(7));
    return typed ? same(date) : becomes(date, date.toISOString());
  },
  (roll, typed) => {
    const n = BigInt(roll(2e9) - 1e9) ** BigInt(roll(5));
    return typed ? same(n) : rejected(n, 'BigInt');
  },
  (roll, typed) => {
    const bytes = Uint8Array.from({ length: roll(5) }, () => roll(256));
    return typed ? same(bytes) : rejected(bytes, 'Uint8Array');
  },
  (roll, typed) => {
    const data = [roll(256)];
    return becomes(Buffer.from(data), typed ? Uint8Array.from(data) : { type: 'Buffer', data });
  },
  (roll, typed) => {
    const time = create(TimestampSchema, { seconds: BigInt(roll(2e9)), nanos: roll(1e9) });
    return typed ? same(time) : rejected(time, 'BigInt');
  },
  (roll, typed) => {
    const message = create(BytesValueSchema, { value: Uint8Array.of(roll(256)) });
    return typed ? same(message) : rejected(message, 'Uint8Array');
  },
  () => becomes(new Point(), { x: 1 }),
  () => becomes(new Cart(), { prices: [1, 2] }),
  () => becomes(new Published(), { currency: 'EUR', cents: 5 }),
  () => becomes(new Decimal(), '9.90'),
  () => becomes(new URL('http://a/b'), 'http://a/b'),
  () => becomes(runInNewContext('({ a: [{}] })'), { a: [{}] }),
  () => becomes(Object.assign(Object.create(null), { a: 1 }), { a: 1 }),
  () => becomes({ gone: undefined }, {}),
];

const LOSSY = [
  rejected(new Map([[1, 2]]), 'Map'),
  rejected(Object.assign(new Set([1]), { name: 'a' }), 'Set'),
  rejected(Object.assign(new WeakMap(), { name: 'a' }), 'WeakMap'),
  rejected(Object.assign(/x/, { name: 'a' }), 'RegExp'),
  rejected(new RangeError('x'), 'RangeError'),
  rejected(new OldError('x'), 'OldError'),
  rejected(new Float64Array(1), 'Float64Array'),
  rejected(new Blob(['x']), 'Blob'),
  rejected(new URLSearchParams('a=1'), 'URLSearchParams'),
  rejected(new Sealed(), 'Sealed'),
  rejected(new SealedChild(), 'SealedChild'),
  rejected(new Price(), 'Price'),
  rejected(new Account(), 'Account'),
  rejected(new Tagged(), 'Tagged'),
  rejected(new OrderMessage(), 'OrderMessage'),
  rejected({ [Symbol('greater than')]: 5 }, 'Object'),
  rejected(Object.create({ inherited: 1 }), 'Object'),
  rejected(NaN, 'Number'),
  rejected(new Date(NaN), 'Date'),
  rejected(Symbol('s'), 'Symbol'),
  rejected(() => {}, 'Function'),
];
const KEYS = ['a', '', 'a.b', '$type', 'value', '__proto__', 'constructor', 'é\ud800'];

/** Returns a function that gives a whole number below its argument. */
export function dice(seed) {
  let state = (seed % 0x7ffffffe) + 1;
  return (sides) => (state = (state * 48271) % 0x7fffffff) % sides;
}

function part(roll, typed, depth) {
  if (depth > 0 && roll(2) === 0) return randomContainer(roll, typed, depth - 1);
  return roll(8) === 0 ? LOSSY[roll(LOSSY.length)] : LEAVES[roll(LEAVES.length)](roll, typed);
}

/** An array or an object, as `{ value, arrives }` or `{ value, rejected }`. */
export function randomContainer(roll, typed, depth = 3) {
  const parts = Array.from({ length: roll(4) }, () => part(roll, typed, depth));
  const [isArray, first] = [roll(2) === 0, roll(KEYS.length)];
  const build = (side) =>
    isArray
      ? parts.map((one) => one[side])
      : Object.fromEntries(parts.map((one, i) => [KEYS[(first + i) % KEYS.length], one[side]]));
  const types = parts.flatMap((one) => one.rejected ?? []);
  if (types.length > 0) return { value: build('value'), rejected: types };
  return becomes(build('value'), build('arrives'));
}
