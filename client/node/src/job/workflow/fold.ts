// What the rows of a job say about each name.

import { type Step, StepKind } from '../../generated/holdfast/v1/job';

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
/** The NOTE that lists the messages for which a suspension waits. */
export const RECEIVES = 'receives';
/** The NOTE that says how many receives a run has begun. */
export const RECEIVE_COUNT = 'receive_count';

export function textOf(row: Step): string {
  return row.result?.value?.toString() ?? '';
}

/** By its first row, so a fold lasts as long as the worker caches those rows. */
const kept = new WeakMap<Step, Fold>();
const KEPT_ROWS_MIN = 32;

export class Fold {
  readonly steps = new Map<string, StoredStep>();
  /** The indexes of the MESSAGE rows, including repeated ones. */
  readonly messages: number[] = [];
  readonly notes = new Map<string, string>();
  /** The names in all RECEIVES notes. A receive has no row of its own. */
  readonly awaited = new Set<string>();
  openChildren = 0;
  onAborts = 0;
  lastDueMicros = 0n;
  private folded = 0;
  private last: Step | undefined;

  /** Continues the fold of the job's previous run, if that has seen the same row objects. */
  static of(rows: readonly Step[]): Fold {
    const first = rows.length < KEPT_ROWS_MIN ? undefined : rows[0];
    const old = first && kept.get(first);
    const fold = old && old.last === rows[old.folded - 1] ? old : new Fold();
    if (first !== undefined) kept.set(first, fold);
    fold.catchUp(rows);
    return fold;
  }

  /** REQUIRES: `rows` begins with those that it has folded. */
  catchUp(rows: readonly Step[]): void {
    for (; this.folded < rows.length; ++this.folded)
      this.fold((this.last = rows[this.folded] as Step));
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
        if ((this.steps.get(`${name}:timeout`)?.timerAt ?? -1) >= 0)
          this.steps.delete(`${name}:timeout`);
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
        if (name !== RECEIVES) break;
        for (const message of textOf(row).split('\n')) if (message) this.awaited.add(message);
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
