// What the fake keeps of a batch, and of a job on its way to a queue.

import { fromDuration, toTimestamp } from '../model/duration';
import {
  type Batch,
  type BatchSpec,
  BatchState,
  type FailureRecord,
  type FollowUp,
  type Job,
  type JobSpec,
} from '../generated/holdfast/v1/job';

/** How a job leaves its batch. */
export type MemberEnd = 'done' | 'failed' | 'cancelled';

/** A job in the outbox. */
export interface OutboxEntry {
  queue: string;
  spec: JobSpec;
  joins?: FakeBatch | undefined;
  facts?: Pick<Job, 'origin' | 'endedBatch'>;
  failureRecords?: FailureRecord[];
}

const KEEP_MS = 86_400_000;

export class FakeBatch {
  state = BatchState.OPEN;
  cancelRequested = false;
  private readonly counts = { total: 0n, pending: 0n, done: 0n, failed: 0n, cancelled: 0n };
  private endedAt = Infinity;
  private keepMs = KEEP_MS;
  private onSuccess: FollowUp | undefined;
  private onEnd: FollowUp | undefined;

  constructor(
    readonly queue: string,
    readonly name: string,
    private readonly createdAt: number,
  ) {}

  /** When it is forgotten. */
  get goneAt(): number {
    return this.endedAt + this.keepMs;
  }

  get message(): Batch {
    const { queue, name, state, cancelRequested, counts } = this;
    const createTime = toTimestamp(this.createdAt);
    const endTime = state === BatchState.ENDED ? toTimestamp(this.endedAt) : undefined;
    return { queue, name, state, cancelRequested, ...counts, createTime, endTime, strict: true };
  }

  amend({ onSuccess, onEnd, keep }: BatchSpec): void {
    this.onSuccess = onSuccess ?? this.onSuccess;
    this.onEnd = onEnd ?? this.onEnd;
    this.keepMs = fromDuration(keep) || this.keepMs;
  }

  join(): void {
    this.counts.total += 1n;
    this.counts.pending += 1n;
  }

  /** For a buried job that is kicked. False: the batch waits no longer. */
  rejoin(): boolean {
    if (this.state === BatchState.ENDED || this.cancelRequested) return false;
    this.counts.failed -= 1n;
    this.counts.pending += 1n;
    return true;
  }

  leave(end: MemberEnd): void {
    this.counts.pending -= 1n;
    this.counts[end] += 1n;
  }

  /** Puts its follow-ups into the outbox. */
  endIfDue(outbox: OutboxEntry[], now: number): void {
    const { total, pending, done } = this.counts;
    if (this.state !== BatchState.CLOSED || pending > 0n) return;
    if (outbox.some(({ joins }) => joins === this)) return;
    this.state = BatchState.ENDED;
    this.endedAt = now;
    const succeeded = done === total && !this.cancelRequested;
    for (const next of succeeded ? [this.onSuccess, this.onEnd] : [this.onEnd]) {
      const facts = { endedBatch: { ...this.message, strict: false } };
      if (next !== undefined) outbox.push({ queue: next.queue ?? '', spec: next.job ?? {}, facts });
    }
  }
}
