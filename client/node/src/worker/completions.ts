// The jobs of a worker whose Completes have no answer yet, and what they cost it in credits.

import { Blocked } from './blocked';
import { type End, type GoOn, type TryOnStream, sendComplete, sendSteps } from './completion';
import { describeError } from '../model/error_text';
import type { Change } from '../job/workflow/keeper';
import type { HeldJob } from './held_job';
import type { LoopSetup } from './loop_setup';
import type { Service } from '../transport/nodes';
import type { Runs } from './runs';
import { Snooze, Unfinished, type Verdict, withVerdict } from '../model/verdicts';
import { leaseLost } from './work_reports';

/** Jobs that wait for room cost credits only beyond this. It takes many blocked queues to reach it. */
const BLOCKED_MAX = 100_000;

export class Completions {
  /** The worker removes a job when it has dealt with its end. */
  readonly jobs = new Set<HeldJob>();
  readonly blocked: Blocked;

  /** `mayWait`: whether the worker still lets jobs wait. `onWait`: the load may have changed. */
  constructor(
    private readonly service: Service,
    private readonly options: LoopSetup,
    private readonly mayWait: () => boolean,
    private readonly onWait: () => void,
    private readonly onStream: TryOnStream,
  ) {
    this.blocked = new Blocked(options.report);
  }

  /** Resolves as `sendComplete` does. */
  async send(held: HeldJob, verdict: Verdict): Promise<End | 'replay'> {
    this.jobs.add(held);
    const goOn: GoOn = (error) => {
      if (!this.mayRepeat(held)) return false;
      this.blocked.note(held, error);
      this.onWait();
      return true;
    };
    const { name } = this.options;
    const end = await sendComplete(this.service, held.job, verdict, name, goOn, this.onStream);
    this.blocked.forget(held);
    return end;
  }

  /** The job keeps its slot while it waits. Rejects with the error that must end the attempt. */
  async addSteps(held: HeldJob, change: Change): Promise<number> {
    const goOn = (): boolean => !held.decided && this.mayRepeat(held);
    const { end, stepCount } = await sendSteps(this.service, held.job, change, goOn, this.onStream);
    if (end === 'done') return stepCount;
    if (end === 'lost') {
      const why = 'its step could not be stored';
      // If the worker itself has stopped the retries, the lease may still be valid.
      if (goOn()) held.lost('its lease had ended before its step arrived', true);
      else held.cancel(this.mayWait() ? 'lease' : 'close', leaseLost(held, why));
      throw held.job.cancellation.reason ?? leaseLost(held, why);
    }
    if (end.kind === 'return') throw withVerdict(new Snooze(), end);
    if (end.kind === 'bury') held.burial = end;
    throw new Unfinished(describeError(end.error).message, { cause: end.error });
  }

  /** How many credits these jobs and those that wait in runs take, and the queues to skip. */
  load(runs: Runs): { jobs: number; skipped: string[] } {
    const { prefetch, calls } = this.options;
    const running = this.options.concurrency * (calls.maxJobs ?? 1);
    let [inRuns, completing] = [runs.waiting.size, this.jobs.size];
    let skipped: string[] = [];
    if (this.blocked.size > 0) {
      // These jobs count against their own queue, and take no room from the others.
      const behind = runs.behind(this.blocked);
      for (const jobs of behind.values()) inRuns -= jobs;
      completing -= Math.min(this.blocked.size, BLOCKED_MAX);
      skipped = this.blocked.queuesWith(2 * running + prefetch, behind);
    }
    return { jobs: inRuns + Math.max(0, completing - running), skipped };
  }

  /** False: a Complete of this job is given up at its next error. */
  mayRepeat(held: HeldJob): boolean {
    return this.mayWait() && !held.leaseEnded && !held.cancelRequested;
  }
}
