// A job as it is in its queue.

import { fromTimestamp } from './duration';
import { type FailureRecord, toFailureRecord } from './failures';
import {
  BuriedReason,
  type Job as JobMessage,
  JobState as StateMessage,
} from './generated/holdfast/v1/job';
import type { JobState } from './queue_commands';
import { type BatchInfo, type JobOrigin, toBatchInfo, toOrigin } from './workflow_info';

/** A job as it is in its queue. */
export interface JobInfo {
  id: number;
  queue: string;
  state: JobState | 'unknown';
  priority: number;
  body: Buffer;
  attributes: Record<string, string>;
  dedupKey: string;
  group?: string | undefined;
  attempts: number;
  failures: number;
  /** Why it failed: the first record and the last four, oldest first. */
  failureRecords: FailureRecord[];
  createdAt: Date | undefined;
  /** When a delayed job becomes ready. */
  readyAt: Date | undefined;
  leaseExpiresAt: Date | undefined;
  buriedReason: 'worker' | 'attempts' | 'expired' | undefined;
  /** These three are as in `Job`. */
  batch?: string | undefined;
  origin?: JobOrigin | undefined;
  endedBatch?: BatchInfo | undefined;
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
    group: job.group || undefined,
    attempts: job.attempts ?? 0,
    failures: job.failures ?? 0,
    failureRecords: (job.failureRecords ?? []).map(toFailureRecord),
    createdAt: fromTimestamp(job.createTime),
    readyAt: fromTimestamp(job.readyTime),
    leaseExpiresAt: fromTimestamp(job.leaseExpireTime),
    buriedReason: BURIED_REASONS[job.buriedReason ?? BuriedReason.UNSPECIFIED],
    batch: job.batch || undefined,
    origin: job.origin && toOrigin(job.origin),
    endedBatch: job.endedBatch && toBatchInfo(job.endedBatch),
  };
}
