// How the value that a handler returns becomes the result of its job, and back.

import { types } from 'node:util';
import {
  type Codec,
  PLAIN_JSON,
  TypedJson,
  isBytes,
  kindOf,
  toBody,
  toSimplifiedBody,
} from './codec';
import { describeError } from './error_text';
import { ResultFormat, type WorkResult } from '../generated/holdfast/v1/job';
import type { Simplifies } from './json_text';
import { RESULT_BYTES_MAX } from './limits';
import { toText } from './values';
import type { Warn } from './warning_log';
/** @internal */
export const NO_RESULT: WorkResult = { format: ResultFormat.NONE };
const REASON_LENGTH_MAX = 300;

/** @internal */
export function lostResult(why: string): WorkResult {
  return { format: ResultFormat.LOST, value: Buffer.from(why.slice(0, REASON_LENGTH_MAX)) };
}

/** @internal */
export function unencodable(error: unknown): WorkResult {
  const why = describeError(error).message.replace(/^data\b/, 'result');
  return lostResult(`the result could not be encoded: ${why}`);
}

/**
 * Warns if the result is lost.
 * @internal
 */
export function checkResult(result: WorkResult | undefined, queue: string, warn: Warn): void {
  if (result?.format !== ResultFormat.LOST) return;
  warn('result_lost', queue, `${String(result.value).replace(/^the /, 'The ')}.`);
}

function encode(value: unknown, codec: Codec, simplifies: Simplifies): WorkResult {
  // Such a codec may encrypt, so nothing bypasses it.
  if (kindOf(codec) === 'other') return { format: ResultFormat.BYTES, value: toBody(value, codec) };
  if (typeof value === 'string' || types.isStringObject(value)) {
    return { format: ResultFormat.TEXT, value: Buffer.from(toText(String(value), 'result')) };
  }
  if (isBytes(value)) return { format: ResultFormat.BYTES, value: toBody(value, PLAIN_JSON) };
  const json =
    simplifies === 'nothing' ? toBody(value, codec) : toSimplifiedBody(value, codec, simplifies);
  return { format: ResultFormat.JSON, value: json };
}

/**
 * Never throws: a value that cannot be kept becomes a lost result that says why.
 * @internal
 */
export function encodeResult(
  value: unknown,
  codec: Codec,
  simplifies: Simplifies = 'nothing',
): WorkResult {
  if (value === undefined) return NO_RESULT;
  try {
    const result = encode(value, codec, simplifies);
    const bytes = result.value?.length ?? 0;
    if (bytes <= RESULT_BYTES_MAX) return result;
    return lostResult(`the result has ${bytes} bytes, and the limit is 256 KiB`);
  } catch (error) {
    return unencodable(error);
  }
}

/**
 * For a handler's value. A parent takes a lost result for a failure, and might undo work that has
 * succeeded, so a child's result is simplified.
 * @internal
 */
export function encodeReturned(value: unknown, codec: Codec, parentId?: number): WorkResult {
  return encodeResult(value, codec, parentId === undefined ? 'nothing' : 'all');
}

/**
 * Never throws. `resultLost` says why there is no value.
 * @internal
 */
export function decodeResult(
  { format = ResultFormat.NONE, value = Buffer.alloc(0) }: WorkResult = NO_RESULT,
  codec: Codec = PLAIN_JSON,
): { result?: unknown; resultLost?: string } {
  if (format === ResultFormat.NONE) return {};
  if (format === ResultFormat.LOST) return { resultLost: value.toString() || 'no reason is known' };
  if (format === ResultFormat.TEXT) return { result: value.toString() };
  const kind = kindOf(codec);
  try {
    if (format !== ResultFormat.JSON) {
      return { result: kind === 'other' ? codec.decode(value) : Buffer.from(value) };
    }
    return { result: kind === 'typed' ? TypedJson.decode(value) : PLAIN_JSON.decode(value) };
  } catch (error) {
    return { resultLost: `the result could not be decoded: ${describeError(error).message}` };
  }
}
