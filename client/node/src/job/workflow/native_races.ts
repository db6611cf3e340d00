// Keeps a receive that has lost a `Promise.race` from swallowing a later message.
//
//   the race had                a later message
//   the receive itself          stays for the next receive of its name
//   a promise chained to it     goes to a newer receive in a later race. Otherwise as below
//   a promise that hides it     reaches the loser, whose code runs
//
// A message is *dropped* if that code starts nothing, and makes the loser resolve with a value that
// nobody awaits. The code may have changed variables, so the message cannot be passed on. The job is
// buried at a restart, and when it relies on a newer receive of that name: it races again without
// the loser, waits only for messages, or acts on a later one. At a return, the message is unread.

import { StepKind } from '../../generated/holdfast/v1/job';
import { Bury } from '../../model/verdicts';
import { First } from './first';
import { PASSED_ON } from './fold';
import { textRow } from './history';
import { type Inbox, Receive } from './inbox';
import { type Loser, beginRun, wrapRaces } from './race_watch';
import type { Run } from './run';
import type { Wait } from './wait';

export class NativeRaces {
  latestRace = 0;
  private readonly passed = new Set<number>();
  private readonly dropped = new Map<Receive, Loser>();
  /** Its message began this turn. Undefined: another result did, or the handler has reacted. */
  private current: Receive | undefined;
  private endRun: (() => void) | undefined = beginRun();

  constructor(
    private readonly run: Run,
    private readonly inbox: Inbox,
  ) {}

  acted(): void {
    if (this.current !== undefined) this.dropped.delete(this.current);
    this.current = undefined;
  }

  /** The handler has created `wait`. */
  wentOn(wait: Wait): void {
    const { current } = this;
    this.acted();
    const isOvertaken = ({ message }: Receive, { lostAt }: Loser): boolean =>
      current?.message === message && current.serial > lostAt;
    this.buryIf(isOvertaken, !this.run.history.steps.has(wait.name));
    if (!(wait instanceof Receive)) return;
    const { job, turns } = this.run;
    turns.goesAlone = true;
    turns.schedule();
    if (!wrapRaces()) job.logWarning('runtime_probe_failed', 'Promise.race cannot be watched.');
    const [first] = this.inbox.lineOf(wait.message).receives;
    if (first?.waiters === undefined || first.isAbandoned || first.lostChain?.isAbandoned) return;
    job.logWarning('receive_still_waiting', `Two receives await the message '${wait.message}'.`);
  }

  /** Call it before each result. False: the wait has left its message to other receives. */
  releases(wait: Wait): boolean {
    if (!(wait instanceof Receive) || wait.row === undefined) return true;
    if (this.stepsAside(wait) && this.passOn(wait)) return false;
    this.current = wait;
    return true;
  }

  droppedValue(loser: Loser): void {
    if (this.current !== undefined) this.dropped.set(this.current, loser);
  }

  turnEnded(): void {
    this.current = undefined;
    this.buryIf((receive, loser) => this.isLeftOut(receive, loser));
  }

  /** The run is about to be suspended. */
  blockedOn(waits: ReadonlySet<Wait>): void {
    const isForMessage = (wait: Wait): boolean =>
      First.leavesOf(wait).some((leaf) => leaf instanceof Receive);
    this.buryIf(
      (receive, loser) => this.isReplaced(receive, loser) && [...waits].every(isForMessage),
    );
  }

  /** For a handler that has returned, or has asked for a restart. */
  ended({ restarts }: { restarts: boolean }): void {
    this.acted();
    for (const [receive, { isAbandoned }] of this.dropped) {
      if (!isAbandoned) continue;
      if (restarts) this.bury(receive);
      else receive.giveUp();
    }
    this.dropped.clear();
  }

  dispose(): void {
    this.endRun?.();
    this.dropped.clear();
    this.current = this.endRun = undefined;
  }

  /** `isNewGround`: no earlier run has gone on from this point. */
  private buryIf(isLost: (receive: Receive, loser: Loser) => boolean, isNewGround = true): void {
    for (const [receive, loser] of this.dropped) {
      if (loser.isAbandoned && (this.run.isOver || !isLost(receive, loser))) continue;
      this.dropped.delete(receive);
      if (loser.isAbandoned && isNewGround && this.isNew(receive)) this.bury(receive);
    }
  }

  /** Whether the handler has replaced the loser, and has begun a race without it. */
  private isLeftOut(receive: Receive, loser: Loser): boolean {
    return this.latestRace > loser.races && this.isReplaced(receive, loser);
  }

  private stepsAside(receive: Receive): boolean {
    const { lostChain, waiters } = receive;
    if (!lostChain?.isAbandoned) return receive.isAbandoned;
    return waiters?.length === 1 && this.isLeftOut(receive, lostChain);
  }

  /** Whether the handler waits in a receive of the same name that it began after the race. */
  private isReplaced({ message }: Receive, { lostAt }: Loser): boolean {
    for (const { serial, waiters } of this.inbox.lineOf(message).receives)
      if (serial > lostAt && waiters !== undefined) return true;
    return false;
  }

  /** False: an earlier run has gone on without the loser's message, as version 0.4.0 does. */
  private isNew({ row = -1 }: Receive): boolean {
    const { history, names } = this.run;
    if (this.inbox.isBehind(row)) return false;
    for (const [name, first] of history.fold.firstRows)
      if (first > row && !names.has(name) && history.steps.has(name)) return false;
    return true;
  }

  /** The note tells later replays that this run has not dropped the message. */
  private passOn(loser: Receive): boolean {
    const { history, turns } = this.run;
    const { row = -1, lostChain } = loser;
    if (!history.fold.passedOn.has(row) && !this.passed.has(row)) {
      if (!this.isNew(loser)) return false;
      history.pending.push(textRow(StepKind.NOTE, PASSED_ON, String(row)));
      this.passed.add(row);
    }
    // The chained promise can no longer resolve.
    if (lostChain?.isAbandoned) lostChain.onUse = () => this.bury(loser);
    // A long loop leaves many losers, and the message would visit each of them.
    const others = [...this.inbox.lineOf(loser.message).receives].filter((one) => one.isAbandoned);
    for (const one of [loser, ...others]) one.giveUp();
    turns.changed();
    return true;
  }

  private bury({ message }: Receive): void {
    const burial = new Bury(
      `a receive that has lost a Promise.race has taken the message '${message}', which would ` +
        'be lost. Race the receive with job.first, and then kick the job',
    );
    this.run.fail(burial);
    this.run.abandon();
  }
}
