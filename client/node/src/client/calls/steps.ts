// The calls for workflows: to list them, to read a job's steps, to send it a message, and to finish
// it in place of a worker.

import { WorkflowState } from '../../generated/holdfast/manage/v1/manage';
import { ResultFormat, type Step, StepKind } from '../../generated/holdfast/v1/job';
import { type JobInfo, type JobOutcome, toJobInfo, toOutcome } from '../../job/job_info';
import { noteSend } from '../../job/handler_start';
import { toStepName } from '../../job/workflow/step_names';
import type { Codec } from '../../model/codec';
import { fromDuration, fromTimestamp } from '../../model/duration';
import type { HoldfastError } from '../../model/errors';
import { type ChildKey, type JobKey, asKey } from '../../model/job_key';
import { encodeItem } from '../../model/item';
import { OptionNames } from '../../model/options';
import { decodeResult, encodeResult } from '../../model/results';
import { oneOf, optional, toText, toUint64 } from '../../model/values';
import type { Service } from '../../transport/nodes';
import type { Caller } from '../caller';
import { listQueues } from './queues';

/** One row of a job's steps. A call has two: `call`, and later `end`. */
export interface StepInfo {
  /** After a `reset`, the earlier rows with that name no longer count. */
  kind:
    | 'value'
    | 'call'
    | 'end'
    | 'sleep'
    | 'reset'
    | 'error'
    | 'timer'
    | 'fired'
    | 'choice'
    | 'cancel'
    | 'attempt'
    | 'note'
    | 'message'
    | 'restart'
    | 'on_abort'
    | 'unknown';
  name: string;
  time: Date | undefined;
  /** With `value`, `end`, `message` and others. */
  result?: unknown;
  /** Why the result could not be kept or read. */
  resultLost?: string | undefined;
  /** With `sleep` and `timer`, in milliseconds. */
  delay: number | undefined;
  /** With `call`. */
  queue: string | undefined;
  /** These three are set with `end`. */
  childId: number | undefined;
  outcome: JobOutcome | undefined;
  failure: { type: string; message: string; stack: string } | undefined;
}

export interface SendOptions {
  /** The handler receives only the first message with this id, such as a webhook's event id. */
  messageId?: string;
  /**
   * With a dedup key: if no job has that key, this one is added and gets the message. Pass its
   * data, or an `Item` with options.
   */
  orEnqueue?: unknown;
}

export interface ListWorkflowsOptions {
  /**
   * A waiting workflow waits for children, a timer, a message or a retry. A finished one needs a
   * record. By default all but the finished ones.
   */
  state?: 'running' | 'waiting' | 'failed' | 'finished';
}

const LIST_OPTIONS = new OptionNames<ListWorkflowsOptions>('listWorkflows', ['state']);
const STATES = {
  running: WorkflowState.RUNNING,
  waiting: WorkflowState.WAITING,
  failed: WorkflowState.FAILED,
  finished: WorkflowState.FINISHED,
};
const SEND_OPTIONS = new OptionNames<SendOptions>('send', ['messageId', 'orEnqueue']);
const KINDS: Readonly<Partial<Record<StepKind, StepInfo['kind']>>> = {
  [StepKind.VALUE]: 'value',
  [StepKind.CALL]: 'call',
  [StepKind.END]: 'end',
  [StepKind.SLEEP]: 'sleep',
  [StepKind.RESET]: 'reset',
  [StepKind.ERROR]: 'error',
  [StepKind.TIMER]: 'timer',
  [StepKind.FIRED]: 'fired',
  [StepKind.CHOICE]: 'choice',
  [StepKind.CANCEL]: 'cancel',
  [StepKind.ATTEMPT]: 'attempt',
  [StepKind.NOTE]: 'note',
  [StepKind.MESSAGE]: 'message',
  [StepKind.RESTART]: 'restart',
  [StepKind.ON_ABORT]: 'on_abort',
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

/**
 * Reads all pages from `offset` on. `logMicros` is the time of the last read.
 * @internal
 */
export async function readSteps(
  service: Service,
  jobId: bigint,
  offset = 0,
): Promise<{ rows: Step[]; logMicros: bigint }> {
  const rows: Step[] = [];
  for (;;) {
    const request = { jobId, offset: offset + rows.length };
    const { steps = [], stepCount = 0, logMicros = 0n } = await service.call('listSteps', request);
    rows.push(...steps);
    if (steps.length === 0 || offset + rows.length >= stepCount) return { rows, logMicros };
  }
}

async function* workflowsOf(
  client: Caller,
  queue: string,
  state: WorkflowState | undefined,
): AsyncGenerator<JobInfo, void, undefined> {
  let pageToken = '';
  do {
    const request = { queue, state, pageToken };
    const page = await client.service.call('listWorkflows', request);
    for (const job of page.jobs ?? []) yield toJobInfo(job, client.codec);
    pageToken = page.nextPageToken ?? '';
  } while (pageToken !== '');
}

/** @internal */
export async function* listWorkflows(
  client: Caller,
  queue: string,
  options?: ListWorkflowsOptions,
): AsyncGenerator<JobInfo, void, undefined> {
  const given = LIST_OPTIONS.read(options).state;
  const state = given === undefined ? undefined : oneOf(given, 'state', STATES);
  const only = optional(toText, queue, 'queue');
  if (only) return yield* workflowsOf(client, only, state);
  // All queues share one page, so those that did not fit are read by name.
  const request = { state, pageSize: 1_000 };
  const page = await client.service.call('listWorkflows', request);
  const rest = new Set(page.incompleteQueues);
  if (page.omitsQueues) for await (const { name } of listQueues(client, '')) rest.add(name);
  for (const job of page.jobs ?? []) {
    if (!rest.has(job.queue ?? '')) yield toJobInfo(job, client.codec);
  }
  for (const name of [...rest].sort()) {
    try {
      yield* workflowsOf(client, name, state);
    } catch (error) {
      if ((error as HoldfastError).reason !== 'QUEUE_NOT_FOUND') throw error;
    }
  }
}

/** @internal */
export async function listSteps(client: Caller, id: number): Promise<StepInfo[]> {
  const { rows } = await readSteps(client.service, toUint64(id, 'id'));
  return rows.map((row) => toStepInfo(row, client.codec));
}

/** @internal */
export async function send(
  client: Caller,
  to: number | JobKey | ChildKey,
  name: string,
  value: unknown,
  options?: SendOptions,
): Promise<number> {
  const { messageId } = SEND_OPTIONS.read(options);
  const data = encodeResult(value, client.codec);
  if (data.format === ResultFormat.LOST)
    throw new TypeError(String(data.value).replace(/\bresult\b/g, 'message'));
  const key = asKey(to);
  // Null is valid data.
  const item = options?.orEnqueue;
  if (item !== undefined && !key?.dedupKey)
    throw new TypeError('orEnqueue: name the job by { queue, dedupKey }');
  if (!messageId) noteSend(name);
  const { jobId } = await client.service.call('sendMessage', {
    ...(key ? { key } : { jobId: toUint64(to, 'id') }),
    name: toStepName(name, 'name'),
    data,
    messageId: optional(toText, messageId, 'messageId'),
    orEnqueue: item === undefined ? undefined : encodeItem(key?.queue ?? '', item, {}, client).spec,
  });
  return Number(jobId);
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
  return Number((await client.service.call('finishJob', request)).jobId);
}
