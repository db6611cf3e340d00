// The calls for queues: their options, counts and pauses.

import { type Span, fromDuration, fromTimestamp, optionalDuration } from './duration';
import {
  ExpiryAction,
  type Queue,
  type QueueCounts as CountsMessage,
  type RetryPolicy as PolicyMessage,
} from './generated/holdfast/v1/queue';
import { JobState as StateMessage } from './generated/holdfast/v1/job';
import type { Service } from './nodes';
import { toUint64, wholeNumber } from './numbers';

export type JobState = 'ready' | 'delayed' | 'reserved' | 'buried';

export interface RetryPolicy {
  /** Failures after which a job is buried. 0: no limit. */
  maxAttempts?: number;
  /** The wait after the first failure. */
  backoffMin?: Span;
  /** The longest wait. */
  backoffMax?: Span;
  /** What each further failure multiplies the wait by. By default 2. */
  multiplier?: number;
}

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

/** @internal */
export function toState(state: JobState): StateMessage {
  const message = STATES[state] as StateMessage | undefined;
  if (message === undefined) throw new TypeError(`'${state}' is not a job state`);
  return message;
}

function toPolicy(policy: RetryPolicy): PolicyMessage {
  return {
    maxAttempts: policy.maxAttempts,
    backoffMin: optionalDuration(policy.backoffMin, 'backoffMin'),
    backoffMax: optionalDuration(policy.backoffMax, 'backoffMax'),
    multiplierPercent: policy.multiplier && Math.round(policy.multiplier * 100),
  };
}

function fromPolicy(policy: PolicyMessage): RetryPolicy {
  return {
    maxAttempts: policy.maxAttempts ?? 0,
    backoffMin: fromDuration(policy.backoffMin),
    backoffMax: fromDuration(policy.backoffMax),
    multiplier: (policy.multiplierPercent ?? 0) / 100,
  };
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

function toMessage(name: string, options: QueueOptions): Queue {
  const { maxJobs, maxBytes, maxReserved, maxRate, expiryAction } = options;
  return {
    name,
    defaultLease: optionalDuration(options.defaultLease, 'defaultLease'),
    retryPolicy: options.retryPolicy && toPolicy(options.retryPolicy),
    ttl: optionalDuration(options.ttl, 'ttl'),
    expiryAction:
      expiryAction && (expiryAction === 'delete' ? ExpiryAction.DELETE : ExpiryAction.BURY),
    maxJobs: maxJobs === undefined ? undefined : toUint64(maxJobs, 'maxJobs'),
    maxBytes: maxBytes === undefined ? undefined : toUint64(maxBytes, 'maxBytes'),
    maxReserved: maxReserved === undefined ? undefined : toUint64(maxReserved, 'maxReserved'),
    dedupWindow: optionalDuration(options.dedupWindow, 'dedupWindow'),
    maxRate: maxRate && {
      jobs: wholeNumber(maxRate.jobs, 'maxRate.jobs', 0, 1e6),
      burst: wholeNumber(maxRate.burst ?? 0, 'maxRate.burst', 0, 1e6),
      period: optionalDuration(maxRate.period, 'period'),
    },
    alertAge: optionalDuration(options.alertAge, 'alertAge'),
  };
}

function maskOf(options: QueueOptions): string[] {
  return Object.entries(options)
    .filter(([, value]) => value !== undefined)
    .map(([name]) => name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`));
}

export abstract class QueueCommands {
  /** @internal */
  abstract get service(): Service;

  async getQueue(name: string): Promise<QueueInfo> {
    return toInfo(await this.service.call('getQueue', { name }));
  }

  /** Sets the given options and leaves the others. Creates the queue if necessary. */
  async updateQueue(name: string, options: QueueOptions): Promise<QueueInfo> {
    const request = { queue: toMessage(name, options), updateMask: maskOf(options) };
    return toInfo(await this.service.call('updateQueue', request));
  }

  /** All queues by name, or those whose names begin with `prefix`. */
  async *listQueues(prefix = ''): AsyncGenerator<QueueInfo, void, undefined> {
    let pageToken = '';
    do {
      const page = await this.service.call('listQueues', { prefix, pageToken, pageSize: 1_000 });
      for (const queue of page.queues ?? []) yield toInfo(queue);
      pageToken = page.nextPageToken ?? '';
    } while (pageToken !== '');
  }

  /** Deletes the queue, its options and all its jobs. Returns how many jobs there were. */
  async deleteQueue(name: string): Promise<number> {
    return Number((await this.service.call('deleteQueue', { name })).deletedJobs);
  }

  /** Deletes all jobs, or those in `states`. Returns how many. */
  async purgeQueue(queue: string, states: JobState[] = []): Promise<number> {
    const request = { queue, states: states.map(toState) };
    return Number((await this.service.call('purgeQueue', request)).deletedJobs);
  }

  /** Stops handing out jobs of the queue, for a while or until `resumeQueue`. */
  async pauseQueue(queue: string, duration?: Span): Promise<void> {
    const request = { queue, duration: optionalDuration(duration, 'duration'), allowMissing: true };
    await this.service.call('pauseQueue', request);
  }

  async resumeQueue(queue: string): Promise<void> {
    await this.service.call('resumeQueue', { queue });
  }
}
