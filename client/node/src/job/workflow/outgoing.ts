// Collects what a run has not sent yet, for a request while it runs or for its suspension.

import * as rules from '../../model/rules';
import { type Step, StepKind } from '../../generated/holdfast/v1/job';
import type { Suspension } from '../../model/verdicts';
import { Call } from './call';
import { Children } from './children';
import { First } from './first';
import { textRow } from './history';
import { Inbox, Receive } from './inbox';
import type { Change } from './keeper';
import { LocalStep } from './local_step';
import type { Run } from './run';
import { Timer, Timers } from './timers';
import type { Wait } from './wait';

const RECEIVES_MAX = 10;

export class Outgoing {
  readonly children: Children;
  readonly timers: Timers;
  readonly inbox: Inbox;
  /** The steps whose errors are only in memory, in the order of their positions. */
  readonly errors = new Set<LocalStep>();

  constructor(private readonly run: Run) {
    this.children = new Children(run);
    this.timers = new Timers(run);
    this.inbox = new Inbox(run);
  }

  /** Whether the server has a child or a timer to start, or a child to cancel. */
  get hasWork(): boolean {
    return this.children.hasNews || this.timers.hasUnstored;
  }

  get hasNews(): boolean {
    return this.hasWork || this.errors.size + this.run.history.pending.length > 0;
  }

  /** Whether a new row, or the passing of time, would let the run do something. */
  get expectsRows(): boolean {
    const waits = this.awaited().some((wait) => !(wait instanceof LocalStep));
    return waits || this.children.hasWindow || this.msUntilWake < Infinity;
  }

  get msUntilWake(): number {
    const next = this.nextTimer(this.awaited());
    return next ? Number(next.due - this.run.history.state.clockMicros) / 1_000 : Infinity;
  }

  /** If the latest read has found a timer due: a row whose time will prove that. */
  proofOfTime(): Step[] {
    const next = this.nextTimer(this.awaited());
    const { nowMicros, clockMicros } = this.run.history.state;
    const isDue = next !== undefined && next.due > nowMicros && next.due <= clockMicros;
    return isDue ? [{ kind: StepKind.FIRED, name: next.name }] : [];
  }

  /** For a handler that has ended: keeps only the calls that it still needs, and their timeouts. */
  dropLosers(): void {
    for (const call of this.children.unfinished) if (call.isExcused) call.cancel();
    const timeouts = new Set(this.children.unfinished.map(({ shape }) => shape.timeout));
    for (const timer of this.timers.open) if (!timeouts.has(timer)) timer.drop();
  }

  takeRows(): Step[] {
    if (this.errors.size === 0) return this.run.history.pending.splice(0);
    const errors = Array.from(this.errors, (step) => step.errorRow());
    this.errors.clear();
    return errors.concat(this.run.history.pending.splice(0));
  }

  /** Throws as `Children.take` does. */
  take(options: { resends: boolean }): Change {
    const { children, cancel } = this.children.take(options);
    return { steps: this.takeRows().concat(this.timers.take()), children, cancel };
  }

  /** `strays`: the open children that this run has not called. Throws as `Children.take` does. */
  suspension(strays: 'keep' | 'cancel'): Suspension {
    const { history } = this.run;
    const awaited = this.awaited();
    if (awaited.length === 1 && awaited[0] instanceof Call && this.timers.open.size === 0)
      this.children.postponeAfter(awaited[0]);
    const sleep = awaited.find((wait) => wait instanceof Timer);
    const isAlone = this.children.unfinished.length === 0 && this.timers.open.size === 1;
    if (sleep?.isSleep && isAlone && this.timers.hasUnstored && !this.inbox.hasReceives) {
      // If a message has arrived meanwhile, the server would drop any other row with the SLEEP.
      const others = history.openChildren + history.pending.length + this.errors.size;
      if (others === 0) return this.loneSleep(sleep);
    }
    this.noteReceives(awaited);
    const others = strays === 'cancel' ? this.children.takeStrays() : [];
    const { steps, children, cancel } = this.take({ resends: history.state.resendsChildren });
    const { openChildren } = history;
    const added = children.filter(({ resend }) => !resend).length;
    const wakeAfter = this.wakeAfter(awaited, openChildren + added);
    const wait = { openChildren, wakeAfter, wakeAtMicros: this.nextTimer(awaited)?.due };
    return { kind: 'suspend', steps, children, cancel: cancel.concat(others), wait };
  }

  /** The blocked waits, with each race replaced by its handles. */
  awaited(): Wait[] {
    const waits = [...this.run.turns.blocked];
    const hasRace = waits.some((wait) => wait instanceof First);
    return hasRace ? waits.flatMap((wait) => First.leavesOf(wait)) : waits;
  }

  /** A sleep with nothing beside it takes one row, where a timer takes two. */
  private loneSleep({ name, deadline: { delay } }: Timer): Suspension {
    return { kind: 'suspend', delay, steps: [{ kind: StepKind.SLEEP, name, delay }] };
  }

  /** The fewest rows that can let the run do something. 0: the ends of all `open` children. */
  private wakeAfter(awaited: Wait[], open: number): number {
    if (this.children.hasWindow || awaited.some((wait) => wait instanceof Receive)) return 1;
    const counts = awaited.filter((wait) => wait instanceof Call).map((call) => call.open().length);
    if (awaited.length === 0) {
      // The handler has returned, and needs the ends of all calls that it has not given up.
      const needed = this.children.unfinished.filter(({ isExcused }) => !isExcused);
      counts.push(needed.reduce((sum, call) => sum + call.open().length, 0) || open);
    }
    const fewest = Math.min(open, ...counts);
    return fewest === open ? 0 : Math.max(1, fewest);
  }

  private nextTimer(awaited: Wait[]): { name: string; due: bigint } | undefined {
    if (this.run.history.fold.lastDueMicros === 0n) return undefined;
    const timers = [
      ...awaited.map((wait) => (wait instanceof Receive ? wait.timeout : wait)),
      ...this.children.unfinished.map((call) => (call.isStopped ? undefined : call.shape.timeout)),
    ];
    let earliest;
    for (const { name } of timers.filter((timer) => timer instanceof Timer)) {
      const due = this.run.history.dueMicros(name);
      if (due !== undefined && (!earliest || due < earliest.due)) earliest = { name, due };
    }
    return earliest;
  }

  private noteReceives(awaited: Wait[]): void {
    const { fold, pending } = this.run.history;
    if (this.inbox.receiveCount + fold.notes.size === 0) return;
    const names = awaited.filter((wait) => wait instanceof Receive).map(({ message }) => message);
    const text = [...new Set(names)].sort().slice(0, RECEIVES_MAX).join('\n');
    const { receiveCount } = this.inbox;
    if (text !== '' && receiveCount > Number(fold.notes.get(rules.RECEIVE_COUNT_NOTE) ?? 1))
      pending.push(textRow(StepKind.NOTE, rules.RECEIVE_COUNT_NOTE, String(receiveCount)));
    if (text !== (fold.notes.get(rules.RECEIVES_NOTE) ?? ''))
      pending.push(textRow(StepKind.NOTE, rules.RECEIVES_NOTE, text));
  }
}
