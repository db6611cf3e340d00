// A job as it is in its queue, or the record of a finished one.

import type { Codec } from '../model/codec';
import { fromTimestamp } from '../model/duration';
import { type FailureRecord, toFailureRecord } from './failures';
import {
  BuriedReason,
  type Job as JobMessage,
  type JobEnd,
  JobOutcome as OutcomeMessage,
  JobState as StateMessage,
} from '../generated/holdfast/v1/job';
import { decodeResult } from '../model/results';
import {
  type JobEnvelope,
  type TypedAttribute,
  envelopeOf,
  fromTypedMessages,
} from '../model/typed_attributes';
import { type BatchInfo, type JobOrigin, toBatchInfo, toOrigin } from '../model/workflow_info';

export type JobState = 'ready' | 'delayed' | 'reserved' | 'buried';

/**
 * How a job left its queue.
 * Only a wait can end with `purged` or `unknown`, and only a child with `failed`.
 */
export type JobOutcome =
  | 'done'
  | 'cancelled'
  | 'expired'
  | 'dead_letter'
  | 'moved'
  | 'replaced'
  | 'failed'
  | 'purged'
  | 'unknown';

/** How far a worker has come with a job. */
export interface Progress {
  /** From 0 to 1. Undefined: there is only a text. */
  fraction: number | undefined;
  text: string;
  time: Date | undefined;
  /** Differs for each new progress of the job. */
  version: number;
}

/** A job as it is in its queue, or the record of a finished one. */
export interface JobInfo {
  id: number;
  queue: string;
  state: JobState | 'finished' | 'unknown';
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
  /** These five are as in `Job`. */
  typedAttributes: Record<string, TypedAttribute>;
  envelope?: JobEnvelope | undefined;
  batch?: string | undefined;
  origin?: JobOrigin | undefined;
  endedBatch?: BatchInfo | undefined;
  /** It was cancelled under `cancelMode: 'wait'`, and ends with its lease. */
  cancelRequested?: boolean;
  /** These two are as in `Job`. */
  parentId?: number | undefined;
  stepName?: string | undefined;
  /** Its rows in `listSteps`. */
  stepCount?: number;
  /** Its children that have not ended yet. */
  openChildren?: number;
  /** The messages that its handler has not received. */
  unreadMessages?: number;
  /** When a timer ends its suspension. */
  wakesAt?: Date | undefined;
  /** Since when it has waited for children, timers or messages, in the state `delayed`. */
  suspendedAt?: Date | undefined;
  /** When a pending job is released, unless it is renewed. Such a job is `delayed`. */
  pendingUntil?: Date | undefined;
  /** The latest of its latest attempt, until it has finished. */
  progress?: Progress | undefined;
  /** The last lines of `job.log`, from `getJob` with `withLog`. */
  log?: string | undefined;
  logReceivedAt?: Date | undefined;
  /** Its first and its last hand-out. They are kept if the job keeps a record. */
  firstStartedAt?: Date | undefined;
  startedAt?: Date | undefined;
  /** Only a finished job has this field and the following ones. */
  outcome?: JobOutcome | undefined;
  finishedAt?: Date | undefined;
  /** When the record expires. */
  keptUntil?: Date | undefined;
  /** The name of the worker that did it. */
  worker?: string | undefined;
  /** What its handler returned. */
  result?: unknown;
  /** Why the result could not be kept or read. */
  resultLost?: string | undefined;
  /** Where a dead letter or a moved job went. */
  targetQueue?: string | undefined;
  /** The job that replaced it. */
  successorId?: number | undefined;
}

/**
 * The outcomes that records have.
 * @internal
 */
export const OUTCOMES = {
  done: OutcomeMessage.DONE,
  cancelled: OutcomeMessage.CANCELLED,
  expired: OutcomeMessage.EXPIRED,
  dead_letter: OutcomeMessage.DEAD_LETTER,
  moved: OutcomeMessage.MOVED,
  replaced: OutcomeMessage.REPLACED,
  failed: OutcomeMessage.FAILED,
};
const OUTCOME_NAMES = new Map(
  Object.entries({ ...OUTCOMES, purged: OutcomeMessage.PURGED }).map(([name, number]) => [
    number,
    name as JobOutcome,
  ]),
);

const STATE_NAMES: Readonly<Record<StateMessage, JobInfo['state']>> = {
  [StateMessage.UNSPECIFIED]: 'unknown',
  [StateMessage.READY]: 'ready',
  [StateMessage.DELAYED]: 'delayed',
  [StateMessage.RESERVED]: 'reserved',
  [StateMessage.BURIED]: 'buried',
  [StateMessage.FINISHED]: 'finished',
};

const BURIED_REASONS: Readonly<Record<BuriedReason, JobInfo['buriedReason']>> = {
  [BuriedReason.UNSPECIFIED]: undefined,
  [BuriedReason.BY_WORKER]: 'worker',
  [BuriedReason.ATTEMPTS_EXHAUSTED]: 'attempts',
  [BuriedReason.EXPIRED]: 'expired',
};

/** @internal */
export function toOutcome(outcome = OutcomeMessage.UNKNOWN): JobOutcome {
  return OUTCOME_NAMES.get(outcome) ?? 'unknown';
}

function fromEnd(end: JobEnd, codec: Codec): Partial<JobInfo> {
  return {
    outcome: toOutcome(end.outcome),
    finishedAt: fromTimestamp(end.time),
    keptUntil: fromTimestamp(end.expireTime),
    worker: end.worker || undefined,
    targetQueue: end.targetQueue || undefined,
    successorId: Number(end.successorJobId ?? 0) || undefined,
    ...decodeResult(end.result, codec),
  };
}

/** @internal */
export function toJobInfo(job: JobMessage, codec: Codec): JobInfo {
  const { progress } = job;
  return {
    id: Number(job.id),
    queue: job.queue ?? '',
    state: STATE_NAMES[job.state ?? StateMessage.UNSPECIFIED],
    priority: job.priority ?? 0,
    body: job.body ?? Buffer.alloc(0),
    attributes: job.attributes ?? {},
    typedAttributes: fromTypedMessages(job.typedAttributes),
    envelope: envelopeOf(job),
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
    cancelRequested: job.cancelRequested ?? false,
    parentId: Number(job.parentId ?? 0) || undefined,
    stepName: job.step || undefined,
    stepCount: job.stepCount ?? 0,
    openChildren: job.openChildren ?? 0,
    unreadMessages: job.unreadMessages ?? 0,
    wakesAt: fromTimestamp(job.wakeTime),
    pendingUntil: fromTimestamp(job.pendingUntil),
    suspendedAt: fromTimestamp(job.suspendTime),
    progress: progress && {
      fraction: progress.fraction,
      text: progress.text ?? '',
      time: fromTimestamp(progress.time),
      version: Number(progress.version),
    },
    firstStartedAt: fromTimestamp(job.firstStartTime),
    startedAt: fromTimestamp(job.startTime),
    ...(job.log && { log: job.log.text ?? '', logReceivedAt: fromTimestamp(job.log.time) }),
    ...(job.end && fromEnd(job.end, codec)),
  };
}
