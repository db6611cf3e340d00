// The rows of a job as one run sees them, and those that it has yet to store.

import { ResultFormat, type Step, type StepKind } from '../../generated/holdfast/v1/job';
import { Fold, type StoredStep } from './fold';
import type { StepState } from './keeper';
import type { Position } from './wait';

export function textRow(kind: StepKind, name: string, text: string): Step {
  return { kind, name, result: { format: ResultFormat.TEXT, value: Buffer.from(text) } };
}

export function jsonRow(kind: StepKind, name: string, value: unknown): Step {
  const result = { format: ResultFormat.JSON, value: Buffer.from(JSON.stringify(value)) };
  return { kind, name, result };
}

export class History {
  readonly fold: Fold;
  readonly steps: ReadonlyMap<string, StoredStep>;
  /** These go with the next rows that the run stores. */
  readonly pending: Step[] = [];
  readonly restarts: number;

  constructor(readonly state: StepState) {
    this.restarts = state.rows[0]?.restarts ?? 0;
    this.fold = Fold.of(state.rows);
    this.steps = this.fold.steps;
  }

  get openChildren(): number {
    return this.fold.openChildren;
  }

  /** The order of a new row and a timer depends on that row's time. */
  get hasRunningTimer(): boolean {
    return this.fold.lastDueMicros > this.state.nowMicros;
  }

  /** Folds the rows that were added to the state. */
  catchUp(): void {
    this.fold.catchUp(this.state.rows);
  }

  /** Undefined: the timer is not stored. */
  dueMicros(name: string): bigint | undefined {
    return this.state.rows[this.steps.get(name)?.timerAt ?? -1]?.dueMicros;
  }

  /** A due timer comes just before the first row that was stored at or after its deadline. */
  timerPosition(name: string): Position | undefined {
    const { rows, nowMicros } = this.state;
    const due = this.dueMicros(name);
    if (due === undefined || due > nowMicros) return undefined;
    const { timerAt } = this.steps.get(name) as StoredStep;
    let [low, high] = [timerAt + 1, rows.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((rows[middle]?.logMicros ?? 0n) >= due) high = middle;
      else low = middle + 1;
    }
    return [low, Number(due), timerAt];
  }
}
