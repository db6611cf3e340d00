// What a WorkLoop and its slots need of each other. Each call of a handler takes one slot.

import type { HeldJob } from './held_job';
import type { LoopSetup } from './loop_setup';
import type { RunningJobs } from './running_jobs';
import type { Runs } from './runs';
import type { Verdict } from '../model/verdicts';

/** Holds the jobs that may start, and calls the handler for them. */
export interface Slots {
  readonly running: RunningJobs;
  /** Those that wait for a slot or run. */
  readonly jobs: HeldJob[];
  /** Every job that has run is with the loop again. */
  readonly isIdle: boolean;
  /** A node has accepted the subscription. */
  connected?(): void;
  /** A job has arrived. It may have to wait in a run before `add`. */
  arrived?(held: HeldJob): void;
  /** Takes a job from the runs. */
  add(held: HeldJob): void;
  /** Settles a job that has left its run early, if it has failed. False: it should go back. */
  countFailure?(held: HeldJob): boolean;
  /** The job is cancelled, but its lease continues. */
  cancelled(held: HeldJob): void;
  lost(held: HeldJob, why: string): void;
  /** How many more jobs to ask for. `others`: held elsewhere. `most`: room for verdicts. */
  room(others: number, most: number): number;
  /** Starts the calls that are due. */
  pump(): void;
  /** Enforces the time limits. `blockedMs`: how late the tick is. */
  tick(blockedMs: number): void;
  /** Gives back the jobs that wait. */
  stop(): void;
}

export interface Loop {
  readonly options: LoopSetup;
  readonly runs: Runs;
  /** Settles a job that has not run, at no cost to it. */
  giveBack(held: HeldJob): void;
  /** Applies the retry rules to a handler's verdict, and settles the job. */
  conclude(held: HeldJob, verdict: Verdict): Promise<void>;
  /** There may be verdicts or credits to send, or a stop may be complete. */
  changed(): void;
}
