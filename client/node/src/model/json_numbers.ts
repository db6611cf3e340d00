// Guards the whole numbers in a JSON text that JSON.parse rounds, such as 64-bit ids from Python.
//
// Reading one throws. The object around it can still be logged or sent on, with the exact digits.

import { inspect } from 'node:util';
import { type Warn, WarningLog } from './warning_log';

type Fields = Record<string, unknown>;

/** Most texts fail this test, and need no scan. 2^53 has 16 digits. */
const LONG_NUMBER = /(?:^|[\s,:[-])\d{16}/;
const ESCAPE_QUOTE_OR_NUMBER = /\\.|"|-?\d[\d.eE+-]{15,}/g;
/** Since Node.js 21. */
const { rawJSON: rawJson } = JSON as { rawJSON?: (text: string) => unknown };

/** By the getter that guards the number. */
const digitsOf = new WeakMap<object, string>();
/** The `toJSON` methods of this file. */
const writers = new WeakSet();
/** Where the warning goes, by parsed value that has such a number. */
const origins = new WeakMap<object, { queue: string; warn?: Warn }>();
/** For values that are not a job's data. */
let processLog: WarningLog | undefined;

function losesDigits(digits: string): boolean {
  const number = Number(digits);
  if (number <= Number.MAX_SAFE_INTEGER) return false;
  if (number === Infinity) return true;
  // JavaScript writes a large double as the fewest digits that identify it, followed by zeros.
  const shortest = number.toExponential().replace(/\.|e.*/g, '');
  return shortest.padEnd(digits.length, '0') !== digits && BigInt(number) !== BigInt(digits);
}

/** Turns each such number in valid JSON into a string. */
function quoteRounded(text: string): string {
  let inString = false;
  return text.replace(ESCAPE_QUOTE_OR_NUMBER, (token) => {
    if (token === '"') inString = !inString;
    const isRounded = !inString && /^-?\d+$/.test(token) && losesDigits(token.replace('-', ''));
    return isRounded ? `"${token}"` : token;
  });
}

function rejectRounded(digits: string): never {
  throw new RangeError(
    `the number ${digits.replace('-', '').slice(0, 40)} would lose digits in JavaScript; ` +
      'send it as a string, or use the codec TypedJson on both sides',
  );
}

/**
 * A shallow copy, in which `convert` has replaced the guarded numbers.
 * @internal
 */
export function withDigits(parent: object, convert: (digits: string) => unknown): object {
  const read = (key: string | number): unknown => {
    const property: { get?: object } = Object.getOwnPropertyDescriptor(parent, key) ?? {};
    const digits = property.get && digitsOf.get(property.get);
    return digits === undefined ? (parent as Fields)[key] : convert(digits);
  };
  if (Array.isArray(parent)) return Array.from(parent.keys(), read);
  return Object.fromEntries(Object.keys(parent).map((key) => [key, read(key)]));
}

/**
 * Whether an object with this `toJSON` needs `withDigits`.
 * @internal
 */
export function writesDigits(toJson: unknown): boolean {
  return writers.has(toJson as object);
}

function showDigits(this: object): object {
  return withDigits(this, (digits) => ({ [inspect.custom]: () => digits }));
}

function writerFor(root: unknown): object {
  const origin: { queue: string; warn?: Warn } = { queue: '' };
  origins.set(Object(root) as object, origin);
  function asText(digits: string): string {
    const warn = origin.warn ?? (processLog ??= new WarningLog()).log;
    warn('large_number_as_text', origin.queue, '');
    return digits;
  }
  function toJson(this: object): object {
    return withDigits(this, rawJson ?? asText);
  }
  writers.add(toJson);
  return toJson;
}

function guard(parent: object, key: string, digits: string, toJson: object): void {
  const get = (): never => rejectRounded(digits);
  digitsOf.set(get, digits);
  Object.defineProperty(parent, key, {
    get,
    set: (value: unknown) => Object.defineProperty(parent, key, { value, writable: true }),
  });
  if (Object.hasOwn(parent, 'toJSON')) return;
  Object.defineProperties(parent, {
    toJSON: { value: toJson, writable: true, configurable: true },
    [inspect.custom]: { value: showDigits, writable: true, configurable: true },
  });
}

/**
 * Reading such a number in the result throws a RangeError, so a handler that needs only the other
 * fields still works.
 * @internal
 */
export function parseGuarded(text: string, parse: (text: string) => unknown): unknown {
  const value = parse(text);
  const quoted = LONG_NUMBER.test(text) ? quoteRounded(text) : text;
  if (quoted.length === text.length) return value;
  const [root, toJson] = [{ value }, writerFor(value)];
  // Neighbouring ids round to the same number, so each one's digits come from its place.
  const open: [object, Fields][] = [[root, { value: parse(quoted) }]];
  for (const [parent, exact] of open) {
    for (const [key, child] of Object.entries(parent) as [string, unknown][]) {
      const twin = exact[key];
      if (typeof child === 'number' && typeof twin === 'string') guard(parent, key, twin, toJson);
      if (typeof child === 'object' && child && !ArrayBuffer.isView(child)) {
        open.push([child, twin as Fields]);
      }
    }
  }
  return root.value;
}

/** @internal */
export function hasGuardedNumbers(parsed: unknown): boolean {
  return origins.has(parsed as object);
}

/**
 * Says where the warning about a parsed value goes.
 * @internal
 */
export function setOrigin(parsed: unknown, queue: string, warn: Warn): void {
  const origin = origins.get(parsed as object);
  if (origin !== undefined) Object.assign(origin, { queue, warn });
}
