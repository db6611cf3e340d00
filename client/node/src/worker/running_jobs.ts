// The jobs whose handlers run, and their time limits.
//
//   running ──timeout, cancel, or lease ended──▶ has its signal ──grace period──▶ abandoned
//
// An abandoned handler cannot be stopped. Its job fails and its slot is free again.

import type { CancelledBy } from '../job/cancellation';
import { TIMER_MS_MAX, describe } from '../model/duration';
import type { Report } from '../job/events';
import type { Job } from '../job/job';
import { pause, performance } from '../model/real_time';

/** @internal */
export interface Limits {
  concurrency: number;
  /** 0: none. */
  timeoutMs: number;
  /** How long a handler has to react to its signal. */
  graceMs: number;
}

/** One call of a handler: a HeldJob, or a SharedCall with several. */
export interface Running {
  /** Its first job. */
  readonly job: Job;
  readonly decided: boolean;
  readonly startedAt: number;
  /** Since when all its jobs are cancelled or without a lease. Infinity: they are not. */
  readonly endedAt: number;
  describe(): string;
  cancel(by: CancelledBy, reason: Error): void;
  letGo(): void;
}

/** Each abandoned handler may hold memory and sockets. */
export const ABANDONED_MAX = 1_000;
const BLOCKED_MS = 2_000;
const OVERDUE_MS = 500;
const DAY_MS = 86_400_000;

/** Of all workers of the process, which share one listener for its exit. */
const watched = new Set<RunningJobs>();

function reportExit(code: number): void {
  for (const jobs of watched) jobs.exiting(code);
}

function names(jobs: Iterable<Running>): string {
  return Array.from(jobs, (held) => held.describe()).join(', ');
}

export class RunningJobs<Call extends Running = Running> {
  /**
   * Those that take a slot. Each tick replaces the set: once V8 has moved one to the old generation,
   * its outgrown tables keep every former member alive until a full collection.
   */
  active = new Set<Call>();
  readonly abandoned = new Set<Call>();
  /**
   * The calls that ended while a tick was overdue: one of them may have blocked the event loop.
   * Keeping every call until the next tick would double a busy worker's memory.
   */
  private readonly endedLate: Call[] = [];
  private tickAt = performance.now();

  constructor(
    private readonly limits: Limits,
    private readonly report: Report,
  ) {
    if (watched.size === 0) process.on('exit', reportExit);
    watched.add(this);
  }

  /** Hung handlers would take every slot by now. */
  get stuck(): boolean {
    return this.abandoned.size >= this.limits.concurrency;
  }

  add(held: Call): void {
    this.active.add(held);
  }

  delete(held: Call): void {
    this.active.delete(held);
    this.abandoned.delete(held);
    if (performance.now() - this.tickAt > OVERDUE_MS) this.endedLate.push(held);
  }

  /** Gives the signals that are due. Returns the jobs whose handlers it has abandoned. */
  tick(blockedMs: number): Call[] {
    this.active = new Set(this.active);
    const ended = this.endedLate.splice(0);
    if (blockedMs > BLOCKED_MS) {
      const ran = [...ended, ...this.active];
      const message = `a handler blocked the event loop for ${describe(blockedMs)}: ${names(ran)}`;
      this.report({ kind: 'blocked', message, job: ran[0]?.job });
    }
    const now = (this.tickAt = performance.now());
    const hung: Call[] = [];
    for (const held of this.active) {
      if (held.decided) continue;
      const deadline = held.startedAt + (this.limits.timeoutMs || Infinity);
      if (now > deadline) held.cancel('timeout', this.timeoutError());
      const signalledAt = Math.min(deadline, held.endedAt);
      if (now > signalledAt + this.limits.graceMs) hung.push(held);
    }
    for (const held of hung) {
      this.active.delete(held);
      this.abandoned.add(held);
      this.reportStuck(held, `the worker goes on without it (${this.abandoned.size} abandoned)`);
    }
    return hung;
  }

  timeoutError(): Error {
    return new Error(`timed out after ${describe(this.limits.timeoutMs)}`);
  }

  reportStuck(held: Call, consequence: string): void {
    const message = `the handler of ${held.describe()} is stuck and ignores its signal; ${consequence}`;
    this.report({ kind: 'stuck', message, job: held.job });
  }

  /** The process ends, for example because a handler has called `process.exit`. */
  exiting(code: number): void {
    const open = [...this.active].filter((held) => !held.decided);
    if (open.length === 0) return;
    const message =
      `the process exits with code ${code} while handlers run: ${names(open)}; ` +
      'these jobs run again when their leases end';
    this.report({ kind: 'exit', message, job: open[0]?.job });
  }

  /** Keeps the leases of running handlers until their timeout, so that no second copy starts. */
  async close(): Promise<void> {
    watched.delete(this);
    if (watched.size === 0) process.off('exit', reportExit);
    const letGoLater = async (held: Call): Promise<void> => {
      const leftMs = held.startedAt + (this.limits.timeoutMs || DAY_MS) - performance.now();
      await pause(Math.min(Math.max(0, leftMs), TIMER_MS_MAX), { ref: false });
      held.letGo();
    };
    await Promise.all(Array.from(this.active, letGoLater));
  }
}
