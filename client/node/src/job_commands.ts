// The calls for single jobs: to look at them, and to work on them without a Worker.

import { type Span, fromTimestamp, optionalDuration, toMs } from './duration';
import { type HoldfastError, fromStatus } from './errors';
import { type FailureRecord, toFailureRecord, toReport } from './failures';
import type { Status } from './generated/google/rpc/status';
import {
  BuriedReason,
  type Job as JobMessage,
  JobState as StateMessage,
  JobView,
} from './generated/holdfast/v1/job';
import { ReleaseMode } from './generated/holdfast/v1/settle';
import { identity } from './identity';
import { Job } from './job';
import { toUint64 } from './numbers';
import { type JobState, QueueCommands, toState } from './queue_commands';

/** The right to work on a job: a Job is one. */
export interface Lease {
  id: number;
  token: bigint;
}

/** A job as it is in its queue. */
export interface JobInfo {
  id: number;
  queue: string;
  state: JobState | 'unknown';
  priority: number;
  body: Buffer;
  attributes: Record<string, string>;
  dedupKey: string;
  attempts: number;
  failures: number;
  /** Why it failed: the first record and the last four, oldest first. */
  failureRecords: FailureRecord[];
  createdAt: Date | undefined;
  /** When a delayed job becomes ready. */
  readyAt: Date | undefined;
  leaseExpiresAt: Date | undefined;
  buriedReason: 'worker' | 'attempts' | 'expired' | undefined;
}

export interface ReserveOptions {
  /** 1 to 1000; by default 1. */
  maxJobs?: number;
  /** How long to wait for the first job. By default, the call does not wait. */
  wait?: Span;
  /** By default each job's own. */
  lease?: Span;
}

export interface ReleaseOptions {
  /** Until the job is ready again. */
  delay?: Span;
  priority?: number;
  /** Counts a failure; the queue's retry policy applies. */
  failed?: boolean;
  /** Why it failed: an Error or a message, which is kept with the job. Implies `failed`. */
  error?: unknown;
  /** The queue hands out no jobs for this long, at most an hour. For an HTTP 429, for example. */
  holdQueue?: Span;
}

const STATE_NAMES: Readonly<Record<StateMessage, JobInfo['state']>> = {
  [StateMessage.UNSPECIFIED]: 'unknown',
  [StateMessage.READY]: 'ready',
  [StateMessage.DELAYED]: 'delayed',
  [StateMessage.RESERVED]: 'reserved',
  [StateMessage.BURIED]: 'buried',
};

const BURIED_REASONS: Readonly<Record<BuriedReason, JobInfo['buriedReason']>> = {
  [BuriedReason.UNSPECIFIED]: undefined,
  [BuriedReason.BY_WORKER]: 'worker',
  [BuriedReason.ATTEMPTS_EXHAUSTED]: 'attempts',
  [BuriedReason.EXPIRED]: 'expired',
};

/** @internal */
export function toJobInfo(job: JobMessage): JobInfo {
  return {
    id: Number(job.id),
    queue: job.queue ?? '',
    state: STATE_NAMES[job.state ?? StateMessage.UNSPECIFIED],
    priority: job.priority ?? 0,
    body: job.body ?? Buffer.alloc(0),
    attributes: job.attributes ?? {},
    dedupKey: job.dedupKey ?? '',
    attempts: job.attempts ?? 0,
    failures: job.failures ?? 0,
    failureRecords: (job.failureRecords ?? []).map(toFailureRecord),
    createdAt: fromTimestamp(job.createTime),
    readyAt: fromTimestamp(job.readyTime),
    leaseExpiresAt: fromTimestamp(job.leaseExpireTime),
    buriedReason: BURIED_REASONS[job.buriedReason ?? BuriedReason.UNSPECIFIED],
  };
}

function leasesOf({ id, token }: Lease): { leases: { jobId: bigint; token: bigint }[] } {
  return { leases: [{ jobId: toUint64(id, 'id'), token }] };
}

function throwFirst(results: { error?: Status | undefined }[] | undefined): void {
  const error = results?.[0]?.error;
  if (error !== undefined) throw fromStatus(error);
}

/** For each id: undefined if it was done, else why not. */
function errorsOf(results: { error?: Status | undefined }[] = []): (HoldfastError | undefined)[] {
  return results.map(({ error }) => error && fromStatus(error));
}

const KICKED_PER_CALL = 1_000;

export abstract class JobCommands extends QueueCommands {
  async getJob(id: number): Promise<JobInfo> {
    const request = { jobId: toUint64(id, 'id'), view: JobView.FULL };
    return toJobInfo((await this.service.call('peek', request)).job ?? {});
  }

  /** The jobs of one state, in its order: the next one first. */
  async *listJobs(queue: string, state: JobState): AsyncGenerator<JobInfo, void, undefined> {
    let pageToken = '';
    do {
      const request = { queue, state: toState(state), pageToken, view: JobView.FULL };
      const page = await this.service.call('listJobs', request);
      for (const job of page.jobs ?? []) yield toJobInfo(job);
      pageToken = page.nextPageToken ?? '';
    } while (pageToken !== '');
  }

  /** Makes up to `maxJobs` buried jobs ready, or delayed ones if none is buried. */
  async kick(queue: string, maxJobs: number): Promise<number> {
    let kicked = 0;
    while (kicked < maxJobs) {
      const step = Math.min(KICKED_PER_CALL, maxJobs - kicked);
      const { kickedJobs } = await this.service.call('kick', { queue, maxJobs: step });
      kicked += Number(kickedJobs);
      if (Number(kickedJobs) < step) break;
    }
    return kicked;
  }

  /** Makes buried or delayed jobs ready. For each: undefined, or why it was not done. */
  async kickJobs(ids: number[]): Promise<(HoldfastError | undefined)[]> {
    const request = { jobIds: ids.map((id) => toUint64(id, 'id')) };
    return errorsOf((await this.service.call('kickJobs', request)).results);
  }

  /** Deletes jobs without a lease. For each: undefined, or why it was not done. */
  async deleteJobs(
    ids: number[],
    options: { cancelReserved?: boolean } = {},
  ): Promise<(HoldfastError | undefined)[]> {
    const request = { jobIds: ids.map((id) => toUint64(id, 'id')), ...options };
    return errorsOf((await this.service.call('deleteJobs', request)).results);
  }

  /**
   * Leases jobs without a Worker. The caller renews the leases with `touch`, and ends them with
   * `delete`, `release` or `bury`.
   */
  async reserve<T = unknown>(
    queues: string | string[],
    options: ReserveOptions = {},
  ): Promise<Job<T>[]> {
    const request = {
      queues: [queues].flat(),
      maxJobs: options.maxJobs ?? 1,
      wait: optionalDuration(options.wait, 'wait'),
      lease: optionalDuration(options.lease, 'lease'),
      worker: identity(),
    };
    const waitMs = toMs(options.wait ?? 0, 'wait');
    const { jobs = [] } = await this.service.call('reserve', request, { waitMs });
    return jobs.map((job) => new Job<T>(job, new AbortController()));
  }

  /** Deletes the job, because its work is done. */
  async delete(lease: Lease): Promise<void> {
    throwFirst((await this.service.call('delete', leasesOf(lease))).results);
  }

  /** Gives the job back. */
  async release(lease: Lease, options: ReleaseOptions = {}): Promise<void> {
    const failure = options.error === undefined ? undefined : toReport(options.error);
    const request = {
      ...leasesOf(lease),
      mode: options.failed || failure ? ReleaseMode.FAIL : ReleaseMode.RETURN,
      delay: optionalDuration(options.delay, 'delay'),
      priority: options.priority,
      failure,
      holdQueue: optionalDuration(options.holdQueue, 'holdQueue'),
    };
    throwFirst((await this.service.call('release', request)).results);
  }

  /** Renews the lease, with the same length or another. */
  async touch(lease: Lease, length?: Span): Promise<void> {
    const request = { ...leasesOf(lease), lease: optionalDuration(length, 'lease') };
    throwFirst((await this.service.call('touch', request)).results);
  }

  /** Sets the job aside until someone kicks or deletes it. `error` is kept with the job. */
  async bury(lease: Lease, options: { error?: unknown } = {}): Promise<void> {
    const failure = options.error === undefined ? undefined : toReport(options.error);
    throwFirst((await this.service.call('bury', { ...leasesOf(lease), failure })).results);
  }
}
