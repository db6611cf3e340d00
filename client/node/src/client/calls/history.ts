// The calls that look at jobs and at the records of finished ones, and that wait for them.

import { type JobFilter, JobView } from '../../generated/holdfast/v1/job';
import {
  type JobInfo,
  type JobOutcome,
  OUTCOMES,
  type Progress,
  toJobInfo,
} from '../../job/job_info';
import { toBody } from '../../model/codec';
import { toDuration } from '../../model/duration';
import { fromStatus, withHistoryHint } from '../../model/errors';
import { type ChildKey, type JobKey, asKey } from '../../model/job_key';
import { toAttributes } from '../../model/job_spec';
import { OptionNames } from '../../model/options';
import {
  oneOf,
  optional,
  toFlag,
  toGroup,
  toList,
  toObject,
  toText,
  toUint32,
  toUint64,
  wholeNumber,
} from '../../model/values';
import type { Caller } from '../caller';
import { type WaitForProgressOptions, type WaitOptions, resultOf } from '../waits';
import { type JobState, toState } from './queues';

/** A job must match all that is set. */
export interface ListJobsOptions {
  /** Only the jobs that were enqueued with this group. */
  group?: string | number | bigint;
  /** With the state `finished`. */
  outcome?: Exclude<JobOutcome, 'purged' | 'unknown'>;
  /** Attributes that the job has, with exactly these values. */
  attributes?: Record<string, string>;
  bodyContains?: string;
  /** In the type or the message of its last failure. */
  errorContains?: string;
  /** Only the jobs that belong to the batch of this name. */
  batch?: string;
  /** With the state `delayed`: only the jobs that wait for their children. */
  suspended?: boolean;
}

export interface GetJobOptions {
  /** Finds the record of a finished job, too. */
  withFinished?: boolean;
  /**
   * Also gets `log`, if the job is running and its worker has sent one. That takes up to a second
   * if a node is down.
   */
  withLog?: boolean;
}

export interface EditJobOptions {
  /** Replaces the whole body. Null is valid data. */
  data?: unknown;
  /** Attributes to add or change. */
  setAttributes?: Record<string, string>;
  removeAttributes?: string[];
  priority?: number;
  /** Lets the copy go behind the other jobs of an ordered group. */
  allowReordering?: boolean;
}

/**
 * A wait or a cancel keeps the job's record for at least this long.
 * @internal
 */
export const KEEP_MS = 300_000;
const GET_OPTIONS = new OptionNames<GetJobOptions>('getJob', ['withFinished', 'withLog']);
const EDIT_OPTIONS = new OptionNames<EditJobOptions>(
  'editJob',
  ['data', 'setAttributes', 'removeAttributes', 'priority', 'allowReordering'],
  { body: "use 'data'", attributes: "use 'setAttributes' and 'removeAttributes'" },
);
/**
 * The filters that bulk tasks also take.
 * @internal
 */
export const FILTER_NAMES = [
  'group',
  'attributes',
  'bodyContains',
  'errorContains',
  'batch',
  'suspended',
] as const;
const LIST_OPTIONS = new OptionNames<ListJobsOptions>('listJobs', [...FILTER_NAMES, 'outcome']);
const WAIT_OPTIONS = new OptionNames<WaitOptions>('waitForJob', [
  'timeout',
  'signal',
  'onProgress',
]);
const PROGRESS_OPTIONS = new OptionNames<WaitForProgressOptions>('waitForProgress', [
  'timeout',
  'signal',
  'after',
]);

function toId(id: unknown): number {
  return wholeNumber(id, 'id', 1, Number.MAX_SAFE_INTEGER);
}

/** The server would take an empty name for no filter. */
function toBatchName(value: unknown, name: string): string {
  const text = toText(value, name);
  if (text === '') throw new TypeError(`${name}: the name is empty; leave it out for all jobs`);
  return text;
}

/** @internal */
export function toFilter(options: ListJobsOptions): JobFilter | undefined {
  const { group, outcome, attributes, bodyContains, errorContains, batch } = options;
  if (Object.keys(options).length === 0) return undefined;
  return {
    group: optional(toGroup, group, 'group'),
    outcome: outcome && oneOf(outcome, 'outcome', OUTCOMES),
    attributes: toAttributes(attributes),
    bodyContains: Buffer.from(optional(toText, bodyContains, 'bodyContains') ?? ''),
    errorContains: optional(toText, errorContains, 'errorContains'),
    batch: optional(toBatchName, batch, 'batch'),
    suspended: optional(toFlag, options.suspended, 'suspended'),
  };
}

/** @internal */
export async function getJob(
  client: Caller,
  id: number | JobKey | ChildKey,
  options?: GetJobOptions,
): Promise<JobInfo> {
  // As a callback of `map`, it gets an index.
  const set = GET_OPTIONS.read(typeof options === 'object' ? options : undefined);
  const key = asKey(id);
  const request = {
    ...(key ? { key } : { jobId: toUint64(id, 'id') }),
    view: JobView.FULL,
    withFinished: optional(toFlag, set.withFinished, 'withFinished'),
    withLog: optional(toFlag, set.withLog, 'withLog'),
  };
  const { job = {} } = await client.service.call('peek', request).catch((error: unknown) => {
    throw withHistoryHint(error, request.withFinished ?? false);
  });
  return toJobInfo(job, client.codec);
}

/** @internal */
export async function* listJobs(
  client: Caller,
  queue: string,
  state: JobState | 'finished',
  options: ListJobsOptions,
): AsyncGenerator<JobInfo, void, undefined> {
  const filter = toFilter(LIST_OPTIONS.read(options));
  const request = { queue: toText(queue, 'queue'), state: toState(state), view: JobView.FULL };
  let pageToken = '';
  do {
    const page = await client.service.call('listJobs', { ...request, filter, pageToken });
    for (const job of page.jobs ?? []) yield toJobInfo(job, client.codec);
    pageToken = page.nextPageToken ?? '';
  } while (pageToken !== '');
}

/** @internal */
export async function waitForJob<R>(
  client: Caller,
  id: number | JobKey | ChildKey,
  options?: WaitOptions,
): Promise<R> {
  const set = WAIT_OPTIONS.read(options);
  return resultOf(await client.waits.run({ ...set, job: asKey(id) ?? toId(id) })) as R;
}

/** @internal */
export async function waitForProgress(
  client: Caller,
  id: number | JobKey | ChildKey,
  options?: WaitForProgressOptions,
): Promise<Progress | undefined> {
  const { after, ...set } = PROGRESS_OPTIONS.read(options);
  const untilProgress = after === undefined ? 0 : Number(toUint64(after.version, 'after.version'));
  const job = await client.waits.run({ ...set, job: asKey(id) ?? toId(id), untilProgress });
  return job.state === 'buried' ? undefined : job.progress;
}

/** @internal */
export async function cancelJob(client: Caller, id: number | JobKey | ChildKey): Promise<boolean> {
  const key = asKey(id);
  const jobIds = key ? [] : [BigInt(toId(id))];
  const request = { jobIds, key, cancelReserved: true, keepFinished: toDuration(KEEP_MS) };
  const { results } = await client.service.call('deleteJobs', request);
  const status = results?.[0]?.error;
  const error = status && fromStatus(status);
  if (error !== undefined && error.reason !== 'JOB_NOT_FOUND') throw error;
  return error === undefined;
}

/** @internal */
export async function rerunJob(client: Caller, id: number): Promise<number> {
  const request = { jobId: BigInt(toId(id)) };
  const answer = await client.service.call('rerunJob', request).catch((error: unknown) => {
    throw withHistoryHint(error);
  });
  return Number(answer.jobId);
}

/** @internal */
export async function editJob(
  client: Caller,
  queue: string,
  id: number,
  options: EditJobOptions,
): Promise<number> {
  const { data, ...rest } = toObject(options, 'the options of editJob');
  const set = EDIT_OPTIONS.readStrictly(rest);
  const request = {
    queue: toText(queue, 'queue'),
    jobId: BigInt(toId(id)),
    body: data === undefined ? undefined : toBody(data, client.codec),
    setAttributes: toAttributes(set.setAttributes, 'setAttributes'),
    removeAttributes: toList(set.removeAttributes ?? [], 'removeAttributes', toText),
    priority: optional(toUint32, set.priority, 'priority'),
    allowReordering: optional(toFlag, set.allowReordering, 'allowReordering'),
  };
  const response = await client.service.call('editJob', request);
  return Number(response.jobId);
}
