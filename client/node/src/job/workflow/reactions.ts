// Follows what a handler does after a step or a call has failed. Once it has acted on a failure,
// for example by an undo, the failed work must not run again.

import { JobOutcome } from '../../generated/holdfast/v1/job';
import { Call } from './call';
import { LocalStep } from './local_step';
import { ReceiveTimeout } from './receive_timeout';
import type { Run } from './run';
import { type Wait, Work } from './wait';

export class Reactions {
  /** The steps, calls and maps, in order. Of the replayed successes, only the first is needed. */
  readonly work: Work[] = [];
  /**
   * Steps with approximate errors, until the handler reaches the name that followed them before.
   */
  readonly unconfirmed = new Set<LocalStep>();
  /** By error: the receives that have timed out since the handler last went on. */
  readonly timeouts = new Map<unknown, string>();
  /** The failures that reached the handler, each with the count of `actions` until then. */
  private readonly delivered = new Map<Work, number>();
  /** Each with the waits whose results resume the branch that has received it. */
  private readonly unanswered = new Map<Work, Set<Wait | undefined>>();
  private readonly answers = new Map<Work, Wait>();
  private hasSuccess = false;
  private actions = 0;
  /** Its result began this turn. */
  private current: Wait | undefined;
  /** The running code has awaited `current` itself, and not through a combinator. */
  private isDirect = false;

  constructor(private readonly run: Run) {}

  get errors(): unknown[] {
    return Array.from(this.delivered.keys(), (work) => work.failure()?.error);
  }

  /** Call it after the waiters were notified. */
  released(wait: Wait): void {
    this.current = wait;
    const error = wait.rejection?.error;
    if (error instanceof ReceiveTimeout) this.timeouts.set(error, wait.name);
    if (wait.rejection && wait.isAsked && wait instanceof Work && !this.delivered.has(wait)) {
      this.delivered.set(wait, this.actions);
      this.unanswered.set(wait, new Set([wait]));
      if (wait instanceof LocalStep && wait.isApproximate && wait.next !== '')
        this.unconfirmed.add(wait);
    }
    if (this.unanswered.size === 0) return;
    // An `await` of a handle continues in the second microtask.
    this.isDirect = true;
    queueMicrotask(() => queueMicrotask(() => (this.isDirect = false)));
  }

  awaited(wait: Wait): void {
    this.actions += 1;
    for (const branch of this.unanswered.values()) if (branch.has(this.current)) branch.add(wait);
  }

  /** The handler has created `wait`. Returns false if it has left the path of an earlier run. */
  wentOn(wait: Wait): boolean {
    this.actions += 1;
    if (this.timeouts.size > 0) this.timeouts.clear();
    if (wait instanceof Work) this.add(wait);
    if (this.unanswered.size + this.unconfirmed.size === 0) return true;
    const { run } = this;
    // Code that continues from its `await` of another handle has not received the failure.
    const isOtherBranch = this.isDirect && this.unanswered.size > 0;
    for (const [failed, branch] of this.unanswered) {
      // A `catch` callback may have left the error in a variable that any branch can read.
      if (!branch.has(this.current) && isOtherBranch && !failed.isCaught) continue;
      this.unanswered.delete(failed);
      this.answers.set(failed, wait);
      if (failed instanceof LocalStep) failed.next ||= wait.name;
    }
    const isNewWork = !isOtherBranch && wait instanceof Work && !run.history.steps.has(wait.name);
    for (const step of this.unconfirmed) {
      if (run.names.has(step.next)) this.unconfirmed.delete(step);
      else if (step === this.current || isNewWork) return false;
    }
    return true;
  }

  /** Promise.all takes all failures and throws only the first. Nothing survives the others. */
  wasSurvived(failed: Work): boolean {
    return (this.delivered.get(failed) ?? this.actions) < this.actions;
  }

  /** For a handler that has failed, so its unsent calls are dropped. */
  wasActedOn(failed: Work): boolean {
    const answer = this.answers.get(failed);
    if (answer === undefined) return failed instanceof LocalStep && failed.next !== '';
    return !(answer instanceof Call) || answer.shape.items[0]?.isSent !== false || answer.isStopped;
  }

  /** Whether the handler's reaction may have undone something. */
  followsSuccess(failed: Work): boolean {
    const limit = this.answers.get(failed)?.serial ?? Infinity;
    return this.work.some((work) => work.serial < limit && work.hasSucceeded());
  }

  /** For a handler that has returned. An error outside steps leaves only this trace of a retry. */
  warnOfStrayRepeats(): void {
    const { history, names } = this.run;
    for (const [name, { call }] of history.steps) {
      if (!names.has(name)) this.warnIfRepeated(name, call?.digest);
    }
  }

  private add(work: Work): void {
    const hasEnded = work.position() !== undefined;
    if (this.hasSuccess && hasEnded && !work.failure()) return;
    this.hasSuccess ||= hasEnded && work.hasSucceeded();
    this.work.push(work);
    const item = this.unanswered.size > 0 && work instanceof Call && work.shape.items[0];
    if (item) this.warnIfRepeated(item.step, item.child?.digest);
  }

  /** A wrapper that retries the handler within one run gives its unnamed calls new numbers. */
  private warnIfRepeated(name: string, digest: string | undefined): void {
    const first = name.replace(/#\d+/, '');
    const { call, end } = this.run.history.steps.get(first) ?? {};
    if (first === name || !digest || digest !== call?.digest) return;
    if (end?.outcome !== JobOutcome.DONE) return;
    this.run.job.logWarning('call_repeated', `'${name}' repeats '${first}'.`);
  }
}
