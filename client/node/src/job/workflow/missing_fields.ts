// The fields that a stored error has left out. A replay must not take them for undefined, but it
// must be able to log the error. So they are not enumerable, and reading one calls `onMissed`.

import { inspect } from 'node:util';

export type Scalar = string | number | boolean | null;
/** By the name of each left-out field: the scalars that were kept from it. */
export type Missing = Record<string, Record<string, Scalar>>;

/** Where axios, ky and got have the status of a response, and what loggers print of a cause. */
const KEPT = new Map([
  ['response', ['status', 'statusCode']],
  ['cause', ['name', 'message']],
]);
const KEPT_LENGTH_MAX = 256;
/** Loggers read these, so only a look inside them counts. */
const LOGGED = ['cause', 'errors'];
/** What `await`, JSON.stringify, pino and winston ask of the objects that they meet. */
const PROBED = new Map([
  ['response', ['length']],
  ['cause', ['length', 'stack', 'cause', 'errors']],
]);
/** Every report of an error reads these, so they stay undefined. */
const REPORTED = ['name', 'suppressed'];
/** A class may read any field in these. The `toJSON` of axios reads `config`. */
const PRINTERS = ['toJSON', 'toString', inspect.custom];

export function keptFrom(name: string, value: unknown): Record<string, Scalar> {
  const kept: Record<string, Scalar> = {};
  for (const key of KEPT.get(name) ?? []) {
    const part = (Object(value) as Record<string, unknown>)[key];
    if (typeof part === 'string') kept[key] = part.slice(0, KEPT_LENGTH_MAX);
    else if (Number.isFinite(part)) kept[key] = part as number;
  }
  return kept;
}

/** False: a handler can depend on the field unnoticed, as with `cause instanceof TypeError`. */
export function isWatchable(name: string): boolean {
  return !LOGGED.includes(name) && !REPORTED.includes(name);
}

function standIn(name: string, kept: object, missed: (path: string) => void): object {
  // If a KEPT key is absent, the original has lacked it too.
  const probed = ['then', 'toJSON', ...(PROBED.get(name) ?? []), ...(KEPT.get(name) ?? [])];
  const check = (key: string | symbol): void => {
    const isProbe = typeof key === 'symbol' ? key !== Symbol.iterator : probed.includes(key);
    if (!isProbe && !(key in kept)) missed(`${name}.${String(key)}`);
  };
  return new Proxy(kept, {
    get: (target, key): unknown => (check(key), Reflect.get(target, key)),
    has: (target, key) => (check(key), key in target),
  });
}

function define(error: object, key: string | symbol, value: unknown): void {
  Object.defineProperty(error, key, { value, writable: true, configurable: true });
}

export function watchMissing(
  error: object,
  missing: Missing,
  onMissed: (path: string) => void,
): void {
  let printing = 0;
  const missed = (path: string): void => {
    if (printing === 0) onMissed(path);
  };
  for (const key of PRINTERS) {
    const print: unknown = Reflect.get(error, key);
    if (typeof print !== 'function') continue;
    define(error, key, function (this: unknown, ...given: unknown[]): unknown {
      printing += 1;
      try {
        return Reflect.apply(print, this, given) as unknown;
      } catch {
        // It needs a field that was left out.
        return Error.prototype.toString.call(this);
      } finally {
        printing -= 1;
      }
    });
  }
  for (const [name, kept] of Object.entries(missing)) {
    if (REPORTED.includes(name) || PRINTERS.includes(name)) continue;
    if (LOGGED.includes(name) || Object.keys(kept).length > 0) {
      define(error, name, standIn(name, kept, missed));
    } else {
      const set = (value: unknown): void => define(error, name, value);
      Object.defineProperty(error, name, { get: () => missed(name), set, configurable: true });
    }
  }
}
