// Writes JSON, and refuses the values that JSON.stringify would change or drop without a word.

import { randomUUID } from 'node:crypto';
import { types } from 'node:util';
import { hasOnlyNamedItems, hidesContents, isGoogleProtobuf, isInvalid } from './hidden_contents';
import { withDigits, writesDigits } from './json_numbers';
import { show, tagOf } from './values';

/**
 * How a codec extends JSON.
 * @internal
 */
export interface Extension {
  /** What to write for a value; undefined: the usual. */
  special(value: unknown): unknown;
  /** What to write for an object, whose values are converted already. */
  object(fields: object): object;
}

const WITH_CODEC = "; the client's codec TypedJson can send it";
const AS_ARRAY = '; convert it with Array.from';
const ADVICE: Readonly<Record<string, string>> = {
  BigInt: WITH_CODEC,
  Uint8Array: WITH_CODEC,
  ArrayBuffer: WITH_CODEC,
  Map: '; convert it with Object.fromEntries',
  Set: AS_ARRAY,
  Array: '; it has only named properties, so use an object',
  Object: '; JSON gets only public fields, so pass plain data or add a toJSON method',
  Promise: '; await it first',
  Blob: '; send `await blob.arrayBuffer()`',
  File: '; send `await file.arrayBuffer()`',
};

/** Since Node.js 21. */
const { isRawJSON: isRawJson } = JSON as { isRawJSON?: (value: unknown) => boolean };

function isScalar(value: unknown): boolean {
  const type = typeof value;
  return type === 'string' || type === 'boolean' || value === null || Number.isFinite(value);
}

function typeOf(value: unknown): string {
  const { constructor } = Object(value) as { constructor?: { name?: unknown } };
  const name = value === undefined ? 'undefined' : constructor?.name;
  return typeof name === 'string' && name !== '' && name !== 'Object' ? name : tagOf(value);
}

function adviceFor(value: unknown): string {
  if (isGoogleProtobuf(value)) return '; send its serializeBinary() or toObject()';
  if (ArrayBuffer.isView(value)) return ADVICE[tagOf(value)] ?? AS_ARRAY;
  return ADVICE[tagOf(value)] ?? '';
}

/**
 * What may arrive as another type. `items`: undefined in an array. `all`: also a Map, a Set and a
 * BigInt.
 * @internal
 */
export type Simplifies = 'nothing' | 'items' | 'all';

/** The nearest form in JSON that keeps all of the contents, or else the value itself. */
function simplified(value: unknown): unknown {
  if (typeof value === 'bigint') return String(value);
  if (types.isSet(value)) return [...value];
  if (!types.isMap(value) || ![...value.keys()].every(isScalar)) return value;
  const fields = Object.fromEntries(value as Map<string, unknown>);
  return Object.keys(fields).length === value.size ? fields : value;
}

class Converter {
  /** Begins each string that stands for a large number. Undefined: there is none. */
  mark: string | undefined;
  private readonly path: (string | number)[] = [];
  private readonly ancestors: unknown[] = [];

  constructor(
    private readonly extension: Extension | undefined,
    private readonly simplifies: Simplifies,
  ) {}

  /** Returns a copy that holds only what JSON has. */
  convert(given: unknown): unknown {
    if (isScalar(given)) return given;
    if (types.isDate(given) && Number.isNaN(given.getTime())) throw this.refusal(given);
    const special = this.extension?.special(given);
    if (special !== undefined) return special;
    const toJson = (Object(given) as { toJSON?: unknown }).toJSON;
    let value: unknown = given;
    const isGuarded = toJson !== undefined && writesDigits(toJson);
    if (typeof toJson === 'function' && !isGuarded) {
      value = toJson.call(given, String(this.path.at(-1) ?? ''));
    }
    if (value === null && isInvalid(given)) {
      const what = `an invalid date of type ${typeOf(given)}`;
      throw new TypeError(`${this.where()}: JSON cannot represent ${what}`);
    }
    if (typeof value === 'object' && types.isBoxedPrimitive(value)) value = value.valueOf();
    if (isScalar(value) || isRawJson?.(value)) return value;
    // A property that is left out reads as undefined again. In an array it would turn into null.
    if (value === undefined && typeof this.path.at(-1) === 'string') return undefined;
    if (value === undefined && this.simplifies !== 'nothing') return null;
    const original = value;
    if (this.simplifies === 'all' && isScalar((value = simplified(value)))) return value;
    if (typeof value !== 'object' || value === null) throw this.refusal(value);
    if (this.ancestors.includes(original)) throw new TypeError(`${this.where()} contains itself`);
    this.ancestors.push(original);
    const marked = isGuarded ? this.markNumbers(value) : value;
    const copy = Array.isArray(marked) ? this.items(marked) : this.fields(marked);
    this.ancestors.pop();
    return copy;
  }

  private markNumbers(value: object): object {
    return withDigits(value, (digits) => (this.mark ??= randomUUID()) + digits);
  }

  private items(value: unknown[]): unknown[] {
    if (hasOnlyNamedItems(value)) throw this.refusal(value);
    const copy = [];
    for (let i = 0; i < value.length; ++i) copy.push(this.below(i, value[i]));
    return copy;
  }

  private fields(value: object): object {
    const keys = Object.keys(value);
    if (hidesContents(value, keys)) throw this.refusal(value);
    const copy: Record<string, unknown> = {};
    for (const key of keys) {
      const field = this.below(key, (value as Record<string, unknown>)[key]);
      if (field === undefined) continue;
      if (key !== '__proto__') copy[key] = field;
      else Object.defineProperty(copy, key, { value: field, enumerable: true });
    }
    return this.extension?.object(copy) ?? copy;
  }

  private below(key: string | number, value: unknown): unknown {
    if (isScalar(value)) return value;
    this.path.push(key);
    const converted = this.convert(value);
    this.path.pop();
    return converted;
  }

  private where(): string {
    const steps = this.path.map((key) => (typeof key === 'number' ? `[${key}]` : `.${key}`));
    return `data${steps.join('')}`;
  }

  private refusal(value: unknown): TypeError {
    const [shown, type] = [show(value), typeOf(value)];
    const what = shown.includes(type) ? shown : `${shown} of type ${type}`;
    return new TypeError(`${this.where()}: JSON cannot represent ${what}${adviceFor(value)}`);
  }
}

/**
 * Throws a TypeError with the path of the first value that would not arrive.
 * @internal
 */
export function toJsonText(
  data: unknown,
  extension?: Extension,
  simplifies: Simplifies = 'nothing',
): string {
  const converter = new Converter(extension, simplifies);
  const text = JSON.stringify(converter.convert(data ?? null));
  const { mark } = converter;
  return mark === undefined ? text : text.replace(new RegExp(`"${mark}(-?\\d+)"`, 'g'), '$1');
}
