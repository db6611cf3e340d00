// One call of a handler for many jobs, and what its end means for each of them.

import { types } from 'node:util';
import { Cancellation, type CancelledBy } from '../job/cancellation';
import { isError } from '../model/error_text';
import type { WorkResult } from '../generated/holdfast/v1/job';
import { inNewContext, verdictAfter } from '../job/handler';
import { checkEnd } from '../job/handler_end';
import type { HeldJob } from './held_job';
import type { Job } from '../job/job';
import type { ManyJobs } from './loop_setup';
import { lostResult } from '../model/results';
import { awaitWork } from '../job/returned_work';
import type { Running } from './running_jobs';
import { type Verdict, verdictIn } from '../model/verdicts';
import { endVerdictWatch, watchVerdicts } from '../model/verdict_watch';
import { performance } from '../model/real_time';

/** A returned outcome, such as Retry, counts as thrown. */
export type Ending = { error: unknown } | { value: unknown };

function isSettled(value: unknown): value is PromiseSettledResult<unknown> {
  if (typeof value !== 'object' || value === null || !('status' in value)) return false;
  const { status } = value;
  const fits =
    status === 'rejected' ? 'reason' in value : status === 'fulfilled' && 'value' in value;
  return fits && Object.keys(value).length === 2;
}

export class SharedCall implements Running {
  readonly job: Job;
  readonly startedAt = performance.now();
  readonly cancellation = new Cancellation();
  decided = false;
  /** The handler's array. It may sort it, so its results follow this order. */
  private readonly given: Job[];

  constructor(readonly jobs: readonly [HeldJob, ...HeldJob[]]) {
    this.job = jobs[0].job;
    this.given = jobs.map(({ job }) => job);
  }

  get endedAt(): number {
    return Math.max(...this.jobs.map((held) => held.endedAt));
  }

  describe(): string {
    const others = this.jobs.length - 1;
    return this.job.describe() + (others > 0 ? ` and ${others} more` : '');
  }

  cancel(by: CancelledBy, reason: Error): void {
    this.cancellation.cancel(reason, by);
    for (const held of this.jobs) held.cancel(by, reason);
  }

  /** Gives the call's signal if each of its jobs has had its own. */
  cancelIfEmpty(): void {
    const { reason, by } = this.job.cancellation;
    const isEmpty = reason && this.jobs.every(({ job }) => job.cancellation.reason !== undefined);
    if (isEmpty) this.cancellation.cancel(reason, by);
  }

  letGo(): void {
    for (const held of this.jobs) held.letGo();
  }

  /** Never rejects. */
  async run({ handler, around }: ManyJobs): Promise<Ending> {
    for (const held of this.jobs) {
      held.job.canFail = true;
      held.start();
    }
    const work = async (): Promise<unknown> => {
      const start = (): unknown => handler(this.given, { signal: this.cancellation.signal });
      let value: unknown;
      try {
        value = await awaitWork(watchVerdicts(this.job, start));
      } finally {
        endVerdictWatch();
      }
      // A handler that returns after its signal may have given up halfway.
      if (verdictIn(value) === undefined) this.cancellation.signal.throwIfAborted();
      if (Array.isArray(value) && !this.decided) this.failRejected(value);
      return value;
    };
    try {
      const value = await inNewContext(() => (around ? around(this.given, work) : work()));
      return verdictIn(value) === undefined ? { value } : { error: value };
    } catch (error) {
      return { error };
    }
  }

  /** Ends the call, and returns the verdict of each job, in order. */
  decide(ending: Ending): Map<HeldJob, Verdict> {
    this.decided = true;
    const places = new Map(this.given.map((job, i) => [job, i]));
    const isOthersFault = 'error' in ending && this.isSignalOfOneJob(ending.error);
    const verdictOf = (job: Job): Verdict => {
      if (job.failure !== undefined) return verdictAfter(job.failure.error, job);
      if ('error' in ending) {
        return isOthersFault ? { kind: 'return' } : verdictAfter(ending.error, job);
      }
      if (job.cancellation.reason) return verdictAfter(job.cancellation.reason, job);
      return { kind: 'done', result: this.resultOf(job, ending.value, places.get(job)) };
    };
    for (const held of this.jobs) held.decide();
    // The verdict may have lost to another one, or have gone to another job's `fail`.
    if (this.job.lastVerdict && ('error' in ending || this.jobs.some(({ job }) => job.failure))) {
      this.job.lastVerdict = undefined;
    }
    return new Map(this.jobs.map((held) => [held, checkEnd(held.job, verdictOf(held.job))]));
  }

  /** For the value of `Promise.allSettled`. A program's own results may have that status too. */
  private failRejected(results: unknown[]): void {
    const isCertain = results.some((each) => isSettled(each) && each.status === 'fulfilled');
    results.forEach((result, i) => {
      if (!isSettled(result) || result.status !== 'rejected') return;
      if (!isCertain && !isError(result.reason)) return;
      const job = results.length === this.given.length ? this.given[i] : undefined;
      if (job === undefined) throw result.reason;
      job.failure ??= { error: result.reason };
    });
  }

  /** The handler has stopped because a job was cancelled or lost, as with `throwIfAborted`. */
  private isSignalOfOneJob(error: unknown): boolean {
    const cause = types.isNativeError(error) ? error.cause : undefined;
    return this.jobs.some(({ job }) => {
      const { by, reason } = job.cancellation;
      return by === 'lease' && (reason === error || reason === cause);
    });
  }

  private resultOf(job: Job, value: unknown, place: number | undefined): WorkResult | undefined {
    if (!job.needsResult || !Array.isArray(value)) return job.toResult(undefined);
    const { length } = this.given;
    if (place !== undefined && value.length === length) return job.toResult(value[place]);
    return lostResult(
      place === undefined
        ? 'the handler removed the job from its array, so its result is not known'
        : `the handler returned ${value.length} results for ${length} jobs`,
    );
  }
}
