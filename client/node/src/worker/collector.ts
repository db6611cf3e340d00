// Collects the jobs that wait for a handler of many jobs, and chooses those of the next call.
//
// It holds only the first job of each run. The later ones stay in their line until a call takes
// them, but they count toward a full call.

import type { HeldJob } from './held_job';
import type { ManyJobs } from './loop_setup';
import type { Runs } from './runs';
import type { Company, Sharing } from './sharing';
import { performance } from '../model/real_time';

/** So many jobs can wait in unfinished collections without taking credits from other queues. */
export const COLLECTED_MAX = 10_000;
/** Retries are often too few to fill a call, and they have waited before. */
const RETRIED_WAIT_MS_MAX = 1_000;
const COMPANIES = ['fresh', 'retried', 'alone'] as const;

/** Jobs of one queue that can share calls, or that each need their own. It is never empty. */
interface Collection {
  queue: string;
  company: Company;
  jobs: Set<HeldJob>;
}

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
  /** By company, and then by queue. */
  private readonly collections: Record<Company, Map<string, Collection>> = {
    fresh: new Map(),
    retried: new Map(),
    alone: new Map(),
  };

  constructor(
    private readonly calls: ManyJobs,
    private readonly runs: Runs,
    private readonly sharing: Sharing,
  ) {}

  get jobs(): HeldJob[] {
    return this.all.flatMap(({ jobs }) => [...jobs]);
  }

  get queues(): string[] {
    return this.all.map(({ queue }) => queue);
  }

  /** When the first wait for more jobs ends. Infinity: there is none. */
  get dueAt(): number {
    return Math.min(...this.all.map((collection) => this.dueAtOf(collection)));
  }

  /**
   * The credits that its jobs take. A smaller call takes those of a whole one. Only the largest
   * unfinished collection counts, or several queues would keep each other from filling up.
   */
  get load(): number {
    let [load, unfinished, largest] = [0, 0, 0];
    for (const collection of this.all) {
      const isSorted = this.sharing.knowsLimit(collection.queue);
      const full = isSorted ? this.fullSizeOf(collection) : this.calls.maxJobs;
      const weight = this.calls.maxJobs / full;
      const rest = (this.sizeOf(collection) % full) * weight;
      load += collection.jobs.size * weight;
      unfinished += rest;
      largest = Math.max(largest, rest);
    }
    return Math.round(load - Math.min(unfinished - largest, COLLECTED_MAX));
  }

  add(held: HeldJob): void {
    const { queue } = held.job;
    const company = this.companyOf(held);
    const byQueue = this.collections[company];
    const collection = byQueue.get(queue);
    if (collection === undefined) byQueue.set(queue, { queue, company, jobs: new Set([held]) });
    else collection.jobs.add(held);
  }

  /** False: it is not here. */
  delete(held: HeldJob): boolean {
    for (const company of COMPANIES) {
      const jobs = this.collections[company].get(held.job.queue)?.jobs;
      if (!jobs?.delete(held)) continue;
      if (jobs.size === 0) this.collections[company].delete(held.job.queue);
      return true;
    }
    return false;
  }

  /** Sorts the queue's jobs again, because its limit of attempts has changed. */
  regroup(queue: string): void {
    const jobs = COMPANIES.flatMap((company) => [
      ...(this.collections[company].get(queue)?.jobs ?? []),
    ]);
    for (const company of COMPANIES) this.collections[company].delete(queue);
    for (const held of jobs.sort((a, b) => a.arrivedAt - b.arrivedAt)) this.add(held);
  }

  /** Removes the jobs of the due call that has waited longest. Undefined: no call is due. */
  take(): [HeldJob, ...HeldJob[]] | undefined {
    const now = performance.now();
    let chosen: Collection | undefined;
    for (const one of this.all) {
      if (!this.sharing.knowsLimit(one.queue)) continue;
      if (chosen && firstOf(chosen.jobs).arrivedAt <= firstOf(one.jobs).arrivedAt) continue;
      if (now >= this.dueAtOf(one) || this.sizeOf(one) >= this.fullSizeOf(one)) chosen = one;
    }
    if (chosen === undefined) return undefined;
    const all = this.gather(chosen, this.fullSizeOf(chosen));
    // No event tells that the renewal thread has given a job back, so it is found only here.
    const gone = all.find((held) => held.wasTaken);
    const jobs = gone === undefined ? all : [gone];
    for (const held of jobs) if (!this.delete(held)) this.runs.waiting.delete(held);
    return jobs as [HeldJob, ...HeldJob[]];
  }

  private get all(): Collection[] {
    const { alone, retried, fresh } = this.collections;
    return [...alone.values(), ...retried.values(), ...fresh.values()];
  }

  private companyOf(held: HeldJob): Company {
    const isUnfit = held.decided || held.isLost || held.wasTaken || decodeFailure(held, this.calls);
    return isUnfit ? 'alone' : this.sharing.companyOf(held);
  }

  private dueAtOf({ queue, company, jobs }: Collection): number {
    if (!this.sharing.knowsLimit(queue)) return Infinity;
    const mostMs = company === 'fresh' ? Infinity : RETRIED_WAIT_MS_MAX;
    return firstOf(jobs).arrivedAt + Math.min(this.calls.maxWaitMs, mostMs);
  }

  private fullSizeOf({ queue, company }: Collection): number {
    if (company === 'alone') return 1;
    return company === 'fresh' ? this.calls.maxJobs : this.sharing.windowOf(queue);
  }

  private sizeOf(collection: Collection): number {
    const hasFollowers = this.runs.waiting.size > 0 && collection.company !== 'alone';
    return hasFollowers ? this.gather(collection, Infinity).length : collection.jobs.size;
  }

  /** Each job is followed by its run, up to the first job there that needs other company. */
  private gather({ company, jobs: firsts }: Collection, most: number): HeldJob[] {
    const jobs: HeldJob[] = [];
    for (const first of firsts) {
      if (jobs.push(first) >= most) break;
      for (const held of this.runs.following(first)) {
        if (this.companyOf(held) !== company) break;
        if (jobs.push(held) >= most) return jobs;
      }
    }
    return jobs;
  }
}
