// What the server says about batches and dead letters.

import { fromTimestamp } from './duration';
import {
  type Batch as BatchMessage,
  BatchState,
  BuriedReason,
  type JobOrigin as OriginMessage,
} from '../generated/holdfast/v1/job';

/** A batch and its progress: total = pending + done + failed + cancelled. */
export interface BatchInfo {
  queue: string;
  name: string;
  state: 'open' | 'closed' | 'ended';
  cancelRequested: boolean;
  total: number;
  pending: number;
  done: number;
  /** Jobs that were buried, expired or became dead letters. */
  failed: number;
  /** Jobs that were cancelled, deleted by id, replaced, moved or purged. */
  cancelled: number;
  createdAt: Date | undefined;
  endedAt: Date | undefined;
  /** See `BatchOptions`. It is always false in `job.endedBatch`. */
  strict?: boolean;
}

/** What a dead letter was before it left its queue. */
export interface JobOrigin {
  queue: string;
  jobId: number;
  reason: 'attempts' | 'expired' | 'unknown';
  attempts: number;
  failures: number;
  createdAt: Date | undefined;
  leftAt: Date | undefined;
}

/** @internal */
export function toBatchInfo(batch: BatchMessage): BatchInfo {
  const { state } = batch;
  return {
    queue: batch.queue ?? '',
    name: batch.name ?? '',
    state: state === BatchState.OPEN ? 'open' : state === BatchState.ENDED ? 'ended' : 'closed',
    cancelRequested: batch.cancelRequested ?? false,
    total: Number(batch.total ?? 0),
    pending: Number(batch.pending ?? 0),
    done: Number(batch.done ?? 0),
    failed: Number(batch.failed ?? 0),
    cancelled: Number(batch.cancelled ?? 0),
    createdAt: fromTimestamp(batch.createTime),
    endedAt: fromTimestamp(batch.endTime),
    strict: batch.strict ?? false,
  };
}

/** @internal */
export function toOrigin(origin: OriginMessage): JobOrigin {
  const other = origin.reason === BuriedReason.EXPIRED ? 'expired' : 'unknown';
  return {
    queue: origin.queue ?? '',
    jobId: Number(origin.jobId ?? 0),
    reason: origin.reason === BuriedReason.ATTEMPTS_EXHAUSTED ? 'attempts' : other,
    attempts: origin.attempts ?? 0,
    failures: origin.failures ?? 0,
    createdAt: fromTimestamp(origin.createTime),
    leftAt: fromTimestamp(origin.leaveTime),
  };
}
