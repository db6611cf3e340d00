// Decides which jobs may share a call of a handler for many jobs, and how many of them.
//
// A job on its last attempt runs alone, so that no other job can bury it. Other jobs that have
// failed share calls with each other, up to a window. The window doubles while such calls succeed,
// and returns to 1 after a failure. That isolates a bad job, but restores large calls after an outage.

import { type Policy, READS_MAX, type RetryRules } from './backoff';
import type { HeldJob } from './held_job';
import type { Warn } from '../model/warning_log';
import { performance } from '../model/real_time';

/** A queue's policy is read again at this age, if the worker has jobs of that queue. */
const REFRESH_MS = 2_000;
/** After an idle time of this length, calls wait for that read. */
const STALE_MS = 10_000;
const HIDDEN_REFRESH_MS = 60_000;
const SUSPECTS_MAX = 100_000;

export type Company = 'alone' | 'fresh' | 'retried';

interface QueueState {
  policy: Policy | undefined;
  isStale: boolean;
  /** Infinity: a read is in flight. */
  readAt: number;
  failedReads: number;
  window: number;
}

export class Sharing {
  private readonly queues = new Map<string, QueueState>();
  /** The ids of jobs whose shared call has ended with Bury or Skip, oldest first. */
  private readonly suspects = new Set<number>();

  /** `onLimit`: a queue's limit of attempts has become known, or has changed. */
  constructor(
    private readonly rules: RetryRules,
    private readonly maxJobs: number,
    private readonly warn: Warn,
    private readonly onLimit: (queue: string) => void,
  ) {}

  /** False: the queue's jobs must wait, because any of them may be on its last attempt. */
  knowsLimit(queue: string): boolean {
    return this.maxJobs === 1 || !this.stateOf(queue).isStale;
  }

  companyOf({ job, runsAlone }: HeldJob): Company {
    const limit = this.stateOf(job.queue).policy?.attemptsMax ?? 1;
    if (runsAlone || job.failures + 1 >= limit || this.suspects.has(job.id)) return 'alone';
    return job.failures === 0 ? 'fresh' : 'retried';
  }

  /** How many of the queue's retried jobs may share a call. */
  windowOf(queue: string): number {
    return this.stateOf(queue).window;
  }

  succeeded(jobs: readonly [HeldJob, ...HeldJob[]]): void {
    const { id, queue, failures } = jobs[0].job;
    const state = this.stateOf(queue);
    this.suspects.delete(id);
    if (failures === 0 || jobs.length < state.window) return;
    state.window = Math.min(2 * state.window, this.maxJobs);
  }

  failed(queue: string): void {
    this.stateOf(queue).window = 1;
  }

  /** The job runs alone if it comes back to this worker. */
  suspect({ job }: HeldJob): void {
    if (this.suspects.add(job.id).size <= SUSPECTS_MAX) return;
    const [oldest = 0] = this.suspects;
    this.suspects.delete(oldest);
  }

  /** Reads the queue's policy in the background, if that is due. */
  refresh(queue: string): void {
    const state = this.stateOf(queue);
    const ageMs = performance.now() - state.readAt;
    const dueMs = state.policy?.isHidden ? HIDDEN_REFRESH_MS : REFRESH_MS;
    if (this.maxJobs === 1 || ageMs < (state.isStale ? 0 : dueMs)) return;
    if (ageMs > STALE_MS) state.isStale = true;
    void this.read(queue);
  }

  /** The policy as it is now. If the read fails, the one that was known before. */
  async read(queue: string): Promise<Policy | undefined> {
    const state = this.stateOf(queue);
    state.readAt = Infinity;
    const found = await this.rules.read(queue);
    const policy = found ?? state.policy;
    state.readAt = performance.now();
    state.failedReads = found ? 0 : state.failedReads + 1;
    // A proxy may block this method for good. Without any policy, the jobs then run alone.
    if (!found && state.failedReads < READS_MAX) return policy;
    if (policy?.isHidden) this.warn('bulk_attempts_unknown', queue, '');
    if (policy?.attemptsMax === 1) this.warn('bulk_runs_alone', queue, '');
    const isNews = state.isStale || policy?.attemptsMax !== state.policy?.attemptsMax;
    state.policy = policy;
    state.isStale = false;
    if (isNews) this.onLimit(queue);
    return policy;
  }

  private stateOf(queue: string): QueueState {
    let state = this.queues.get(queue);
    if (state === undefined) {
      state = { policy: undefined, isStale: true, readAt: -Infinity, failedReads: 0, window: 1 };
      this.queues.set(queue, state);
    }
    return state;
  }
}
