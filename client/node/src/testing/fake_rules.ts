// The requests that a server with default settings refuses. The fake refuses them too, with the
// same field. docs/errors-and-limits.md and the .proto files have the rules.

import { fromDuration } from '../model/duration';
import { checkLabels, plainBytes } from './fake_attributes';
import { cronProblem, cronZone } from './fake_cron';
import { invalid } from './fake_errors';
import { checkModelled, notModelled } from './fake_modelled';
import {
  InvalidField,
  type Range,
  between,
  groupLength,
  ids,
  name,
  printable,
  span,
} from '../model/field_checks';
import type { Duration } from '../generated/google/protobuf/duration';
import type { PutScheduleRequest, Timing } from '../generated/holdfast/schedule/v1/schedule';
import { type BatchSpec, type FollowUp, JobState, type Lease } from '../generated/holdfast/v1/job';
import type { Queue, RateLimit } from '../generated/holdfast/v1/queue';
import { CompleteMode, type CompleteRequest } from '../generated/holdfast/v1/settle';
import { DAY_MS, DELAY, LEASE, attributes, bodyBytes, jobSpec } from '../model/job_rules';
import { ITEMS_MAX } from '../model/limits';
import type { RequestOf, UnaryMethod } from '../transport/node';
import type { OptionKind } from '../client/option_kinds';
import { OPTION_TABLE, type QueueOptions } from '../client/option_table';

const UP_TO_A_DAY: Range = [0, DAY_MS];
/** Node also takes offsets, and abbreviations such as PST. */
const NOT_IANA = /^[+-]|^SystemV|^(?!UTC|UCT|GMT|[CEMW]ET|[EMH]ST|PRC|RO[CK])[a-z]{3}$/i;
const TICK_ATTRIBUTES = ['holdfast.schedule', 'holdfast.tick'];

function leases(list: Lease[] = []): void {
  ids(
    'leases',
    list.map(({ jobId }) => jobId),
    '.job_id',
  );
  ids(
    'leases',
    list.map(({ token }) => token),
    '.token',
  );
}

function rate(field: string, { jobs = 0, period, burst }: RateLimit = {}): void {
  if (burst || period) between(`${field}.jobs`, jobs, 1, 1e6);
  span(`${field}.period`, period, [1_000, DAY_MS]);
}

/** The structs have their rules in queueOptions. */
function queueOption(option: OptionKind, value: unknown): void {
  const field = `queue.${option.field}`;
  if (option.kind === 'duration') span(field, value as Duration, [option.minMs, option.maxMs]);
  if (option.kind === 'count') between(field, Number(value), 0, option.max);
  if (option.kind === 'labels') checkLabels(field, value as Record<string, string>);
  if (option.kind === 'text') {
    between(field, Buffer.byteLength(value as string), 0, option.bytesMax, ' bytes');
    if (option.isQueueName && value) name(field, value as string);
  }
}

function queueOptions(queue: Queue = {}): void {
  name('queue.name', queue.name);
  for (const [key, option] of Object.entries(OPTION_TABLE)) {
    const value = queue[key as keyof QueueOptions];
    if (value !== undefined) queueOption(option, value);
  }
  for (const option of ['deadLetterMustExist', 'deadLetterChain'] as const) {
    if (queue[option]) throw notModelled(option);
  }
  if (queue.deadLetterQueue === queue.name) {
    throw invalid('queue.dead_letter_queue', 'must be another queue');
  }
  const { retryPolicy = {} } = queue;
  const { backoffMin, backoffMax, multiplierPercent } = retryPolicy;
  span('queue.retry_policy.backoff_min', backoffMin, UP_TO_A_DAY);
  span('queue.retry_policy.backoff_max', backoffMax, [fromDuration(backoffMin), DAY_MS]);
  between('queue.retry_policy.multiplier_percent', multiplierPercent || 200, 100, 1_000);
  rate('queue.max_rate', queue.maxRate);
  rate('queue.group_max_rate', queue.groupMaxRate);
}

function isTimeZone(timeZone: string): boolean {
  if (NOT_IANA.test(timeZone)) return false;
  try {
    return Boolean(new Intl.DateTimeFormat('en', { timeZone }));
  } catch {
    return false;
  }
}

function timing({ cron, every, timeZone, startTime }: Timing = {}): void {
  if (Boolean(cron) === Boolean(every)) throw invalid('timing', 'needs either cron or every');
  if (!cron) {
    if (timeZone) throw invalid('timing.time_zone', 'applies only to a cron expression');
    const ms = fromDuration(every);
    between('timing.start_time', fromDuration(startTime), 0, Date.UTC(2200, 0) - 1, ' ms');
    between('timing.every', ms, 1_000, 366 * DAY_MS, ' ms');
    if (ms % 1 !== 0) throw invalid('timing.every', 'must be a whole number of milliseconds');
    return;
  }
  if (startTime) throw invalid('timing.start_time', 'applies only to every');
  const problem = cronProblem(cron);
  if (problem !== undefined) throw invalid('timing.cron', problem);
  if (timeZone && !isTimeZone(timeZone)) {
    throw invalid('timing.time_zone', `'${timeZone}' is not an IANA time zone`);
  }
  const own = cronZone(cron);
  if (own === undefined) return;
  if (!isTimeZone(own)) throw invalid('timing.cron', `'${own}' is not an IANA time zone`);
  if (timeZone && timeZone.toLowerCase() !== own.toLowerCase()) {
    throw invalid('timing.time_zone', `is ${timeZone}, but the expression names ${own}`);
  }
}

function scheduleKey(key: { queue?: string | undefined; name?: string | undefined }): void {
  name('queue', key.queue);
  name('name', key.name);
}

function schedule({ job = {}, ...request }: PutScheduleRequest): void {
  scheduleKey(request);
  timing(request.timing);
  if (job.typedAttributes?.length) {
    throw invalid('job.typed_attributes', 'is not allowed in a schedule');
  }
  jobSpec('job', job, 64 << 10);
  attributes('job.attributes', job, 30, 15 << 10);
  const taken = TICK_ATTRIBUTES.find((key) => key in (job.attributes ?? {}));
  if (taken) throw invalid('job.attributes', `has the key ${taken}, which the server sets`);
  if (request.noOverlap && job.dedupKey) {
    throw invalid('job.dedup_key', 'cannot be combined with no_overlap, which sets the key');
  }
}

function followUp(at: string, { queue, job = {} }: FollowUp): void {
  name(`${at}.queue`, queue);
  jobSpec(`${at}.job`, job, 1 << 20);
}

function batchKey(queue: string | undefined, field: string, text = ''): void {
  name('queue', queue);
  between(field, Buffer.byteLength(text), 1, 200, ' bytes');
  printable(field, text);
}

function batch(queue: string | undefined, spec: BatchSpec): void {
  batchKey(queue, 'batch.name', spec.name);
  span('batch.keep', spec.keep, [1_000, 30 * DAY_MS]);
  const ends = { 'batch.on_success': spec.onSuccess, 'batch.on_end': spec.onEnd };
  for (const [at, next] of Object.entries(ends)) {
    if (next === undefined) continue;
    if (next.joinBatch) throw invalid(`${at}.join_batch`, 'applies only to Complete');
    if (next.job?.runAt) throw invalid(`${at}.job.run_at`, 'does not apply here; use delay');
    const bytes = bodyBytes(next.job ?? {}) + plainBytes(next.job?.attributes);
    between(`${at}.job`, bytes, 0, 64 << 10, ' bytes');
    followUp(at, next);
  }
}

function complete({ followUps = [], mode, failure, delay }: CompleteRequest): void {
  followUps.forEach((next, i) => followUp(`follow_ups[${i}]`, next));
  if (failure && mode === CompleteMode.DELETE) throw invalid('failure', 'excludes DELETE');
  if (delay && mode !== CompleteMode.FAIL) throw invalid('delay', 'requires COMPLETE_MODE_FAIL');
  span('delay', delay, DELAY);
}

const RULES: { [M in UnaryMethod]?: (request: RequestOf<M>) => void } = {
  complete,
  getBatch: (key) => batchKey(key.queue, 'name', key.name),
  cancelBatch: (key) => batchKey(key.queue, 'name', key.name),
  listBatches({ queue }) {
    if (queue) name('queue', queue);
  },
  enqueue({ queue, jobs = [], batch: spec }) {
    name('queue', queue);
    if (spec !== undefined) batch(queue, spec);
    jobs.forEach((job, i) => jobSpec(`jobs[${i}]`, job, 1 << 20));
  },
  reserve({ queues = [], maxJobs = 0, wait, lease }) {
    between('queues', queues.length, 1, ITEMS_MAX, ' items');
    queues.forEach((queue, i) => name(`queues[${i}]`, queue));
    between('max_jobs', maxJobs, 0, ITEMS_MAX);
    span('wait', wait, UP_TO_A_DAY);
    span('lease', lease, LEASE);
  },
  delete: (request) => leases(request.leases),
  bury: (request) => leases(request.leases),
  release(request) {
    span('hold_queue', request.holdQueue, [0, 3_600_000]);
    span('hold_group', request.holdGroup, [0, 3_600_000]);
    span('delay', request.delay, DELAY);
    leases(request.leases);
  },
  touch(request) {
    span('lease', request.lease, LEASE);
    leases(request.leases);
  },
  peek({ jobId }) {
    if (jobId === 0n) throw invalid('job_id', 'is 0');
  },
  listJobs({ queue, state, filter }) {
    if (filter?.outcome && state !== JobState.FINISHED) {
      throw invalid('filter.outcome', 'requires JOB_STATE_FINISHED');
    }
    name('queue', queue);
    groupLength('filter.group', filter?.group);
  },
  listGroups(request) {
    name('queue', request.queue);
    groupLength('name', request.name);
    groupLength('prefix', request.prefix);
  },
  kick: ({ queue }) => name('queue', queue),
  kickJobs: ({ jobIds }) => ids('job_ids', jobIds),
  deleteJobs({ jobIds, key }) {
    if (key === undefined) ids('job_ids', jobIds);
  },
  getQueue: (request) => name('name', request.name),
  deleteQueue: (request) => name('name', request.name),
  updateQueue: ({ queue }) => queueOptions(queue),
  listQueues: ({ prefix = '' }) => between('prefix', Buffer.byteLength(prefix), 0, 200, ' bytes'),
  purgeQueue: ({ queue }) => name('queue', queue),
  pauseQueue({ queue, duration }) {
    name('queue', queue);
    if (duration) between('duration', fromDuration(duration), 0.001, DELAY[1], ' ms');
  },
  resumeQueue: ({ queue }) => name('queue', queue),
  putSchedule: schedule,
  getSchedule: scheduleKey,
  deleteSchedule: scheduleKey,
  pauseSchedule: scheduleKey,
  resumeSchedule: scheduleKey,
  runSchedule: scheduleKey,
  listSchedules({ queue }) {
    if (queue) name('queue', queue);
  },
  previewSchedule(request) {
    timing(request.timing);
    between('count', request.count ?? 0, 0, 100);
  },
};

/** Throws the server's error for the request, or an Error for what the fake does not model. */
export function checkRequest<M extends UnaryMethod>(method: M, request: RequestOf<M>): void {
  try {
    RULES[method]?.(request);
  } catch (error) {
    throw error instanceof InvalidField ? invalid(error.field, error.why) : error;
  }
  checkModelled(method, request);
}
