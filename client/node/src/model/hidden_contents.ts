// Recognizes objects that hold more than their enumerable properties, which are all that JSON gets.

import { types } from 'node:util';
import { isError } from './error_text';
import { isPlainObject, tagOf } from './values';

/** What a class shows of its state. JavaScript reveals private fields only in the source text. */
interface Shape {
  /** It has private fields or getters. */
  hasState: boolean;
  /** The getters and methods that expose a private field, which shows that the field is data. */
  accessors: string[];
}

/** Also as TypeScript, Babel and esbuild compile it for older targets. */
const PRIVATE_USE = /\.#[\p{L}_$]|_(classPrivateField|private)(Get|Set|Init|Add)/u;
const PRIVATE_FIELD = /[{};\n]\s*#[\p{L}_$][\p{L}\d_$]*\s*[=;}\n]/u;
/** Not the call of a private method. */
const READS_PRIVATE =
  /this\.#[\p{L}\d_$]+(?![\p{L}\d_$(])|_(classPrivateField|private)Get\w*\((?![^)]*"m"\))/u;
const WRITES_PRIVATE = /\.#[\p{L}\d_$]+\s*(\?\?|\|\|)?=(?!=)|_(classPrivateField|private)Set/u;
const RETURNS_PRIVATE = /\(\)\s*\{\s*return this\.#[\p{L}\d_$]+;?\s*\}$/u;
const BUILT_IN_HOLDERS = [
  isError,
  types.isArrayBufferView,
  types.isAnyArrayBuffer,
  types.isMap,
  types.isSet,
  types.isWeakMap,
  types.isWeakSet,
  types.isRegExp,
];
const CLASSES_MAX = 100;

/** By prototype. */
const shapes = new WeakMap<object, Shape>();

function sourceOf(value: unknown): string {
  return typeof value === 'function' ? Function.prototype.toString.call(value) : '';
}

/** A getter that also writes a private field only caches what it computes. */
function getsPrivate(source: string): boolean {
  return READS_PRIVATE.test(source) && !WRITES_PRIVATE.test(source);
}

function readShape(first: object): Shape {
  const shape: Shape = { hasState: false, accessors: [] };
  let prototype: unknown = first;
  for (let classes = 0; prototype !== null && classes < CLASSES_MAX; ++classes) {
    const properties: Record<string, { get?: unknown; value?: unknown }> =
      Object.getOwnPropertyDescriptors(prototype);
    for (const [name, { get, value }] of Object.entries(properties)) {
      if (name === '__proto__') continue;
      const source = sourceOf(get ?? value);
      shape.hasState ||= Boolean(get) || PRIVATE_USE.test(source) || PRIVATE_FIELD.test(source);
      if (get ? getsPrivate(source) : RETURNS_PRIVATE.test(source)) shape.accessors.push(name);
    }
    prototype = Object.getPrototypeOf(prototype);
  }
  return shape;
}

function shapeOf(instance: object): Shape {
  const prototype = Object.getPrototypeOf(instance) as object;
  const shape = shapes.get(prototype) ?? readShape(prototype);
  shapes.set(prototype, shape);
  return shape;
}

function inheritsData(value: object): boolean {
  for (const key in value) if (typeof Reflect.get(value, key) !== 'function') return true;
  return false;
}

/** Its properties are the internals of the package google-protobuf, without the fields' names. */
export function isGoogleProtobuf(value: unknown): boolean {
  const { serializeBinary, toObject } = Object(value) as Record<string, unknown>;
  return typeof serializeBinary === 'function' && typeof toObject === 'function';
}

/** The check of Luxon, Day.js and Moment. Their `toJSON` returns null for an invalid date. */
export function isInvalid(value: unknown): boolean {
  const { isValid } = Object(value) as { isValid?: unknown };
  return (typeof isValid === 'function' ? isValid.call(value) : isValid) === false;
}

/** An array that was used as a dictionary. A subclass, such as a driver's rows, may be empty. */
export function hasOnlyNamedItems(array: readonly unknown[]): boolean {
  if (array.length > 0 || !Array.isArray(Object.getPrototypeOf(array))) return false;
  return Object.values(array).some((item) => item !== undefined && typeof item !== 'function');
}

/** `keys`: the result of `Object.keys`. */
export function hidesContents(value: object, keys: readonly string[]): boolean {
  const isEmpty = keys.length === 0;
  if (isPlainObject(value)) {
    // Libraries put their own marks on objects as symbols, so these count only on their own.
    return isEmpty && Object.getOwnPropertySymbols({ ...value }).length > 0;
  }
  if (Symbol.asyncIterator in value) return true;
  if (Symbol.iterator in value && (tagOf(value) !== 'Object' || isEmpty)) return true;
  if ('then' in value && typeof value.then === 'function') return true;
  if (BUILT_IN_HOLDERS.some((holds) => holds(value)) || isGoogleProtobuf(value)) return true;
  // Beside public fields, a private one that stays inside its class is hidden on purpose.
  if (!isEmpty) return shapeOf(value).accessors.some((name) => !keys.includes(name));
  if (tagOf(value) !== 'Object' || Reflect.ownKeys(value).length > 0) return true;
  return shapeOf(value).hasState || inheritsData(value);
}
