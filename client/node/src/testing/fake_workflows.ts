// The follow-ups, batches and outbox of the fake. docs/follow-ups.md has the rules.
//
// Its outbox has no limit, and a job arrives at the end of the call that makes room for it.

import { fromDuration } from '../model/duration';
import { fromStatus } from '../model/errors';
import { FakeBatch, type OutboxEntry } from './fake_batch';
import { invalid, refusal } from './fake_errors';
import { notModelled } from './fake_modelled';
import type { StoredJob } from './fake_records';
import type { FakeState } from './fake_state';
import type {
  EnqueueRequest,
  EnqueueResponse,
  EnqueueResult,
} from '../generated/holdfast/v1/enqueue';
import type { GetBatchRequest, ListBatchesRequest } from '../generated/holdfast/v1/holdfast';
import { type Batch, BatchState, JobOutcome, type JobSpec } from '../generated/holdfast/v1/job';
import { GroupFailure, type Queue } from '../generated/holdfast/v1/queue';
import { CompleteMode, type CompleteRequest } from '../generated/holdfast/v1/settle';

/** A queue's name has no spaces. */
function keyOf(queue = '', name = ''): string {
  return `${queue} ${name}`;
}

function isOrdered({ groupRuns, groupMaxReserved, groupFailure }: Queue): boolean {
  const waits = groupFailure === GroupFailure.WAIT || groupFailure === GroupFailure.STOP;
  return Boolean(groupRuns) || (groupMaxReserved === 1n && waits);
}

export class FakeWorkflows {
  private readonly batches = new Map<string, FakeBatch>();

  constructor(
    private readonly state: FakeState,
    private readonly add: (queue: string, spec: JobSpec) => EnqueueResult,
  ) {
    state.runWorkflows = () => this.deliver();
  }

  enqueue({ queue = '', jobs = [], batch: spec }: EnqueueRequest): EnqueueResponse {
    if (spec === undefined) return { results: jobs.map((job) => this.add(queue, job)) };
    const key = keyOf(queue, spec.name);
    const batch = this.batches.get(key) ?? new FakeBatch(queue, spec.name ?? '', this.state.now);
    if (batch.state !== BatchState.OPEN) {
      const adds = jobs.length > 0 || Boolean(spec.onSuccess ?? spec.onEnd);
      if (spec.close && !adds) return { batchState: batch.state };
      throw fromStatus(refusal('FAILED_PRECONDITION', 'BATCH_CLOSED', 'the batch is closed'));
    }
    this.state.queue(queue);
    this.batches.set(key, batch);
    batch.amend(spec);
    const results = jobs.map((job) => this.arrive({ queue, spec: job, joins: batch }));
    if (spec.close && results.every(({ error }) => !error)) batch.state = BatchState.CLOSED;
    batch.endIfDue(this.state.outbox, this.state.now);
    return { results, batchState: batch.state };
  }

  /** REQUIRES: the request has the job's lease. */
  complete(job: StoredJob, request: CompleteRequest): void {
    const { followUps = [], mode, failure, delay, result, worker } = request;
    const isDone = mode !== CompleteMode.FAIL && mode !== CompleteMode.BURY;
    const entries = followUps.map(({ queue = '', job: own = {}, joinBatch }) => {
      const inherits = isDone && !own.group && isOrdered(this.state.queue(queue).options);
      const spec = inherits ? { ...own, group: job.group } : own;
      const joins = joinBatch ? job.batch : undefined;
      if (joins === undefined || queue === job.queue) return { queue, spec, joins };
      throw invalid('follow_ups', 'has a job with join_batch for another queue');
    });
    const { state } = this;
    state.outbox.push(...entries);
    if (mode === CompleteMode.FAIL) state.failByWorker(job, failure, delay && fromDuration(delay));
    else if (mode === CompleteMode.BURY) state.buryByWorker(job, failure);
    else {
      state.delete(job, { outcome: JobOutcome.DONE, result, worker });
      for (const entry of entries) state.passKey(job, entry);
    }
  }

  find({ queue, name }: GetBatchRequest): FakeBatch {
    const batch = this.batches.get(keyOf(queue, name));
    if (batch !== undefined) return batch;
    throw fromStatus(refusal('NOT_FOUND', 'BATCH_NOT_FOUND', 'there is no such batch'));
  }

  list({ queue, onlyRunning }: ListBatchesRequest): Batch[] {
    return [...this.batches]
      .sort(([a], [b]) => Buffer.compare(Buffer.from(a), Buffer.from(b)))
      .map(([, batch]) => batch.message)
      .filter((batch) => !queue || batch.queue === queue)
      .filter((batch) => !onlyRunning || batch.state !== BatchState.ENDED);
  }

  cancel(batch: FakeBatch): Batch {
    if (batch.state === BatchState.ENDED || batch.cancelRequested) return batch.message;
    batch.state = BatchState.CLOSED;
    batch.cancelRequested = true;
    for (const job of this.state.jobs.values()) if (job.batch === batch) this.state.delete(job);
    batch.endIfDue(this.state.outbox, this.state.now);
    return batch.message;
  }

  /** The batches of a deleted queue go without their follow-ups. */
  forget(queue: string): void {
    for (const [key, batch] of this.batches) if (batch.queue === queue) this.batches.delete(key);
    for (const entry of this.state.outbox) if (entry.queue === queue) entry.joins = undefined;
  }

  /** Ends the batches that are due and empties the outbox, until nothing more can happen. */
  private deliver(): void {
    const { outbox, now } = this.state;
    for (;;) {
      for (const [key, batch] of this.batches) {
        if (batch.goneAt <= now) this.batches.delete(key);
        else batch.endIfDue(outbox, now);
      }
      const entries = outbox.splice(0);
      // A queue gets its jobs in order.
      const full = new Set<string>();
      for (const entry of entries) {
        if (!full.has(entry.queue) && this.arrive(entry).error === undefined) continue;
        full.add(entry.queue);
        outbox.push(entry);
      }
      if (outbox.length === entries.length) return;
    }
  }

  private arrive({ queue, spec, joins, facts, failureRecords = [] }: OutboxEntry): EnqueueResult {
    const result = this.add(queue, spec);
    const id = Number(result.jobId);
    const job = this.state.jobs.get(id);
    if (joins && result.deduplicated) {
      const isOutside = job ? joins !== (job.batch ?? job.failedIn) : this.state.lettered.has(id);
      if (isOutside) throw notModelled('a batch with a duplicate of a job outside it');
    }
    if (job === undefined || result.deduplicated) return result;
    job.facts = facts;
    job.failureRecords.push(...failureRecords);
    job.batch = joins;
    joins?.join();
    if (joins?.cancelRequested) this.state.delete(job);
    return result;
  }
}
