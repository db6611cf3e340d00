// Drives one run of a handler: releases its results, and decides how it ends.
//
//   running ──all branches are blocked, and no step runs──────────────▶ suspended
//      ├──returns or restarts──▶ finishing ──calls are unfinished─────▶ suspended
//      │                             └──────nothing is left───────────▶ over
//      └──throws──────────────────────────────────────────────────────▶ over
//
// The suspension is a mark on the job, which wins over all that the handler does later.

import { type Step, StepKind } from '../../generated/holdfast/v1/job';
import { type Suspension, Unfinished, verdictIn } from '../../model/verdicts';
import { describeError } from '../../model/error_text';
import { markResumed } from '../handler_start';
import type { Job } from '../job';
import { excuseRejections } from './abandoned_branches';
import { Call } from './call';
import { ChildFailed } from './child_failed';
import { judgeFailure } from './failed_run';
import { type HandleOwner, never } from './handle';
import type { StepKeeper } from './keeper';
import { LocalStep } from './local_step';
import { NativeRaces } from './native_races';
import { Outgoing } from './outgoing';
import { PatchCheck } from './patch_check';
import { warnIfLeftPath } from './path_check';
import { Reactions } from './reactions';
import { Run } from './run';
import { StepRunner } from './step_runner';
import { Turns } from './turns';
import type { Wait, Work } from './wait';

/** A long replay pays only for its first results. */
const WATCHED_TURNS = 20;

export class RunControl implements HandleOwner {
  readonly run: Run;
  readonly outgoing: Outgoing;
  readonly steps: StepRunner;
  /** The results that the handler has received. */
  turnCount = 0;
  /** Returns the rows that replace the job's. Undefined: the handler has not asked to restart. */
  restart: (() => Step[]) | undefined;
  readonly patches: PatchCheck;
  private readonly races: NativeRaces;
  private reactions: Reactions;
  private hasReturned = false;
  private onEnd: (() => void) | undefined;

  constructor(job: Job, keeper: StepKeeper) {
    const turns = new Turns({
      release: (wait) => this.release(wait),
      onIdle: () => this.idle(),
      onTurnEnd: () => this.races.turnEnded(),
      onDroppedValue: (loser) => this.races.droppedValue(loser),
      onRace: (race) => (this.races.latestRace = race),
    });
    this.run = new Run(job, keeper, turns);
    this.outgoing = new Outgoing(this.run);
    this.patches = new PatchCheck(this.run, this.outgoing);
    this.races = new NativeRaces(this.run, this.outgoing.inbox);
    this.steps = new StepRunner(this.run, this.outgoing, this.patches);
    this.reactions = new Reactions(this.run);
  }

  refuseInStep(what: string): void {
    if (!this.steps.isInside) return;
    throw new TypeError(
      `${what} is not allowed inside a step, because a replay would skip it; move it out of the step`,
    );
  }

  warnIfSuspended(what: string): void {
    const { job } = this.run;
    if (job.suspended)
      job.logWarning('branch_outside_step', `In job ${job.id}, ${what} came too late.`);
  }

  /** False: the run is over or restarts, so the action must start nothing. */
  begin(what: string): boolean {
    return this.mayUseHandle(what) && this.restart === undefined;
  }

  private mayUseHandle(what: string): boolean {
    const { isOver, fatal } = this.run;
    this.refuseInStep(what);
    this.warnIfSuspended(what);
    if (isOver) return false;
    if (fatal !== undefined) throw fatal;
    if (this.steps.interrupted !== undefined) throw this.steps.interrupted.error;
    return true;
  }

  /** For a new step, call, map, timer or receive. False: it must have no effect. */
  admit(wait: Wait): boolean {
    this.races.wentOn(wait);
    if (!this.reactions.wentOn(wait)) this.run.abandon();
    if (this.steps.isBusy) this.run.turns.schedule();
    return !this.run.isOver;
  }

  awaited(wait: Wait): Promise<unknown> {
    if (!(wait instanceof LocalStep) && !this.mayUseHandle('awaiting a handle')) return never();
    this.reactions.awaited(wait);
    return new Promise((resolve, reject) => {
      const waiter = { resolve, reject, isInStep: this.steps.isInside };
      if (wait.waiters?.push(waiter)) return;
      wait.waiters = [waiter];
      wait.join?.();
      this.run.turns.add(wait);
    });
  }

  cancel(wait: Wait): void {
    if (!this.mayUseHandle('handle.cancel')) return;
    this.races.acted();
    wait.cancel();
    this.run.turns.changed();
  }

  /** For a handler that has returned or was abandoned. Ends as the run does. */
  async returned(result: unknown): Promise<unknown> {
    const { run } = this;
    if (run.job.suspended) return undefined;
    if (verdictIn(result) !== undefined) {
      return this.threw(result).catch((error: unknown) => {
        if (error === result) return result;
        throw error;
      });
    }
    this.races.ended({ restarts: this.restart !== undefined });
    this.hasReturned = true;
    run.isOver ||= this.reactions.unconfirmed.size > 0;
    if (await this.end()) return undefined;
    await this.throwIfSkipped();
    const unasked = this.reactions.work.find(
      (work) => !work.isAsked && !work.isExcused && work.failure(),
    );
    if (unasked !== undefined) return this.threw(unasked.failure()?.error);
    this.reactions.warnOfStrayRepeats();
    // If a message has arrived meanwhile, the server has the job replayed.
    const mayReplay = this.restart !== undefined || this.outgoing.inbox.report() !== undefined;
    if (mayReplay && this.outgoing.errors.size > 0) await this.save([]);
    const unread = (run.job.unread = this.outgoing.inbox.report());
    warnIfLeftPath(run, { hasEnded: true });
    if (this.restart !== undefined) {
      this.suspend({ kind: 'suspend', steps: this.restart(), ...unread });
    }
    return result;
  }

  /** For a handler that has thrown. Ends as the run does. */
  async threw(thrown: unknown): Promise<unknown> {
    this.run.isOver = true;
    excuseRejections(this.reactions.errors);
    this.races.ended({ restarts: false });
    if (await this.end()) return undefined;
    if (verdictIn(thrown)?.kind === 'done' || this.patches.isOnTrial) await this.throwIfSkipped();
    if (await this.suspendForChained()) return undefined;
    const { error, repeated } = judgeFailure(this.run, this.reactions, thrown);
    if (error instanceof ChildFailed && (await this.suspendForSiblings())) return undefined;
    await this.save(repeated);
    this.run.job.unread = this.outgoing.inbox.report();
    throw error;
  }

  /** Frees the handler's variables, because the job may wait long for its settlement. */
  dispose(): void {
    for (const wait of this.run.turns.blocked) if (!this.isWanted(wait)) this.forget(wait);
    this.reactions = new Reactions(this.run);
    this.races.dispose();
  }

  /** Waits for the run's end. True: it is suspended. Throws an error that overrides the handler. */
  private async end(): Promise<boolean> {
    const { run, steps, reactions } = this;
    const { job } = run;
    await new Promise<void>((resolve) => {
      this.onEnd = resolve;
      run.turns.schedule();
      // A failed run waits for its steps, which the next attempt would repeat, until the signal.
      if (!run.isOver || !steps.isBusy) return;
      const giveUp = (): void => {
        // After a cancel, the end of the lease may start a cleanup, which must follow the steps.
        if (job.cancellation.by !== 'lease' && !steps.holdsCleanup) resolve();
      };
      if (job.signal.aborted) giveUp();
      else job.signal.addEventListener('abort', giveUp, { once: true });
    });
    if (job.suspended) return true;
    await this.throwIfFatal();
    if (steps.retried !== undefined) {
      await this.save([]);
      const { error } = steps.retried;
      const { type, message } = describeError(error);
      // Middleware must not forgive it, because the handler has not run to its end.
      throw verdictIn(error)
        ? error
        : Object.assign(new Unfinished(message, { cause: error }), { name: type });
    }
    const [misled] = reactions.unconfirmed;
    if (misled === undefined) return false;
    if (job.cancellation.reason !== undefined) throw job.cancellation.reason;
    // Old code also misses the next name if a patch has added it.
    if (this.patches.begins(misled.next)) await this.throwIfSkipped();
    throw misled.burial(
      `a replay could not fully rebuild the error of the step '${misled.name}', and the handler ` +
        `did not go on to '${misled.next}' as before. Pass the error's class to registerErrors`,
    );
  }

  private async throwIfFatal(): Promise<void> {
    if (this.run.fatal === undefined) return;
    const { note } = this.patches;
    if (note && !this.steps.isBusy)
      await this.steps.store({ steps: [note], children: [], cancel: [] });
    throw this.run.fatal;
  }

  /** For a handler that has ended, before the run sends anything. */
  private async throwIfSkipped(): Promise<void> {
    if (this.patches.stopIfSkipped()) await this.throwIfFatal();
  }

  /** After `job.call(undo).catch(log); throw error`, the undo runs, and the replay throws again. */
  private async suspendForChained(): Promise<boolean> {
    // A map that was only awaited must begin, but its further items do not delay the failure.
    const isWanted = ({ chainedAt, isAsked, shape }: Call): boolean =>
      chainedAt !== undefined || (isAsked && !shape.items.some((item) => item.isSent));
    const isDue = (call: Call): boolean =>
      isWanted(call) && !call.isExcused && call.unsent().length > 0;
    if (this.run.job.cancellation.reason !== undefined) return false;
    if (!this.outgoing.children.unfinished.some(isDue)) return false;
    await this.throwIfSkipped();
    this.suspend(this.outgoing.suspension('keep'));
    return true;
  }

  /** Lets the other open calls end before a burial, so that one kick repeats all failures. */
  private async suspendForSiblings(): Promise<boolean> {
    const { outgoing } = this;
    const calls = outgoing.children.unfinished;
    const isNeeded = (call: Call): boolean => !call.isExcused && call.open().length > 0;
    if (this.steps.isBusy || !calls.some(isNeeded)) return false;
    await this.throwIfSkipped();
    for (const call of calls) if (!isNeeded(call)) call.lose();
    outgoing.dropLosers();
    this.suspend(outgoing.suspension('keep'));
    return true;
  }

  /** Stores what the next attempt must know. The `repeated` ones will run again. */
  private async save(repeated: Work[]): Promise<void> {
    const { outgoing, run } = this;
    if (this.steps.isBusy || run.job.cancellation.by === 'lease') return;
    for (const work of repeated) if (work instanceof LocalStep) outgoing.errors.delete(work);
    const resets = repeated.flatMap((work) => work.resets());
    const steps = outgoing
      .takeRows()
      .concat(resets.map((name) => ({ kind: StepKind.RESET, name })));
    if (steps.length > 0) await this.steps.store({ steps, children: [], cancel: [] });
  }

  /** Timers, receives and losers end with the handler. Steps always reach their waiters. */
  private isWanted(wait: Wait): boolean {
    if (wait instanceof LocalStep) return true;
    return !this.run.isOver && (!this.hasReturned || (wait instanceof Call && !wait.isExcused));
  }

  private forget(wait: Wait): void {
    wait.waiters = undefined;
    this.run.turns.blocked.delete(wait);
  }

  private release(wait: Wait): void {
    if (!this.isWanted(wait)) {
      this.forget(wait);
      return;
    }
    if (!this.races.releases(wait)) return;
    this.turnCount += 1;
    const isWatched = this.turnCount <= WATCHED_TURNS;
    if (isWatched) markResumed(this.run.job);
    try {
      wait.finish?.();
      const value = wait.read();
      for (const waiter of wait.waiters ?? []) waiter.resolve(value);
      wait.waiters = undefined;
    } catch (error) {
      this.reject(wait, error);
    }
    if (isWatched) markResumed();
    if (!this.run.isOver) this.reactions.released(wait);
  }

  private reject(wait: Wait, error: unknown): void {
    const isHidden = wait instanceof LocalStep && wait.isHidden;
    wait.rejection = { error };
    for (const waiter of wait.waiters ?? []) if (waiter.isInStep || !isHidden) waiter.reject(error);
    wait.waiters = undefined;
    if (this.run.isOver || this.run.fatal !== undefined) excuseRejections([error]);
  }

  private idle(): void {
    const { run, outgoing } = this;
    const { blocked } = run.turns;
    for (const wait of blocked) if (!this.isWanted(wait)) this.forget(wait);
    if (this.hasReturned && !run.isOver) outgoing.dropLosers();
    if (this.steps.isBusy) return this.steps.advance();
    this.races.blockedOn(blocked);
    this.steps.stopPolling();
    if (
      !run.isOver &&
      run.fatal === undefined &&
      this.mustWait() &&
      !this.patches.stopIfSkipped([])
    ) {
      try {
        warnIfLeftPath(run, { hasEnded: false });
        this.suspend(outgoing.suspension(this.restart ? 'cancel' : 'keep'));
      } catch (error) {
        run.fail(error as Error);
      }
    }
    if (run.fatal !== undefined) {
      // After a skip, the handler's `catch` blocks must not run.
      if (!this.patches.hasStopped) for (const wait of blocked) this.reject(wait, run.fatal);
      blocked.clear();
    }
    run.isOver ||= this.hasReturned;
    if (run.isOver) this.onEnd?.();
  }

  private mustWait(): boolean {
    if (!this.hasReturned) return this.run.turns.blocked.size > 0;
    if (this.restart !== undefined && this.run.history.openChildren > 0) return true;
    return this.outgoing.children.unfinished.some(({ isExcused }) => !isExcused);
  }

  private suspend(suspension: Suspension): void {
    const { job, keeper } = this.run;
    suspension.progress = job.notes?.progress;
    suspension.unreadMessages = this.outgoing.inbox.unreadCount;
    job.suspension = suspension;
    if (job.enqueuedTo !== undefined && this.restart === undefined) {
      job.logWarning('enqueue_outside_step', `Job ${job.id} enqueues to '${job.enqueuedTo}'.`);
    }
    if (job.sentMessage !== undefined && this.restart === undefined) {
      job.logWarning('send_outside_step', `Job ${job.id} sends '${job.sentMessage}'.`);
    }
    keeper.marked?.(suspension);
    excuseRejections(this.reactions.errors);
    this.run.abandon();
  }
}
