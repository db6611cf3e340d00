// What all parts of one run of a handler share.

import * as rules from '../../model/rules';
import type { Step } from '../../generated/holdfast/v1/job';
import { Unfinished } from '../../model/verdicts';
import type { Job } from '../job';
import { History } from './history';
import type { StepKeeper } from './keeper';
import { decodeRow } from './row_memo';
import { StepNames } from './step_names';
import type { Turns } from './turns';

export class Run {
  readonly history: History;
  readonly names = new StepNames();
  /** The number of rows when the run began. */
  readonly storedRows: number;
  /** The handler can start nothing more. Steps that are running still finish. */
  isOver = false;
  /** Ends the attempt, even if the handler catches it. */
  fatal: Error | undefined;

  constructor(
    readonly job: Job,
    readonly keeper: StepKeeper,
    readonly turns: Turns,
  ) {
    this.history = new History(keeper.state());
    this.storedRows = this.history.state.rows.length;
    if (this.storedRows === 1 && this.history.fold.notes.has(rules.STARTS_OVER_NOTE)) {
      job.logWarning('child_starts_over', `The new child is job ${job.id}.`);
    }
  }

  /** Returns the error to throw. */
  fail(error: Error): Error {
    return (this.fatal ??= error);
  }

  /** Stops waiting for the handler, which cannot catch that. */
  abandon(): void {
    this.isOver = true;
    this.job.unwind?.(undefined);
  }

  /** A counter follows timing, so it would swap the results of concurrent branches. */
  claim(name: string, isExplicit: boolean): string {
    if (!isExplicit || !this.names.has(name)) return this.names.claim(name);
    throw this.fail(
      new Unfinished(
        `the name '${name}' is used twice in one run; each step, call, map and sleep needs a ` +
          "distinct name, so put the loop's index or the item's id into the name",
      ),
    );
  }

  /** Whether an earlier run has used a name that this one has not reached. */
  isBehind(): boolean {
    for (const name of this.history.steps.keys()) if (!this.names.has(name)) return true;
    return false;
  }

  resultOf(row: Step): unknown {
    const decoded = decodeRow(row, this.job.encoder.codec);
    if (decoded.resultLost === undefined) return decoded.result;
    throw this.fail(
      new Unfinished(`the step '${row.name ?? ''}' has no value: ${decoded.resultLost}`),
    );
  }
}
