// The calls for workflows: to read a job's steps, and to finish a job in place of a worker.

import { ResultFormat, type Step, StepKind } from '../../generated/holdfast/v1/job';
import { type JobOutcome, toOutcome } from '../../job/job_info';
import type { Codec } from '../../model/codec';
import { fromDuration, fromTimestamp } from '../../model/duration';
import { type HoldfastError, tooOld } from '../../model/errors';
import { type ChildKey, type JobKey, asKey } from '../../model/job_key';
import { OptionNames } from '../../model/options';
import { decodeResult, encodeResult } from '../../model/results';
import { toUint64 } from '../../model/values';
import type { Service } from '../../transport/nodes';
import type { Caller } from '../caller';

/** One row of a job's steps. A call has two: `call`, and later `end`. */
export interface StepInfo {
  /** After a `reset`, the earlier rows with that name no longer count. */
  kind: 'value' | 'call' | 'end' | 'sleep' | 'reset' | 'unknown';
  name: string;
  time: Date | undefined;
  /** With `value` and `end`. */
  result?: unknown;
  /** Why the result could not be kept or read. */
  resultLost?: string | undefined;
  /** With `sleep`, in milliseconds. */
  delay: number | undefined;
  /** With `call`. */
  queue: string | undefined;
  /** These three are set with `end`. */
  childId: number | undefined;
  outcome: JobOutcome | undefined;
  failure: { type: string; message: string; stack: string } | undefined;
}

const KINDS: Readonly<Partial<Record<StepKind, StepInfo['kind']>>> = {
  [StepKind.VALUE]: 'value',
  [StepKind.CALL]: 'call',
  [StepKind.END]: 'end',
  [StepKind.SLEEP]: 'sleep',
  [StepKind.RESET]: 'reset',
};
const FINISH_OPTIONS = new OptionNames<{ result?: unknown }>('finishJob', ['result']);

function toStepInfo(row: Step, codec: Codec): StepInfo {
  const { type = '', message = '', stack = '' } = row.failure ?? {};
  return {
    kind: KINDS[row.kind ?? StepKind.UNSPECIFIED] ?? 'unknown',
    name: row.name ?? '',
    time: fromTimestamp(row.time),
    ...decodeResult(row.result, codec),
    delay: row.delay && fromDuration(row.delay),
    queue: row.queue || undefined,
    childId: Number(row.childId ?? 0) || undefined,
    outcome: row.kind === StepKind.END ? toOutcome(row.outcome) : undefined,
    failure: row.failure && { type, message, stack },
  };
}

function explain(error: unknown): never {
  throw (error as HoldfastError).code === 'UNIMPLEMENTED' ? tooOld('workflows') : error;
}

/**
 * Reads all pages.
 * @internal
 */
export async function readSteps(service: Service, jobId: bigint): Promise<Step[]> {
  const rows: Step[] = [];
  for (;;) {
    const request = { jobId, offset: rows.length };
    const { steps = [], stepCount = 0 } = await service.call('listSteps', request);
    rows.push(...steps);
    if (steps.length === 0 || rows.length >= stepCount) return rows;
  }
}

/** @internal */
export async function listSteps(client: Caller, id: number): Promise<StepInfo[]> {
  const rows = await readSteps(client.service, toUint64(id, 'id')).catch(explain);
  return rows.map((row) => toStepInfo(row, client.codec));
}

/** @internal */
export async function finishJob(
  client: Caller,
  id: number | JobKey | ChildKey,
  options?: { result?: unknown },
): Promise<number> {
  const result = encodeResult(FINISH_OPTIONS.read(options).result, client.codec);
  if (result.format === ResultFormat.LOST) throw new TypeError(String(result.value));
  const key = asKey(id);
  const request = { ...(key ? { key } : { jobId: toUint64(id, 'id') }), result };
  return Number((await client.service.call('finishJob', request).catch(explain)).jobId);
}
