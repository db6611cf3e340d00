// The unfinished calls of a run: which children to send or cancel, and when their ends matter.

import { StepKind } from '../../generated/holdfast/v1/job';
import type { Child, ChildRef } from '../../generated/holdfast/v1/settle';
import { CHILDREN_MAX } from '../../model/limits';
import { Bury } from '../../model/verdicts';
import type { Call, CallItem } from './call';
import { nextRound } from './calls';
import type { Run } from './run';

/** The server's limit for one job. */
const ROWS_MAX = 20_000;

export class Children {
  private calls: Call[] = [];

  constructor(private readonly run: Run) {}

  get unfinished(): Call[] {
    return (this.calls = this.calls.filter((call) => call.position() === undefined));
  }

  /** Whether there is a child to send or to cancel. */
  get hasNews(): boolean {
    return this.calls.length > 0 && this.sendable().length + this.cancellable(false).length > 0;
  }

  /** Whether the end of a single child lets a map send its next item. */
  get hasWindow(): boolean {
    return this.unfinished.some(
      (call) => call.shape.concurrency < Infinity && call.unsent().length > 0,
    );
  }

  add(call: Call): void {
    if (call.position() === undefined) this.calls.push(call);
  }

  /**
   * For a suspension that awaits only `awaited`. In 0.3.0, its `catch` ended the run at once, so a
   * handler may rely on later calls starting after it. The next run makes those calls again.
   */
  postponeAfter(awaited: Call): void {
    const { chainedAt } = awaited;
    if (chainedAt === undefined || awaited.unsent().length === 0) return;
    const isLate = (call: Call): boolean => call.serial > chainedAt && call.open().length === 0;
    const late = this.unfinished.find(isLate);
    if (late === undefined) return;
    this.run.job.logWarning('call_starts_late', `'${late.name}' waits for '${awaited.name}'.`);
    this.calls = this.calls.filter((call) => !isLate(call));
  }

  /**
   * The children and cancels for one request. `resends`: also those that were sent before. Throws
   * the run's fatal error if the calls cannot fit, because the server checks only one round.
   */
  take({ resends }: { resends: boolean }): { children: Child[]; cancel: ChildRef[] } {
    this.checkRoom();
    const open = resends ? this.unfinished.flatMap((call) => call.open()) : [];
    const items = [...open.filter(({ child }) => child?.resend), ...this.sendable()];
    const children = nextRound(items.map(({ child }) => child as Child));
    for (const item of items.slice(0, children.length)) item.isSent = true;
    for (const { isStopped, shape } of this.calls) if (isStopped) shape.timeout?.finish();
    return { children, cancel: this.cancellable(resends).map(({ step }) => this.cancel(step)) };
  }

  /** Cancels the open children that this run has not called. */
  takeStrays(): ChildRef[] {
    const { history, names } = this.run;
    return [...history.steps]
      .filter(([name, { call, end }]) => call && !end && !names.has(name))
      .map(([name]) => this.cancel(name));
  }

  private cancel(step: string): ChildRef {
    const { steps, pending } = this.run.history;
    if (!steps.get(step)?.isClosed) pending.push({ kind: StepKind.CANCEL, name: step });
    return { step, queue: steps.get(step)?.call?.queue };
  }

  private sendable(): CallItem[] {
    const room = CHILDREN_MAX - this.run.history.openChildren;
    const items: CallItem[] = [];
    for (const call of this.unfinished) {
      const count = Math.min(room - items.length, call.shape.concurrency - call.open().length);
      if (count > 0) items.push(...call.unsent().slice(0, count));
    }
    return items;
  }

  private cancellable(resends: boolean): CallItem[] {
    if (!this.calls.some((call) => call.isStopped)) return [];
    const open = this.unfinished.flatMap((call) => (call.isStopped ? call.open() : []));
    return open.filter(({ stored }) => resends || !stored?.isClosed);
  }

  private checkRoom(): void {
    const { state, openChildren } = this.run.history;
    const unsent = this.unfinished.reduce((sum, call) => sum + call.unsent().length, 0);
    const rows = state.rows.length + openChildren + 2 * unsent;
    if (unsent === 0 || rows <= ROWS_MAX) return;
    throw this.run.fail(
      new Bury(
        `the job's calls would give it ${rows} rows of steps, but the limit is ${ROWS_MAX}, ` +
          'and a call takes two; nest maps, so that each child maps a part',
      ),
    );
  }
}
