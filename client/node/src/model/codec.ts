// How the data of a job becomes its body, and back.

import { types } from 'node:util';
import { parseGuarded } from './json_numbers';
import { type Extension, type Simplifies, toJsonText } from './json_text';
import { show } from './values';

/**
 * Converts between the data and the body of a job. Both methods are synchronous.
 *
 * A codec gets all data, including bytes. Producers and workers need the same one.
 */
export interface Codec {
  encode(value: unknown): Uint8Array;
  decode(bytes: Buffer): unknown;
}

/** A copy, because the caller may reuse its buffer before the job is sent. Undefined: no bytes. */
function copyOfBytes(value: unknown): Buffer | undefined {
  if (typeof value !== 'object') return undefined;
  if (types.isUint8Array(value)) return Buffer.from(value);
  if (types.isAnyArrayBuffer(value)) return Buffer.from(new Uint8Array(value));
  if (!types.isDataView(value)) return undefined;
  return Buffer.from(new Uint8Array(value.buffer, value.byteOffset, value.byteLength));
}

/** @internal */
export function isBytes(value: unknown): boolean {
  return types.isUint8Array(value) || types.isAnyArrayBuffer(value) || types.isDataView(value);
}

function toBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/**
 * The default: bytes as they are, everything else as JSON.
 * @internal
 */
export const PLAIN_JSON: Codec = {
  encode: (value) => copyOfBytes(value) ?? Buffer.from(toJsonText(value)),
  decode: (bytes) => parseGuarded(bytes.toString('utf8'), JSON.parse),
};

/** @internal */
export function toCodec(codec: Codec, name: string): Codec {
  if (typeof codec.encode === 'function' && typeof codec.decode === 'function') return codec;
  throw new TypeError(`${name}: ${show(codec)} is not an object with encode and decode`);
}

/** @internal */
export function toBody(data: unknown, codec: Codec): Buffer {
  const encoded: unknown = codec.encode(data);
  if (codec === PLAIN_JSON) return encoded as Buffer;
  const body = typeof encoded === 'string' ? Buffer.from(encoded) : copyOfBytes(encoded);
  if (body !== undefined) return body;
  throw new TypeError(`codec: encode returned ${show(encoded)} instead of bytes`);
}

const TYPED: Extension = {
  special(value) {
    if (typeof value === 'bigint') return { $type: 'bigint', value: String(value) };
    if (types.isDate(value)) return { $type: 'datetime', value: value.toISOString() };
    const bytes = copyOfBytes(value);
    return bytes && { $type: 'bytes', value: bytes.toString('base64') };
  },
  object: (fields) => ('$type' in fields ? { $type: 'object', value: fields } : fields),
};

/**
 * See `toJsonText`. REQUIRES: the codec is plain or typed.
 * @internal
 */
export function toSimplifiedBody(data: unknown, codec: Codec, simplifies: Simplifies): Buffer {
  return Buffer.from(toJsonText(data, kindOf(codec) === 'typed' ? TYPED : undefined, simplifies));
}

function toDate(text: string): Date | undefined {
  const match = /^\d{4}-\d\d-\d\dT[\d:.]+(.*)$|^[+-]\d{6}-.*Z$/.exec(text);
  // Date would read a time without an offset in this machine's zone.
  const date = new Date(match?.[1] === '' ? `${text}Z` : text);
  return match === null || Number.isNaN(date.getTime()) ? undefined : date;
}

/** By `$type`. Undefined: the text is malformed. */
const READERS: Readonly<Record<string, (text: string) => unknown>> = {
  datetime: toDate,
  bigint: (text) => (/^-?\d+$/.test(text) ? BigInt(text) : undefined),
  bytes: (text) =>
    /^[A-Za-z\d+/]*={0,2}$/.test(text) ? new Uint8Array(Buffer.from(text, 'base64')) : undefined,
  date: String,
  decimal: String,
  uuid: String,
};

function reviveFields(object: object): object {
  return Object.fromEntries(Object.entries(object).map(([key, value]) => [key, revive(value)]));
}

/** Goes from the outside in, so that an escaped object is not mistaken for a special value. */
function revive(json: unknown): unknown {
  if (typeof json !== 'object' || json === null) return json;
  if (Array.isArray(json)) return json.map(revive);
  if (!('$type' in json)) return reviveFields(json);
  const { $type: type, value } = json as { $type: unknown; value?: unknown };
  let revived: unknown;
  if (type === 'object') {
    if (typeof value === 'object' && value && !Array.isArray(value)) revived = reviveFields(value);
  } else if (typeof type !== 'string' || !Object.hasOwn(READERS, type)) {
    throw new TypeError(`TypedJson does not know the $type ${show(type)}`);
  } else if (typeof value === 'string') {
    revived = READERS[type]?.(value);
  }
  if (revived !== undefined) return revived;
  throw new TypeError(`TypedJson cannot read ${show(value)} as ${show(type)}`);
}

/**
 * JSON that also carries Date, BigInt and bytes, in the format of the Python library's codec of
 * the same name. Pass the class or an instance as the client's `codec`.
 *
 * It reads a time without an offset as UTC.
 */
export class TypedJson implements Codec {
  static encode(value: unknown): Buffer {
    return Buffer.from(toJsonText(value, TYPED));
  }

  static decode(bytes: Uint8Array): unknown {
    return parseGuarded(toBuffer(bytes).toString('utf8'), (text) => revive(JSON.parse(text)));
  }

  encode(value: unknown): Buffer {
    return TypedJson.encode(value);
  }

  decode(bytes: Uint8Array): unknown {
    return TypedJson.decode(bytes);
  }
}

/** @internal */
export function kindOf(codec: Codec): 'plain' | 'typed' | 'other' {
  if (codec.encode === PLAIN_JSON.encode) return 'plain';
  // A subclass may have its own encode.
  const typed = codec.encode === TypedJson.encode || codec.encode === TypedJson.prototype.encode;
  return typed ? 'typed' : 'other';
}
