// The jobs of a worker whose follow-ups have no answer yet, and what they cost it in credits.

import { Blocked } from './blocked';
import { sendFollowUps } from './completion';
import type { HoldfastError } from './errors';
import type { WorkResult } from './generated/holdfast/v1/job';
import type { HeldJob } from './held_job';
import type { LoopSetup } from './loop_setup';
import type { Service } from './nodes';
import type { Runs } from './runs';
import type { Verdict } from './verdicts';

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
  ) {
    this.blocked = new Blocked(options.report);
  }

  /** Resolves as `sendFollowUps` does. */
  async send(held: HeldJob, result: WorkResult | undefined): Promise<'done' | 'lost' | Verdict> {
    this.jobs.add(held);
    const goOn = (error: HoldfastError): boolean => {
      if (!this.mayWait() || held.leaseEnded || held.cancelRequested) return false;
      this.blocked.note(held, error);
      this.onWait();
      return true;
    };
    const end = await sendFollowUps(this.service, held.job, goOn, result, this.options.name);
    this.blocked.forget(held);
    return end;
  }

  /** How many credits these jobs and those that wait in runs take, and the queues to skip. */
  load(runs: Runs, { canSkip }: { canSkip: boolean }): { jobs: number; skipped: string[] } {
    const { prefetch, calls } = this.options;
    const running = this.options.concurrency * (calls.maxJobs ?? 1);
    let [inRuns, completing] = [runs.waiting.size, this.jobs.size];
    let skipped: string[] = [];
    if (canSkip && this.blocked.size > 0) {
      // These jobs count against their own queue, and take no room from the others.
      const behind = runs.behind(this.blocked);
      for (const jobs of behind.values()) inRuns -= jobs;
      completing -= Math.min(this.blocked.size, BLOCKED_MAX);
      skipped = this.blocked.queuesWith(2 * running + prefetch, behind);
    }
    return { jobs: inRuns + Math.max(0, completing - running), skipped };
  }
}
