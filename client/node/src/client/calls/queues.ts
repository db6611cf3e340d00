// The calls for queues: their options, counts and pauses.

import { JobState as StateMessage } from '../../generated/holdfast/v1/job';
import type { Queue, QueueCounts as CountsMessage } from '../../generated/holdfast/v1/queue';
import type { JobState } from '../../job/job_info';
import { checkSpans } from '../../model/doubtful_values';
import { type Span, fromTimestamp, optionalDuration } from '../../model/duration';
import { QUEUE_HINTS } from '../../model/foreign_options';
import { OptionNames } from '../../model/options';
import { oneOf, optional, toFlag, toList, toText, wholeNumber } from '../../model/values';
import type { Caller } from '../caller';
import { fromField, toField } from '../option_kinds';
import { OPTION_TABLE, type QueueOptions } from '../option_table';
import { checkPolicy, completePolicy, queueBeforeUpdate } from '../retry_policy';

export type { JobState };
export type { RateLimit } from '../option_kinds';
export type { QueueOptions } from '../option_table';

export interface QueueCounts {
  ready: number;
  delayed: number;
  reserved: number;
  buried: number;
  urgent: number;
  bytes: number;
  totalEnqueued: number;
  totalDeleted: number;
  totalTimeouts: number;
  groups: number;
  /** Groups that have ready jobs, and may not hand them out. */
  waitingGroups: number;
  /** Those among them that wait for a buried job. */
  stoppedGroups: number;
  /** Records of finished jobs. They are in none of the other counts. */
  finished: number;
  finishedBytes: number;
  totalExpired?: number;
  /** Buried jobs that wait for room in the outbox. */
  waitingDeadLetters?: number;
  /** Groups that have their own limits or are paused, with or without jobs. */
  overriddenGroups?: number;
  pausedGroups?: number;
  /** Those among the delayed jobs that wait for children, timers or messages. */
  suspended?: number;
  /** Those among the delayed jobs that wait for a worker with a newer library. */
  setAside?: number;
  /** Those among the delayed jobs that wait for their producer's transaction. */
  pending?: number;
  /** The messages that jobs had not received when they ended. */
  totalUnreadMessages?: number;
}

export interface UpdateQueueOptions extends QueueOptions {
  /**
   * True sets `groupMaxReserved: 1` and `groupFailure: 'wait'`, but a queue that has `'stop'` keeps
   * it. False resets both.
   */
  groupOrdered?: boolean;
  /**
   * The call fails with `QUEUE_CHANGED` unless the queue has this `revision`. To change one label,
   * edit the `labels` from `getQueue` and pass its `revision`. If that fails, read the queue again.
   */
  expectedRevision?: number;
  /**
   * Also applies the queue's `ttl` to the jobs that it already has, counted from their enqueue,
   * unless they have their own. A shorter ttl can expire them at once.
   */
  retroactiveTtl?: boolean;
}

export interface PurgeOptions {
  /** Also ends all of the queue's dedup windows. */
  forgetDedupKeys?: boolean;
}

/** A queue. Spans are in milliseconds. */
export interface QueueInfo extends QueueOptions {
  name: string;
  createdAt: Date | undefined;
  paused: boolean;
  /** When the pause ends by itself. */
  resumeAt: Date | undefined;
  /** When a worker's `holdQueue` ends. */
  heldUntil: Date | undefined;
  /** Whether it pushes its jobs. `getPush` says where to. */
  pushes: boolean;
  /** Changes with the options. Revisions have no order. */
  revision: number;
  counts: QueueCounts;
}

const STATES: Readonly<Record<JobState | 'finished', StateMessage>> = {
  ready: StateMessage.READY,
  delayed: StateMessage.DELAYED,
  reserved: StateMessage.RESERVED,
  buried: StateMessage.BURIED,
  finished: StateMessage.FINISHED,
};

const NAMES = Object.keys(OPTION_TABLE) as (keyof QueueOptions)[];
const OPTIONS = new OptionNames<UpdateQueueOptions>(
  'updateQueue',
  [...NAMES, 'groupOrdered', 'expectedRevision', 'retroactiveTtl'],
  QUEUE_HINTS,
);
const PURGE_OPTIONS = new OptionNames<PurgeOptions>('purgeQueue', ['forgetDedupKeys']);

/** @internal */
export function toState(state: JobState | 'finished', name = 'state'): StateMessage {
  return oneOf(state, name, STATES);
}

function fromCounts(counts: CountsMessage = {}): QueueCounts {
  return {
    ready: Number(counts.ready ?? 0),
    delayed: Number(counts.delayed ?? 0),
    reserved: Number(counts.reserved ?? 0),
    buried: Number(counts.buried ?? 0),
    urgent: Number(counts.urgent ?? 0),
    bytes: Number(counts.bytes ?? 0),
    totalEnqueued: Number(counts.totalEnqueued ?? 0),
    totalDeleted: Number(counts.totalDeleted ?? 0),
    totalTimeouts: Number(counts.totalTimeouts ?? 0),
    groups: Number(counts.groups ?? 0),
    waitingGroups: Number(counts.waitingGroups ?? 0),
    stoppedGroups: Number(counts.stoppedGroups ?? 0),
    finished: Number(counts.finished ?? 0),
    finishedBytes: Number(counts.finishedBytes ?? 0),
    totalExpired: Number(counts.totalExpired ?? 0),
    waitingDeadLetters: Number(counts.waitingDeadLetters ?? 0),
    overriddenGroups: Number(counts.overriddenGroups ?? 0),
    pausedGroups: Number(counts.pausedGroups ?? 0),
    suspended: Number(counts.suspended ?? 0),
    pending: Number(counts.pending ?? 0),
    setAside: Number(counts.setAside ?? 0),
    totalUnreadMessages: Number(counts.totalUnreadMessages ?? 0),
  };
}

function toInfo(queue: Queue): QueueInfo {
  return {
    name: queue.name ?? '',
    ...Object.fromEntries(NAMES.map((name) => [name, fromField(OPTION_TABLE[name], queue[name])])),
    heldUntil: fromTimestamp(queue.holdEndTime),
    createdAt: fromTimestamp(queue.createTime),
    paused: queue.paused ?? false,
    resumeAt: fromTimestamp(queue.resumeTime),
    pushes: queue.pushes ?? false,
    revision: Number(queue.revision ?? 0),
    counts: fromCounts(queue.counts),
  };
}

/** Replaces `groupOrdered` by the two options that it stands for. */
function withOrder({ groupOrdered, ...options }: UpdateQueueOptions): QueueOptions {
  if (groupOrdered === undefined) return options;
  if (!toFlag(groupOrdered, 'groupOrdered')) {
    return { groupMaxReserved: 0, groupFailure: 'next', ...options };
  }
  const full: QueueOptions = { groupMaxReserved: 1, groupFailure: 'wait', ...options };
  if (full.groupMaxReserved === 1 && full.groupFailure !== 'next') return full;
  throw new TypeError(
    "groupOrdered needs groupMaxReserved 1 and groupFailure 'wait' or 'stop'; leave these out",
  );
}

function toMessage(name: string, options: QueueOptions): Queue {
  const fields = NAMES.filter((key) => key in options).map(
    (key) => [key, toField(OPTION_TABLE[key], options[key], key)] as const,
  );
  return { name, ...Object.fromEntries(fields) };
}

function maskOf(options: QueueOptions): string[] {
  return NAMES.filter((name) => name in options).map((name) => OPTION_TABLE[name].field);
}

/** @internal */
export async function getQueue(client: Caller, name: string): Promise<QueueInfo> {
  return toInfo(await client.service.call('getQueue', { name: toText(name, 'queue') }));
}

/** @internal */
export async function updateQueue(
  client: Caller,
  name: string,
  options: UpdateQueueOptions,
): Promise<QueueInfo> {
  const { expectedRevision, retroactiveTtl, ...given } = OPTIONS.readStrictly(options);
  const revision = optional(wholeNumber, expectedRevision, 'expectedRevision', 1, 2 ** 53 - 1);
  const set = withOrder(given);
  if (set.groupFailure === 'wait' && given.groupFailure === undefined) {
    const before = await queueBeforeUpdate(client.service, toText(name, 'queue'));
    if (before !== undefined && toInfo(before).groupFailure === 'stop') delete set.groupFailure;
  }
  const queue = toMessage(toText(name, 'queue'), set);
  checkSpans(set, queue.name ?? '', client.giveWarning);
  if (set.retryPolicy) checkPolicy(set.retryPolicy, queue.name ?? '', client.giveWarning);
  queue.retryPolicy &&= await completePolicy(client.service, queue.name ?? '', queue.retryPolicy);
  const request = {
    queue,
    updateMask: maskOf(set),
    expectedRevision: BigInt(revision ?? 0),
    retroactiveTtl: optional(toFlag, retroactiveTtl, 'retroactiveTtl'),
  };
  return toInfo(await client.service.call('updateQueue', request));
}

/** @internal */
export async function* listQueues(
  client: Caller,
  prefix: string,
): AsyncGenerator<QueueInfo, void, undefined> {
  const request = { prefix: optional(toText, prefix, 'prefix'), pageSize: 1_000 };
  let pageToken = '';
  do {
    const page = await client.service.call('listQueues', { ...request, pageToken });
    for (const queue of page.queues ?? []) yield toInfo(queue);
    pageToken = page.nextPageToken ?? '';
  } while (pageToken !== '');
}

/** @internal */
export async function deleteQueue(client: Caller, name: string): Promise<number> {
  return Number(
    (await client.service.call('deleteQueue', { name: toText(name, 'queue') })).deletedJobs,
  );
}

/** @internal */
export async function purgeQueue(
  client: Caller,
  queue: string,
  states: (JobState | 'finished')[],
  options?: PurgeOptions,
): Promise<number> {
  const { forgetDedupKeys } = PURGE_OPTIONS.read(options);
  const request = {
    queue: toText(queue, 'queue'),
    states: toList(states, 'states', toState),
    forgetDedupKeys: optional(toFlag, forgetDedupKeys, 'forgetDedupKeys'),
  };
  return Number((await client.service.call('purgeQueue', request)).deletedJobs);
}

/** @internal */
export async function pauseQueue(client: Caller, queue: string, duration?: Span): Promise<void> {
  const request = {
    queue: toText(queue, 'queue'),
    duration: optionalDuration(duration, 'duration'),
    allowMissing: true,
  };
  await client.service.call('pauseQueue', request);
}

/** @internal */
export async function resumeQueue(client: Caller, queue: string): Promise<void> {
  await client.service.call('resumeQueue', { queue: toText(queue, 'queue') });
}
