// What the fake keeps of a job and of a queue.

import type { FakeBatch, Parcel } from './fake_batch';
import type { FakeBucket } from './fake_bucket';
import type { FakeGroups } from './fake_groups';
import type { Schedule } from './generated/holdfast/schedule/v1/schedule';
import type { BuriedReason, FailureRecord, JobSpec, JobState } from './generated/holdfast/v1/job';
import type { Queue } from './generated/holdfast/v1/queue';

export interface StoredJob {
  readonly id: number;
  readonly queue: string;
  readonly spec: JobSpec;
  /** Empty: none. */
  readonly group: string;
  readonly createdAt: number;
  readonly bytes: number;
  /** When its ttl ends; Infinity: never. */
  expiresAt: number;
  state: JobState;
  priority: number;
  /** When its state ends by itself: of a delayed or reserved job. */
  until: number;
  leaseMs: number;
  token: bigint;
  attempts: number;
  failures: number;
  readonly failureRecords: FailureRecord[];
  buriedReason: BuriedReason;
  batch?: FakeBatch | undefined;
  facts?: Parcel['facts'];
}

export interface StoredQueue {
  readonly name: string;
  readonly createdAt: number;
  options: Queue;
  pausedUntil: number;
  heldUntil: number;
  readonly bucket: FakeBucket;
  readonly groups: FakeGroups;
  readonly schedules: Map<string, Schedule>;
  enqueued: number;
  timeouts: number;
  /** `until` is Infinity for a key that ends with its job. */
  readonly dedup: Map<string, { id: number; until: number }>;
}
