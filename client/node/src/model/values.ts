// Checks of single arguments and options. Each returns the value as it is sent, or throws a
// TypeError that names it.

import { inspect, types } from 'node:util';

const LONE_SURROGATE = /\p{Surrogate}/u;

/**
 * Any value, short enough for a message.
 * @internal
 */
export function show(value: unknown): string {
  if (types.isNativeError(value)) return `an error (${value.name})`;
  const limits = { depth: 0, maxArrayLength: 3, maxStringLength: 60, breakLength: Infinity };
  return inspect(value, limits).slice(0, 120);
}

/**
 * `Map` for a Map, `Object` for plain objects and most classes. Works across realms, as in Jest.
 * @internal
 */
export function tagOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice(8, -1);
}

/**
 * An object literal of any realm, or an object without a prototype.
 * @internal
 */
export function isPlainObject(value: object): boolean {
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (prototype === Object.prototype || prototype === null) return true;
  return Object.getPrototypeOf(prototype) === null && Object.hasOwn(prototype, 'isPrototypeOf');
}

/** @internal */
export function wholeNumber(value: unknown, name: string, min: number, max: number): number {
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= min && value <= max) {
    return value;
  }
  throw new TypeError(`${name}: ${show(value)} is not a whole number from ${min} to ${max}`);
}

/**
 * Turns the text of a number, as from an environment variable, into the number.
 * @internal
 */
export function numeric(value: unknown): unknown {
  return typeof value === 'string' && /^\d+(\.\d+)?$/.test(value) ? Number(value) : value;
}

/** @internal */
export function toUint32(value: unknown, name: string): number {
  return wholeNumber(numeric(value), name, 0, 2 ** 32 - 1);
}

/**
 * A count as the wire has it. Refuses what a number cannot hold exactly.
 * @internal
 */
export function toUint64(count: unknown, name: string): bigint {
  return BigInt(wholeNumber(count, name, 0, Number.MAX_SAFE_INTEGER));
}

/**
 * Takes a string, or a value with one exact text: a number, a URL, a database's id.
 * @internal
 */
export function toText(value: unknown, name: string): string {
  if (typeof value === 'string') {
    if (!LONE_SURROGATE.test(value)) return value;
    throw new TypeError(`${name}: ${show(value)} has half of a surrogate pair`);
  }
  if (typeof value === 'bigint') return String(value);
  if (typeof value === 'number' && Math.abs(value) <= Number.MAX_SAFE_INTEGER) return String(value);
  const id = value as { toJSON?: () => unknown; toString?: () => unknown } | null | undefined;
  const json = typeof id?.toJSON === 'function' ? id.toJSON() : undefined;
  if (typeof json === 'string' && json === id?.toString?.()) return toText(json, name);
  throw new TypeError(`${name}: ${show(value)} is not a string`);
}

/**
 * The name of a group. An empty one would silently cost a job its order.
 * @internal
 */
export function toGroup(value: unknown, name: string): string {
  if (value !== '') return toText(value, name);
  throw new TypeError(`${name}: the name is empty; pass the name of a group, or leave it out`);
}

/** @internal */
export function toFlag(value: unknown, name: string): boolean {
  if (value === true || value === 1 || value === 'true' || value === '1') return true;
  if (value === false || value === 0 || value === 'false' || value === '0') return false;
  throw new TypeError(`${name}: ${show(value)} is not true or false`);
}

/** @internal */
export function toFunction<F>(value: F, name: string): F {
  if (typeof value !== 'function') throw new TypeError(`${name}: ${show(value)} is not a function`);
  if (!types.isGeneratorFunction(value)) return value;
  throw new TypeError(`${name}: calling a generator function runs none of its code; remove the *`);
}

/** @internal */
export function toObject<T>(value: T, name: string): T {
  if (tagOf(value) === 'Object') return value;
  throw new TypeError(`${name}: ${show(value)} is not a plain object`);
}

/** @internal */
export function toList<T>(value: unknown, name: string, to: (item: never, name: string) => T): T[] {
  if (!Array.isArray(value)) throw new TypeError(`${name}: ${show(value)} is not an array`);
  return Array.from(value, (item, i) => to(item as never, `${name}[${i}]`));
}

/**
 * The value that belongs to a name.
 * @internal
 */
export function oneOf<T>(value: unknown, name: string, choices: Readonly<Record<string, T>>): T {
  if (typeof value === 'string' && Object.hasOwn(choices, value)) return choices[value] as T;
  throw new TypeError(`${name}: ${show(value)} is not one of ${Object.keys(choices).join(', ')}`);
}

/**
 * Applies a check unless the value is null or undefined, which both mean "not set".
 * @internal
 */
export function optional<V, T, More extends unknown[]>(
  check: (value: V, name: string, ...more: More) => T,
  value: V | null | undefined,
  name: string,
  ...more: More
): T | undefined {
  return value === undefined || value === null ? undefined : check(value, name, ...more);
}
