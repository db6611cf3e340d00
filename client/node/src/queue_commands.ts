// The calls for queues: their options, counts and pauses.

import { type Span, fromDuration, fromTimestamp, optionalDuration } from './duration';
import { QUEUE_HINTS, RATE_HINTS } from './foreign_options';
import {
  ExpiryAction,
  type Queue,
  type QueueCounts as CountsMessage,
  type RateLimit as RateMessage,
} from './generated/holdfast/v1/queue';
import { JobState as StateMessage } from './generated/holdfast/v1/job';
import type { Service } from './nodes';
import { OptionNames } from './options';
import { type RetryPolicy, completePolicy, fromPolicy, toPolicy } from './retry_policy';
import { oneOf, optional, tagOf, toList, toText, toUint64, wholeNumber } from './values';

export type JobState = 'ready' | 'delayed' | 'reserved' | 'buried';

export interface RateLimit {
  /** Hand-outs per period, including retries. 0: no limit. */
  jobs: number;
  /** From a second, which is the default, to a day. */
  period?: Span;
  /** How many jobs may be handed out at once after a quiet time. By default 1. */
  burst?: number;
}

/** The options of a queue. 0 means the default. */
export interface QueueOptions {
  defaultLease?: Span;
  retryPolicy?: RetryPolicy;
  ttl?: Span;
  /** What happens to a job whose ttl ends. */
  expiryAction?: 'bury' | 'delete';
  maxJobs?: number;
  maxBytes?: number;
  /** How many jobs of the queue may be leased at once, by all workers together. */
  maxReserved?: number;
  dedupWindow?: Span;
  /** Applies to all workers together. */
  maxRate?: RateLimit;
  /** Nodes warn when a job has been ready for longer. */
  alertAge?: Span;
}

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
  counts: QueueCounts;
}

const STATES: Readonly<Record<JobState, StateMessage>> = {
  ready: StateMessage.READY,
  delayed: StateMessage.DELAYED,
  reserved: StateMessage.RESERVED,
  buried: StateMessage.BURIED,
};

const EXPIRY_ACTIONS = { bury: ExpiryAction.BURY, delete: ExpiryAction.DELETE };
const RATE_OPTIONS = new OptionNames<RateLimit>('maxRate', ['jobs', 'period', 'burst'], RATE_HINTS);
const OPTIONS = new OptionNames<QueueOptions>(
  'updateQueue',
  [
    'defaultLease',
    'retryPolicy',
    'ttl',
    'expiryAction',
    'maxJobs',
    'maxBytes',
    'maxReserved',
    'dedupWindow',
    'maxRate',
    'alertAge',
  ],
  QUEUE_HINTS,
);

/** @internal */
export function toState(state: JobState, name = 'state'): StateMessage {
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
  };
}

function toInfo(queue: Queue): QueueInfo {
  return {
    name: queue.name ?? '',
    defaultLease: fromDuration(queue.defaultLease),
    retryPolicy: queue.retryPolicy && fromPolicy(queue.retryPolicy),
    ttl: fromDuration(queue.ttl),
    expiryAction: queue.expiryAction === ExpiryAction.DELETE ? 'delete' : 'bury',
    maxJobs: Number(queue.maxJobs ?? 0),
    maxBytes: Number(queue.maxBytes ?? 0),
    maxReserved: Number(queue.maxReserved ?? 0),
    dedupWindow: fromDuration(queue.dedupWindow),
    maxRate: queue.maxRate?.jobs
      ? {
          jobs: queue.maxRate.jobs,
          period: fromDuration(queue.maxRate.period) || 1_000,
          burst: queue.maxRate.burst || 1,
        }
      : undefined,
    alertAge: fromDuration(queue.alertAge),
    heldUntil: fromTimestamp(queue.holdEndTime),
    createdAt: fromTimestamp(queue.createTime),
    paused: queue.paused ?? false,
    resumeAt: fromTimestamp(queue.resumeTime),
    counts: fromCounts(queue.counts),
  };
}

function toRate(rate: RateLimit): RateMessage {
  const { jobs, burst = 0, period } = RATE_OPTIONS.read(rate);
  return {
    jobs: wholeNumber(jobs, 'maxRate.jobs', 0, 1e6),
    burst: wholeNumber(burst, 'maxRate.burst', 0, 1e6),
    period: optionalDuration(period, 'period'),
  };
}

/** Stricter than other calls: an ignored name or a null would look like a change that was made. */
function readOptions(given: QueueOptions | null | undefined): QueueOptions {
  const [unknown] = tagOf(given) === 'Object' ? OPTIONS.unknown(given ?? {}) : [];
  const options = OPTIONS.read(given);
  if (unknown !== undefined) throw new TypeError(`updateQueue has no option '${unknown}'`);
  const empty = OPTIONS.known.find((name) => (given?.[name] as unknown) === null);
  if (empty === undefined) return options;
  throw new TypeError(`${empty}: null is not a value; leave the option out to keep it`);
}

function toMessage(name: string, options: QueueOptions): Queue {
  return {
    name,
    defaultLease: optionalDuration(options.defaultLease, 'defaultLease'),
    retryPolicy: optional(toPolicy, options.retryPolicy, 'retryPolicy'),
    ttl: optionalDuration(options.ttl, 'ttl'),
    expiryAction: optional(
      oneOf<ExpiryAction>,
      options.expiryAction,
      'expiryAction',
      EXPIRY_ACTIONS,
    ),
    maxJobs: optional(toUint64, options.maxJobs, 'maxJobs'),
    maxBytes: optional(toUint64, options.maxBytes, 'maxBytes'),
    maxReserved: optional(toUint64, options.maxReserved, 'maxReserved'),
    dedupWindow: optionalDuration(options.dedupWindow, 'dedupWindow'),
    maxRate: optional(toRate, options.maxRate, 'maxRate'),
    alertAge: optionalDuration(options.alertAge, 'alertAge'),
  };
}

function maskOf(options: QueueOptions): string[] {
  return Object.keys(options).map((name) =>
    name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`),
  );
}

export abstract class QueueCommands {
  /** @internal */
  abstract get service(): Service;

  async getQueue(name: string): Promise<QueueInfo> {
    return toInfo(await this.service.call('getQueue', { name: toText(name, 'queue') }));
  }

  /** Sets the given options and leaves the others. Creates the queue if necessary. */
  async updateQueue(name: string, options: QueueOptions): Promise<QueueInfo> {
    const set = readOptions(options);
    const queue = toMessage(toText(name, 'queue'), set);
    queue.retryPolicy &&= await completePolicy(this.service, queue.name ?? '', queue.retryPolicy);
    const request = { queue, updateMask: maskOf(set) };
    return toInfo(await this.service.call('updateQueue', request));
  }

  /** All queues by name, or those whose names begin with `prefix`. */
  async *listQueues(prefix = ''): AsyncGenerator<QueueInfo, void, undefined> {
    const request = { prefix: optional(toText, prefix, 'prefix'), pageSize: 1_000 };
    let pageToken = '';
    do {
      const page = await this.service.call('listQueues', { ...request, pageToken });
      for (const queue of page.queues ?? []) yield toInfo(queue);
      pageToken = page.nextPageToken ?? '';
    } while (pageToken !== '');
  }

  /** Deletes the queue, its options and all its jobs. Returns how many jobs there were. */
  async deleteQueue(name: string): Promise<number> {
    return Number(
      (await this.service.call('deleteQueue', { name: toText(name, 'queue') })).deletedJobs,
    );
  }

  /** Deletes all jobs, or those in `states`. Returns how many. */
  async purgeQueue(queue: string, states: JobState[] = []): Promise<number> {
    const request = { queue: toText(queue, 'queue'), states: toList(states, 'states', toState) };
    return Number((await this.service.call('purgeQueue', request)).deletedJobs);
  }

  /** Stops handing out jobs of the queue, for a while or until `resumeQueue`. */
  async pauseQueue(queue: string, duration?: Span): Promise<void> {
    const request = {
      queue: toText(queue, 'queue'),
      duration: optionalDuration(duration, 'duration'),
      allowMissing: true,
    };
    await this.service.call('pauseQueue', request);
  }

  async resumeQueue(queue: string): Promise<void> {
    await this.service.call('resumeQueue', { queue: toText(queue, 'queue') });
  }
}
