// What the fake keeps of a job and of a queue.

import { isDeepStrictEqual } from 'node:util';
import { fromDuration } from '../model/duration';
import { withReservedLabels } from './fake_attributes';
import type { FakeBatch, OutboxEntry } from './fake_batch';
import { FakeBucket } from './fake_bucket';
import { FakeGroups } from './fake_groups';
import { toFakeTime } from './fake_times';
import type { Schedule } from '../generated/holdfast/schedule/v1/schedule';
import {
  BuriedReason,
  type FailureRecord,
  type JobEnd,
  type JobProgress,
  type JobSpec,
  JobState,
} from '../generated/holdfast/v1/job';
import { GroupFailure, type Queue } from '../generated/holdfast/v1/queue';
import { sizeOf } from '../model/job_spec';

const DEFAULT_PRIORITY = 1024;
const DEFAULT_LEASE_MS = 60_000;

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
  /** When its state ends by itself: of a delayed or reserved job, and of a record. */
  until: number;
  leaseMs: number;
  token: bigint;
  attempts: number;
  failures: number;
  readonly failureRecords: FailureRecord[];
  buriedReason: BuriedReason;
  batch?: FakeBatch | undefined;
  /** The batch that has counted its burial. */
  failedIn?: FakeBatch | undefined;
  facts?: OutboxEntry['facts'];
  /** How long its record is kept, whatever its queue says. */
  keepMs: number;
  firstStartedAt?: number;
  startedAt?: number;
  progress?: JobProgress | undefined;
  /** Its latest reports of progress, for waits. */
  reports?: JobProgress[];
  end?: JobEnd;
}

export interface StoredQueue {
  readonly name: string;
  readonly createdAt: number;
  options: Queue;
  revision: bigint;
  pausedUntil: number;
  heldUntil: number;
  readonly bucket: FakeBucket;
  readonly groups: FakeGroups;
  readonly schedules: Map<string, Schedule>;
  enqueued: number;
  timeouts: number;
  expired: number;
  /** `until` is Infinity for a key that ends with its job. */
  readonly dedup: Map<string, { id: number; until: number }>;
}

let lastRevision = 0n;

export function newQueue(name: string, now: number): StoredQueue {
  return {
    name,
    createdAt: now,
    options: { labels: {} },
    revision: ++lastRevision,
    pausedUntil: 0,
    heldUntil: 0,
    bucket: new FakeBucket(),
    groups: new FakeGroups(),
    schedules: new Map(),
    enqueued: 0,
    timeouts: 0,
    expired: 0,
    dedup: new Map(),
  };
}

export function setOptions(queue: StoredQueue, changed: Queue): void {
  const options = { ...queue.options, ...changed };
  options.labels = withReservedLabels(options.labels, queue.options.labels);
  if (options.groupRuns && !queue.options.groupRuns) options.groupFailure ||= GroupFailure.WAIT;
  if (!isDeepStrictEqual(options, queue.options)) queue.revision = ++lastRevision;
  queue.options = options;
}

/** `replaced`: the job whose place it takes. */
export function newJob(
  id: number,
  { name, options }: StoredQueue,
  spec: JobSpec,
  now: number,
  replaced?: StoredJob,
): StoredJob {
  const maxDelay = fromDuration(spec.maxDelay);
  const createdAt = maxDelay > 0 ? (replaced?.createdAt ?? now) : now;
  const wanted = spec.runAt ? toFakeTime(spec.runAt, now) : now + fromDuration(spec.delay);
  const readyAt = Math.min(wanted, createdAt + (maxDelay || Infinity));
  const ttl = fromDuration(spec.ttl) || fromDuration(options.ttl);
  return {
    id,
    queue: name,
    spec,
    group: spec.group ?? '',
    bytes: sizeOf(spec),
    createdAt,
    expiresAt: ttl > 0 ? now + ttl : Infinity,
    state: readyAt > now ? JobState.DELAYED : JobState.READY,
    priority: spec.priority ?? DEFAULT_PRIORITY,
    until: readyAt > now ? readyAt : Infinity,
    leaseMs: fromDuration(spec.lease) || fromDuration(options.defaultLease) || DEFAULT_LEASE_MS,
    token: 0n,
    attempts: 0,
    failures: 0,
    failureRecords: [],
    buriedReason: BuriedReason.UNSPECIFIED,
    keepMs: Math.max(fromDuration(spec.keepFinished), replaced?.keepMs ?? 0),
  };
}
