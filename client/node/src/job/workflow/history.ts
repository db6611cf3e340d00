// What the rows of a job say about each name, and the rows that its run has yet to store.

import { ResultFormat, type Step, StepKind } from '../../generated/holdfast/v1/job';
import type { StepState } from './keeper';
import type { Position } from './wait';

/** The rows of one name since its last RESET. */
export interface StoredStep {
  call: Step | undefined;
  /** The row that decides the step, and its index. */
  end: Step | undefined;
  endAt: number;
  /** The index of its TIMER row, or -1. */
  timerAt: number;
  /** It has a FIRED or a CANCEL row. */
  isClosed: boolean;
  failedTries: number;
}

/** The name of an ON_ABORT row that comes from before a restart. */
export const CARRIED = 'carried';

export function textRow(kind: StepKind, name: string, text: string): Step {
  return { kind, name, result: { format: ResultFormat.TEXT, value: Buffer.from(text) } };
}

export function jsonRow(kind: StepKind, name: string, value: unknown): Step {
  const result = { format: ResultFormat.JSON, value: Buffer.from(JSON.stringify(value)) };
  return { kind, name, result };
}

export function textOf(row: Step): string {
  return row.result?.value?.toString() ?? '';
}

export class History {
  readonly steps = new Map<string, StoredStep>();
  /** The indexes of the MESSAGE rows, including repeated ones. */
  readonly messages: number[] = [];
  readonly notes = new Map<string, string>();
  /** These go with the next rows that the run stores. */
  readonly pending: Step[] = [];
  readonly restarts: number;
  openChildren = 0;
  onAborts = 0;
  private lastDueMicros = 0n;
  private folded = 0;

  constructor(readonly state: StepState) {
    this.restarts = state.rows[0]?.restarts ?? 0;
    this.catchUp();
  }

  /** The order of a new row and a timer depends on that row's time. */
  get hasRunningTimer(): boolean {
    return this.lastDueMicros > this.state.nowMicros;
  }

  /** Folds the rows that were added to the state. */
  catchUp(): void {
    const { rows } = this.state;
    for (; this.folded < rows.length; ++this.folded) this.fold(rows[this.folded] as Step);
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

  private fold(row: Step): void {
    const { kind, name = '', dueMicros = 0n } = row;
    switch (kind) {
      case StepKind.CALL: {
        const step = this.entry(name);
        if (!step.call && !step.end) this.openChildren += 1;
        step.call ??= row;
        break;
      }
      case StepKind.END:
      case StepKind.VALUE:
      case StepKind.SLEEP:
      case StepKind.ERROR:
      case StepKind.CHOICE:
        this.decide(name, row);
        break;
      case StepKind.RESET:
        this.decide(name, row);
        this.steps.delete(name);
        if (this.dueMicros(`${name}:timeout`)) this.steps.delete(`${name}:timeout`);
        break;
      case StepKind.TIMER:
        if (this.entry(name).timerAt < 0) this.entry(name).timerAt = this.folded;
        if (dueMicros > this.lastDueMicros) this.lastDueMicros = dueMicros;
        break;
      case StepKind.FIRED:
      case StepKind.CANCEL:
        this.entry(name).isClosed = true;
        break;
      case StepKind.ATTEMPT:
        this.entry(name).failedTries += 1;
        break;
      case StepKind.NOTE:
        this.notes.set(name, textOf(row));
        break;
      case StepKind.MESSAGE:
        this.messages.push(this.folded);
        break;
      case StepKind.ON_ABORT:
        if (name !== CARRIED) this.onAborts += 1;
    }
  }

  private decide(name: string, row: Step): void {
    const step = this.entry(name);
    if (step.end !== undefined) return;
    if (step.call !== undefined) this.openChildren -= 1;
    step.end = row;
    step.endAt = this.folded;
  }

  private entry(name: string): StoredStep {
    let step = this.steps.get(name);
    if (step !== undefined) return step;
    step = {
      call: undefined,
      end: undefined,
      endAt: -1,
      timerAt: -1,
      isClosed: false,
      failedTries: 0,
    };
    this.steps.set(name, step);
    return step;
  }
}
