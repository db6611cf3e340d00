// Stops a run that skips a patch which its job has entered. Such a worker has old code, so the job
// goes back for another one. See "Check the path" in docs/reference/workflows.md.

import * as rules from '../../model/rules';
import { type Step, StepKind } from '../../generated/holdfast/v1/job';
import { Bury, Snooze } from '../../model/verdicts';
import { Call } from './call';
import { type Patch, textOf } from './fold';
import { jsonRow, textRow } from './history';
import { Receive } from './inbox';
import type { Outgoing } from './outgoing';
import type { Run } from './run';
import { kickCommand } from './step_names';
import type { Wait } from './wait';

/**
 * After a new true patch, lists what will get its row later, although old code reaches it too.
 * `rowless`: the names that never get a row.
 */
function noteEarlierNames({ history, names }: Run, rowless: ReadonlySet<string>): void {
  const pending = new Set(history.pending.map(({ name }) => name));
  const stems = new Set<string>();
  for (const name of names.all()) {
    const { call, end, timerAt = -1 } = history.steps.get(name) ?? {};
    const hasRow = call !== undefined || end !== undefined || timerAt >= 0 || pending.has(name);
    if (!hasRow && !rowless.has(name)) stems.add(history.fold.stemOf(name));
  }
  const text = [...stems].slice(-rules.EARLIER_NAMES_MAX).join('\n');
  if (text !== '') history.pending.push(textRow(StepKind.NOTE, rules.EARLIER_NOTE, text));
}

export class PatchCheck {
  hasStopped = false;
  /** The only row that a stopped run stores. Undefined: it buries the job, or has not stopped. */
  note: Step | undefined;
  /** The stored patches that the run had not reached at the last look. */
  private unreached: [string, Patch][];
  /** The first patch that the run has decided while it was behind, until it has caught up. */
  private guess: string | undefined;
  private triesTrue = false;
  /** A patch that this run has called and another has not, until the run has caught up. */
  private disputed: string | undefined;

  constructor(
    private readonly run: Run,
    private readonly outgoing: Outgoing,
  ) {
    this.unreached = [...run.history.fold.patches];
  }

  /** For a patch without a row. The job may be old, or may have begun without the call. */
  decide(name: string, rowless: ReadonlySet<string>): boolean {
    const { history } = this.run;
    let isEntered = !this.isBehind();
    if (!isEntered) {
      this.guess ??= name;
      this.triesTrue = isEntered = history.fold.notes.get(rules.DOUBTED_NOTE) === this.guess;
    }
    history.pending.push(jsonRow(StepKind.CHOICE, name, isEntered));
    if (isEntered) noteEarlierNames(this.run, rowless);
    return isEntered;
  }

  isBehind(): boolean {
    return this.run.isBehind() || this.outgoing.inbox.isBehind();
  }

  /** Whether a patch is true only on trial, so that the handler's failure must not count. */
  get isOnTrial(): boolean {
    return this.triesTrue && this.isOpen && this.guess !== undefined;
  }

  /** Whether the run has yet to reach a patch or its follower, or to confirm a guess. */
  get isOpen(): boolean {
    if (this.unreached.length > 0)
      this.unreached = this.unreached.filter(([name, patch]) => !this.reaches(name, patch));
    if ((this.guess ?? this.disputed) === undefined) return this.unreached.length > 0;
    if (this.isBehind()) return true;
    this.guess = this.disputed = undefined;
    return this.unreached.length > 0;
  }

  /** Whether an unreached patch begins with this step. */
  begins(name: string): boolean {
    return (
      this.isOpen &&
      this.unreached.some(([, { followers }]) => followers.some((row) => row.name === name))
    );
  }

  /**
   * For a handler that is blocked, with the steps that it is `starting`. Undefined: it has ended.
   * True: the run has a fatal error now.
   */
  stopIfSkipped(starting?: readonly Wait[]): boolean {
    const { run } = this;
    if (run.fatal !== undefined || !this.isOpen) return false;
    const newest = starting ? this.newestRow(starting) : Infinity;
    const [name = this.guess] = this.unreached.find(([, { at }]) => at < newest) ?? [];
    if (name !== undefined) run.fail(name === this.guess ? this.doubt(name) : this.giveBack(name));
    else if (this.disputed && starting && newest >= run.storedRows)
      run.fail(this.burial(rules.disputedAdvice, this.disputed));
    else return false;
    this.hasStopped = true;
    run.abandon();
    return true;
  }

  private reaches(name: string, { followers, wasPassed }: Patch): boolean {
    if (this.run.names.has(name)) {
      if (wasPassed) this.disputed ??= name;
      return true;
    }
    if (!followers.every((row) => this.hasReached(row))) return false;
    if (!wasPassed) this.run.history.pending.push(textRow(StepKind.NOTE, rules.PASSED_NOTE, name));
    return true;
  }

  private hasReached(follower: Step): boolean {
    const { inbox } = this.outgoing;
    if (follower.kind !== StepKind.NOTE) return this.run.names.has(follower.name ?? '');
    if (follower.name === rules.RECEIVE_COUNT_NOTE)
      return inbox.receiveCount >= Number(textOf(follower));
    return textOf(follower)
      .split('\n')
      .every((name) => inbox.asked.has(name));
  }

  /** The latest first row of all that the run starts or awaits. A kick repeats earlier things. */
  private newestRow(starting: readonly Wait[]): number {
    const { children, timers } = this.outgoing;
    const unsent = children.unfinished.filter((call) => call.unsent().length > 0);
    const waits = [...starting, ...unsent, ...timers.unstored, ...this.outgoing.awaited()];
    if (waits.length === 0) waits.push(...children.unfinished);
    const rows = waits.map((wait) => this.firstRow(wait) ?? Infinity);
    return rows.length === 0 ? Infinity : rows.reduce((a, b) => Math.max(a, b));
  }

  private firstRow(wait: Wait): number | undefined {
    const { awaited, firstRows } = this.run.history.fold;
    if (wait instanceof Receive) return awaited.get(wait.message);
    return firstRows.get((wait instanceof Call && wait.shape.items[0]?.step) || wait.name);
  }

  private doubt(name: string): Error {
    this.note = this.triesTrue
      ? jsonRow(StepKind.CHOICE, name, false)
      : textRow(StepKind.NOTE, rules.DOUBTED_NOTE, name);
    return new Snooze(0);
  }

  private burial(advice: (patch: string, kick: string) => string, name: string): Error {
    return new Bury(
      advice(name.slice(rules.PATCH_PREFIX.length), kickCommand(this.run.job.id, name)),
    );
  }

  private giveBack(name: string): Error {
    const { job, history } = this.run;
    job.logWarning('patch_skipped', `Job ${job.id} has entered '${name}'.`);
    const { rows, nowMicros } = history.state;
    const [attempt, row] = history.fold.notes.get(rules.SKIPPED_NOTE)?.split(' ').map(Number) ?? [];
    const first = attempt === job.attempt - 1 && row !== undefined ? row : rows.length;
    const ageMs = Number(nowMicros - (rows[first]?.logMicros ?? nowMicros)) / 1_000;
    if (ageMs >= rules.SKIPS_LAST_MAX_MS) return this.burial(rules.skippedAdvice, name);
    this.note = textRow(StepKind.NOTE, rules.SKIPPED_NOTE, `${job.attempt} ${first}`);
    return new Snooze(Math.min(Math.max(ageMs, rules.SKIP_DELAY_MIN_MS), rules.SKIP_DELAY_MAX_MS));
  }
}
