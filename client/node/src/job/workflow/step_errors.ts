// Turns a step's error into JSON and back. A row can only select a class that this process has.

import * as rules from '../../model/rules';
import { describeError, isError } from '../../model/error_text';
import { HoldfastError, LeaseLost, QueueFull, TooLarge, Unavailable } from '../../model/errors';
import { isPlainObject, show } from '../../model/values';
import {
  Bury,
  Retry,
  Skip,
  Snooze,
  type Verdict,
  verdictIn,
  withVerdict,
} from '../../model/verdicts';
import { cut } from '../attempt_notes';
import { type Missing, type Scalar, isWatchable, keptFrom, watchMissing } from './missing_fields';

/** @internal */
export interface StoredError {
  /** Its class. Empty: the thrown value was not an object, and is the field `value`. */
  type: string;
  message: string;
  fields: Record<string, Scalar>;
  /** Nothing but the stack was dropped. */
  whole?: boolean;
  /** Some fields were left out. */
  partial?: boolean;
  /** Those fields. Rows of 0.4.0 lack it. */
  missing?: Missing;
  /** It differs only in `missing`, and a replay notices every use of those fields. */
  watched?: boolean;
  verdict?: Verdict;
  /** The name that the handler went on to, or empty. */
  next?: string;
  /** The number of rows that came before it. */
  at?: number;
}

const MESSAGE_BYTES_MAX = 2_000;
const FIELD_LENGTH_MAX = 256;
const SEEN_MAX = 1_000;
const PRIVATE = /request|response|header|cookie|auth|token|secret|password|api_?key/i;

/** These two are the same in every copy of this package. A child process always has two copies. */
const STEP_FAILED = Symbol.for('holdfast.stepFailed');
const CLASSES = Symbol.for('holdfast.errorClasses');

/** Prototypes, by the names of their classes. */
const registered = ((globalThis as { [CLASSES]?: Map<string, object> })[CLASSES] ??= new Map<
  string,
  object
>());
/** Those that steps have thrown here. Another class may have the same name. */
const seen = new Map<string, object>();

const { DOMException } = globalThis as unknown as { DOMException: ErrorConstructor };
// The last copy wins, which in a child process is the one that the handler imports.
for (const { name, prototype } of [
  ...[Object, Error, TypeError, RangeError, SyntaxError, ReferenceError, URIError, DOMException],
  ...[HoldfastError, LeaseLost, QueueFull, TooLarge, Unavailable],
  ...[Bury, Retry, Skip, Snooze],
]) {
  registered.set(name, prototype);
}

/**
 * Lets a replay rebuild the errors of steps with these classes. Call it when the handler's module
 * loads. Classes match by name, so keep their names if you minify. Built-in errors need no call.
 *
 * The constructor does not run. A rebuilt error has its message, its name, and up to 32 own
 * properties that are numbers, booleans, null or short strings. It also keeps `response.status` and
 * `response.statusCode`, but no private fields, and no properties with names such as `token`.
 *
 * A replay that reads a property that was left out, such as `response.data`, buries the job. So
 * does one that lacks the class and takes another path. Logging the error is safe.
 */
export function registerErrors(...classes: (abstract new (...values: never[]) => unknown)[]): void {
  for (const one of classes) {
    const { name, prototype } = Object(one) as { name?: string; prototype?: object };
    if (!name || !prototype)
      throw new TypeError(`registerErrors: ${show(one)} is not a named class`);
    registered.set(name, prototype);
  }
}

/**
 * Stands for a step's error in a replay that does not know its class. It has the original's `name`,
 * `message` and simple properties. See `registerErrors`.
 */
export class StepFailed extends Error {
  override name = 'StepFailed';

  static override [Symbol.hasInstance](value: unknown): value is StepFailed {
    return typeof value === 'object' && value !== null && STEP_FAILED in value;
  }
}
Object.defineProperty(StepFailed.prototype, STEP_FAILED, { value: true });

function isScalar(value: unknown): value is Scalar {
  if (typeof value === 'string') return value.length <= FIELD_LENGTH_MAX;
  return value === null || typeof value === 'boolean' || Number.isFinite(value);
}

function describeObject(error: object): StoredError {
  const type = isPlainObject(error) ? 'Object' : cut(error.constructor.name || '?', 200);
  const prototype = Object.getPrototypeOf(error) as object;
  if (seen.size < SEEN_MAX || seen.has(type)) seen.set(type, prototype);
  const values = error as Record<string, unknown>;
  const names = [...new Set(['name', ...Object.getOwnPropertyNames(error)])].filter(
    (name) => name !== 'stack' && name !== 'message' && values[name] !== undefined,
  );
  const kept = names
    .filter((name) => isScalar(name) && !PRIVATE.test(name) && isScalar(values[name]))
    .slice(0, rules.ERROR_FIELDS_MAX);
  const fields = Object.fromEntries(kept.map((name) => [name, values[name] as Scalar]));
  const message = typeof values.message === 'string' ? cut(values.message, MESSAGE_BYTES_MAX) : '';
  // No code can copy private fields.
  const hidesFields = String(error.constructor).includes('this.#');
  const left = names.filter((name) => !kept.includes(name));
  const listed = left.filter(isScalar).slice(0, rules.ERROR_FIELDS_MAX);
  const missing = Object.fromEntries(listed.map((name) => [name, keptFrom(name, values[name])]));
  const isExact =
    isError(error) &&
    !hidesFields &&
    message === error.message &&
    registered.get(type) === prototype;
  const verdict = verdictIn(error);
  return {
    type,
    message,
    fields,
    whole: isExact && left.length === 0,
    ...(left.length > 0 && {
      partial: true,
      missing,
      watched: isExact && listed.length === left.length && left.every(isWatchable),
    }),
    verdict: verdict && Object.assign({ ...verdict }, { error: undefined }),
  };
}

/**
 * Never throws.
 * @internal
 */
export function toStoredError(error: unknown): StoredError {
  try {
    if (typeof error === 'object' && error !== null) return describeObject(error);
  } catch {
    // A getter or a proxy has thrown.
  }
  const message = cut(describeError(error).message, MESSAGE_BYTES_MAX);
  const whole = isScalar(error);
  return { type: '', message, fields: { value: whole ? error : message }, whole };
}

/** @internal */
export function parseStoredError(json: string): StoredError {
  const unknown = { type: '?', message: 'the stored error cannot be read', fields: {} };
  try {
    return { ...unknown, ...(JSON.parse(json) as object) };
  } catch {
    return unknown;
  }
}

/**
 * Whether a process with the same code can find its class.
 * @internal
 */
export function isRegistered({ type }: StoredError): boolean {
  return type === '' || registered.has(type);
}

/**
 * `onMissed` gets the path of each left-out field that is read.
 * @internal
 */
export function rebuild(stored: StoredError, onMissed: (field: string) => void): unknown {
  if (stored.type === '') return stored.fields.value;
  const error = rebuildObject(stored);
  if (stored.missing !== undefined) watchMissing(error, stored.missing, onMissed);
  return error;
}

function rebuildObject({ type, message, fields, verdict }: StoredError): object {
  if (type === 'Object') return { ...(message && { message }), ...fields };
  if (type === 'DOMException')
    return Reflect.construct(DOMException, [message, fields.name]) as object;
  const prototype = registered.get(type) ?? seen.get(type) ?? StepFailed.prototype;
  const error = Object.setPrototypeOf(new Error(message), prototype) as Error;
  // An assignment would run setters, including that of `__proto__`.
  Object.defineProperties(error, Object.getOwnPropertyDescriptors({ name: type, ...fields }));
  if (verdict === undefined) return error;
  const isFailure = verdict.kind === 'fail' || verdict.kind === 'bury';
  return withVerdict(error, isFailure ? { ...verdict, error } : verdict);
}
