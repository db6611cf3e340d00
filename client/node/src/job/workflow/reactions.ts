// Follows what a handler does after a step or a call has failed. Once it has acted on a failure, for
// example by an undo, the failed work must not run again.

import { Call } from './call';
import { LocalStep } from './local_step';
import type { Run } from './run';
import { type Wait, Work } from './wait';

/** V8 shows such a frame in a function whose promise is one of several that are awaited together. */
const BRANCH = /^ +at async (Promise\.(all|allSettled|any)|\w*Search\.follow) /m;

export class Reactions {
  /** All steps, calls and maps, in the order of their creation. */
  readonly work: Work[] = [];
  /** Steps with approximate errors, until the handler reaches the name that followed them before. */
  readonly unconfirmed = new Set<LocalStep>();
  /** The failures that reached the handler, each with the count of `actions` until then. */
  private readonly delivered = new Map<Work, number>();
  private readonly unanswered = new Set<Work>();
  private readonly answers = new Map<Work, Wait>();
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
    if (wait.rejection && wait.isAsked && wait instanceof Work && !this.delivered.has(wait)) {
      this.delivered.set(wait, this.actions);
      this.unanswered.add(wait);
      if (wait instanceof LocalStep && wait.isApproximate && wait.next !== '')
        this.unconfirmed.add(wait);
    }
    if (this.unanswered.size === 0) return;
    // An `await` of a handle continues in the second microtask.
    this.isDirect = true;
    queueMicrotask(() => queueMicrotask(() => (this.isDirect = false)));
  }

  awaited(): void {
    this.actions += 1;
  }

  /** The handler has created `wait`. Returns false if it has left the path of an earlier run. */
  wentOn(wait: Wait): boolean {
    this.actions += 1;
    if (wait instanceof Work) this.work.push(wait);
    if (this.unanswered.size + this.unconfirmed.size === 0) return true;
    const { run } = this;
    const isOtherBranch = this.isDirect && BRANCH.test(String(new Error().stack));
    for (const failed of this.unanswered) {
      if (failed !== this.current && isOtherBranch) continue;
      this.unanswered.delete(failed);
      this.answers.set(failed, wait);
      if (!(failed instanceof LocalStep)) continue;
      failed.next ||= wait.name;
      if (run.allowsWaits) continue;
      run.job.logWarning('workflow_needs_upgrade', `The step '${failed.name}' has failed.`);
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
}
