// Remembers in a row what a replay has computed from it. The worker caches the rows of a long
// workflow, so its later replays skip most hashing and parsing. Only small, immutable values are
// kept.

import type { Step } from '../../generated/holdfast/v1/job';
import { type Codec, PLAIN_JSON, isBytes, toBody } from '../../model/codec';
import { toJsonText } from '../../model/json_text';
import { decodeResult } from '../../model/results';
import { digestOf } from './calls';

const LENGTH_MAX = 256;

interface MemoRow extends Step {
  /** `data`: a number, or the JSON of anything else. */
  hashed?: { data: number | string; digest: string };
  decoded?: ReturnType<typeof decodeResult>;
}

/** The digest of the data that this run passes to a stored call. */
export function digestFor(call: MemoRow, given: unknown, codec: Codec): string {
  if (codec !== PLAIN_JSON || (typeof given === 'object' && isBytes(given))) {
    return digestOf(toBody(given, codec));
  }
  const data = Number.isFinite(given) ? (given as number) : toJsonText(given);
  if (call.hashed?.data === data) return call.hashed.digest;
  const body = Buffer.from(String(data));
  const digest = digestOf(body);
  if (body.length <= LENGTH_MAX) call.hashed = { data, digest };
  return digest;
}

export function decodeRow(row: MemoRow, codec: Codec): ReturnType<typeof decodeResult> {
  if (row.decoded !== undefined) return row.decoded;
  const decoded = decodeResult(row.result, codec);
  const isSmall = (row.result?.value?.length ?? 0) <= LENGTH_MAX;
  if (isSmall && codec === PLAIN_JSON && typeof decoded.result !== 'object') row.decoded = decoded;
  return decoded;
}
