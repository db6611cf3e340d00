// Timers, sleeps and timeouts. A timer starts when its row is stored, and only log time ends it.

import * as rules from '../../model/rules';
import { type Step, StepKind } from '../../generated/holdfast/v1/job';
import { toDuration } from '../../model/duration';
import type { Run } from './run';
import { AT_ONCE, type Position, Wait, atRow, cancelledError } from './wait';

export type Deadline = Pick<Step, 'delay' | 'dueTime'>;

export class Timer extends Wait {
  /** If nothing runs beside it, a SLEEP row can take its place. */
  isSleep = false;
  private isCancelled = false;

  constructor(
    name: string,
    readonly deadline: Deadline,
    private readonly timers: Timers,
  ) {
    super(name);
  }

  position(): Position | undefined {
    if (this.isCancelled) return AT_ONCE;
    const { history } = this.timers.run;
    const stored = history.steps.get(this.name);
    return stored?.end ? atRow(stored.endAt) : history.timerPosition(this.name);
  }

  read(): undefined {
    if (this.isCancelled) throw cancelledError(this);
  }

  override finish(): void {
    this.timers.close(this, StepKind.FIRED);
  }

  override cancel(): void {
    this.isCancelled ||= this.timers.open.has(this);
    this.drop();
  }

  /** For a timeout that is no longer needed. */
  drop(): void {
    this.timers.close(this, StepKind.CANCEL);
  }
}

export class Timers {
  readonly open = new Set<Timer>();
  readonly unstored = new Set<Timer>();

  constructor(readonly run: Run) {}

  get hasUnstored(): boolean {
    return this.unstored.size > 0;
  }

  add(name: string, deadline: Deadline): Timer {
    const timer = new Timer(name, deadline, this);
    const { end, timerAt = -1 } = this.run.history.steps.get(name) ?? {};
    this.open.add(timer);
    if (end === undefined && timerAt < 0) this.unstored.add(timer);
    return timer;
  }

  timeoutOf(name: string, ms: number | undefined): Timer | undefined {
    if (ms === undefined) return undefined;
    return this.add(this.run.claim(name + rules.TIMEOUT_SUFFIX, true), { delay: toDuration(ms) });
  }

  close(timer: Timer, kind: StepKind): void {
    if (!this.open.delete(timer) || this.unstored.delete(timer)) return;
    const { steps, pending } = this.run.history;
    const stored = steps.get(timer.name);
    if (!stored?.end && !stored?.isClosed) pending.push({ kind, name: timer.name });
  }

  /** The rows that start the new timers. */
  take(): Step[] {
    if (!this.hasUnstored) return [];
    const timers = [...this.unstored];
    this.unstored.clear();
    return timers.map(({ name, deadline }) => ({ kind: StepKind.TIMER, name, ...deadline }));
  }
}
