// What the rows of a job say about each name.

import * as rules from '../../model/rules';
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

/** The NOTE with the row of a message that the loser of a native race has left to others. */
export const PASSED_ON = 'passed_on';

/** A patch that the job has entered. */
export interface Patch {
  readonly at: number;
  /** A worker without its call has gone on from it. */
  wasPassed: boolean;
  /** The names in the BEFORE_PATCH notes after it. */
  readonly earlier: Set<string>;
  /** The first later row with another name, and the notes about receives that precede it. */
  readonly followers: Step[];
}

export function textOf(row: Step): string {
  return row.result?.value?.toString() ?? '';
}

export function isTruePatch(row: Step): boolean {
  return (
    row.kind === StepKind.CHOICE &&
    !!row.name?.startsWith(rules.PATCH_PREFIX) &&
    textOf(row) === 'true'
  );
}

const AFTER_STEM = new RegExp(`\\[.*|${rules.TIMEOUT_SUFFIX}$`, 's');

/** The kinds of rows that a handler's own call leads to. */
const NAMING = new Set([
  ...[StepKind.CALL, StepKind.VALUE, StepKind.ERROR, StepKind.ATTEMPT],
  ...[StepKind.SLEEP, StepKind.TIMER, StepKind.CHOICE],
]);

/** By its first row, so a fold lasts as long as the worker caches those rows. */
const kept = new WeakMap<Step, Fold>();
const KEPT_ROWS_MIN = 32;

export class Fold {
  readonly steps = new Map<string, StoredStep>();
  /** The indexes of the MESSAGE rows, including repeated ones, and of NOTEs with received ids. */
  readonly messages: number[] = [];
  readonly notes = new Map<string, string>();
  /** The names in RECEIVES notes, each with its first such row. A receive has no other row. */
  readonly awaited = new Map<string, number>();
  /** The first row of each step, call, timer and race, even if it was reset since. */
  readonly firstRows = new Map<string, number>();
  readonly patches = new Map<string, Patch>();
  /** The rows in PASSED_ON notes. */
  readonly passedOn = new Set<number>();
  hasCleanup = false;
  openChildren = 0;
  onAborts = 0;
  lastDueMicros = 0n;
  private unfollowed: Patch[] = [];
  private round = '';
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

  /** The handler's name for a row, up to its first bracket. */
  stemOf(name: string): string {
    const stem = name.replace(AFTER_STEM, '');
    return stem.endsWith(this.round) ? stem.slice(0, stem.length - this.round.length) : stem;
  }

  private fold(row: Step): void {
    const { kind, name = '', dueMicros = 0n } = row;
    if (NAMING.has(kind as StepKind)) this.foldName(name, row);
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
        this.patches.delete(name);
        if ((this.steps.get(name + rules.TIMEOUT_SUFFIX)?.timerAt ?? -1) >= 0)
          this.steps.delete(name + rules.TIMEOUT_SUFFIX);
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
        this.foldNote(name, row);
        break;
      case StepKind.MESSAGE:
        this.messages.push(this.folded);
        break;
      case StepKind.RESTART:
        this.round = `@${row.restarts ?? 0}`;
        break;
      case StepKind.ON_ABORT:
        this.hasCleanup = true;
        if (name !== rules.CARRIED_ABORT) this.onAborts += 1;
    }
  }

  private foldName(name: string, row: Step): void {
    if (row.kind !== StepKind.CHOICE || !name.startsWith(rules.PATCH_PREFIX)) {
      if (!this.firstRows.has(name)) this.firstRows.set(name, this.folded);
      this.follow(row);
    } else if (isTruePatch(row) && !this.steps.has(name)) {
      const patch = {
        at: this.folded,
        wasPassed: false,
        earlier: new Set<string>(),
        followers: [],
      };
      this.patches.set(name, patch);
      this.unfollowed.push(patch);
    }
  }

  private foldNote(name: string, row: Step): void {
    const text = textOf(row);
    this.notes.set(name, text);
    if (row.receivedIds?.length) this.messages.push(this.folded);
    if (name === PASSED_ON) this.passedOn.add(Number(text));
    const passed = name === rules.PASSED_NOTE ? this.patches.get(text) : undefined;
    if (passed !== undefined) passed.wasPassed = true;
    if (name === rules.EARLIER_NOTE)
      for (const { earlier } of this.unfollowed) text.split('\n').forEach((n) => earlier.add(n));
    if (name === rules.RECEIVE_COUNT_NOTE) this.follow(row);
    if (name !== rules.RECEIVES_NOTE || text === '') return;
    this.follow(row);
    for (const message of text.split('\n'))
      if (!this.awaited.has(message)) this.awaited.set(message, this.folded);
  }

  private follow(row: Step): void {
    if (this.unfollowed.length === 0) return;
    // A receive may have begun before the patch, so the search goes on after its note.
    const stem = row.kind === StepKind.NOTE ? undefined : this.stemOf(row.name ?? '');
    this.unfollowed = this.unfollowed.filter(({ earlier, followers }) => {
      if (stem !== undefined && earlier.has(stem)) return true;
      followers.push(row);
      return stem === undefined;
    });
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
