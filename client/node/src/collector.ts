// Collects the jobs that wait for a handler of many jobs, and chooses those of the next call.
//
// It holds only the first job of each run. The later ones stay in their line until a call takes
// them, but they count toward a full call.

import type { HeldJob } from './held_job';
import type { ManyJobs } from './loop_setup';
import type { Runs } from './runs';

/** So many jobs can wait in unfinished collections without taking credits from other queues. */
export const COLLECTED_MAX = 10_000;

function firstOf(jobs: ReadonlySet<HeldJob>): HeldJob {
  return jobs.values().next().value as HeldJob;
}

/** Undefined: the handler can read the job. */
export function decodeFailure({ job }: HeldJob, { raw }: ManyJobs): { error: unknown } | undefined {
  try {
    if (!raw) job.decode();
    return undefined;
  } catch (error) {
    return { error };
  }
}

export class Collector {
  private readonly alone = new Set<HeldJob>();
  /** By queue. No set is empty. */
  private readonly queues = new Map<string, Set<HeldJob>>();

  constructor(
    private readonly calls: ManyJobs,
    private readonly runs: Runs,
  ) {}

  get jobs(): HeldJob[] {
    return [this.alone, ...this.queues.values()].flatMap((jobs) => [...jobs]);
  }

  /** When `maxWait` ends for the first queue. Infinity: nothing is collected. */
  get dueAt(): number {
    const arrivals = Array.from(this.queues.values(), (jobs) => firstOf(jobs).arrivedAt);
    return Math.min(...arrivals) + this.calls.maxWaitMs;
  }

  /**
   * The credits that its jobs take. A job that runs alone takes those of a whole call. Only the
   * largest unfinished collection counts, or several queues would keep each other from filling up.
   */
  get load(): number {
    const { maxJobs } = this.calls;
    let [load, unfinished, largest] = [this.alone.size * maxJobs, 0, 0];
    for (const jobs of this.queues.values()) {
      const rest = this.sizeOf(jobs) % maxJobs;
      load += jobs.size;
      unfinished += rest;
      largest = Math.max(largest, rest);
    }
    return load - Math.min(unfinished - largest, COLLECTED_MAX);
  }

  add(held: HeldJob): void {
    const { queue } = held.job;
    if (!this.canShare(held)) this.alone.add(held);
    else this.queues.set(queue, (this.queues.get(queue) ?? new Set()).add(held));
  }

  /** False: it is not here. */
  delete(held: HeldJob): boolean {
    const jobs = this.queues.get(held.job.queue);
    if (!jobs?.delete(held)) return this.alone.delete(held);
    if (jobs.size === 0) this.queues.delete(held.job.queue);
    return true;
  }

  /** Removes the jobs of the due call that has waited longest. Undefined: no call is due. */
  take(): [HeldJob, ...HeldJob[]] | undefined {
    const { maxJobs, maxWaitMs } = this.calls;
    const now = performance.now();
    let chosen = this.alone.size > 0 ? this.alone : undefined;
    for (const jobs of this.queues.values()) {
      const { arrivedAt } = firstOf(jobs);
      if (chosen !== undefined && firstOf(chosen).arrivedAt <= arrivedAt) continue;
      if (now >= arrivedAt + maxWaitMs || this.sizeOf(jobs) >= maxJobs) chosen = jobs;
    }
    if (chosen === undefined) return undefined;
    const all = chosen === this.alone ? [firstOf(chosen)] : this.gather(chosen, maxJobs);
    // No event tells that the renewal thread has given a job back, so it is found only here.
    const gone = all.find((held) => held.wasTaken);
    const jobs = gone === undefined ? all : [gone];
    for (const held of jobs) if (!this.delete(held)) this.runs.waiting.delete(held);
    return jobs as [HeldJob, ...HeldJob[]];
  }

  private canShare(held: HeldJob): boolean {
    if (held.runsAlone || held.decided || held.isLost || held.wasTaken) return false;
    return decodeFailure(held, this.calls) === undefined;
  }

  private sizeOf(firsts: ReadonlySet<HeldJob>): number {
    return this.runs.waiting.size === 0 ? firsts.size : this.gather(firsts, Infinity).length;
  }

  /** Each job is followed by its run, up to the first job there that must run alone. */
  private gather(firsts: ReadonlySet<HeldJob>, most: number): HeldJob[] {
    const jobs: HeldJob[] = [];
    for (const first of firsts) {
      if (jobs.push(first) >= most) break;
      for (const held of this.runs.following(first)) {
        if (!this.canShare(held)) break;
        if (jobs.push(held) >= most) return jobs;
      }
    }
    return jobs;
  }
}
