// Keeps a receive that has lost a `Promise.race` from swallowing a later message.
//
// No promise learns that its race is over, so this file follows the turns. A receive has *lost* if
// the handler went on through a combinator from a wait that it had awaited together with that
// receive. A loser has *swallowed* its message if the handler does nothing in that turn.
//
//   the race had                  a swallowed message
//   the receive itself            goes back, for the next receive of its name
//   a promise from its `then`     skips the loser if a newer receive waits. Otherwise the callback
//                                 has run, so a newer receive buries the job if a value was dropped
//   a promise that hides it       buries the job if a newer receive waits

import { StepKind } from '../../generated/holdfast/v1/job';
import { Bury } from '../../model/verdicts';
import { PASSED_ON } from './fold';
import { textRow } from './history';
import { type Inbox, Receive } from './inbox';
import type { Run } from './run';
import { Timer } from './timers';
import type { Wait } from './wait';

/** The receives that were awaited together with a wait. */
type Rivals = Map<Wait, Set<Receive>>;

function join(rivals: Rivals, waits: readonly Wait[]): void {
  if (waits.length < 2) return;
  const receives = new Set(waits.filter((wait) => wait instanceof Receive));
  if (receives.size > 0) for (const wait of waits) rivals.set(wait, receives);
}

export class NativeRaces {
  /** The waits whose `then` was read in a row, and those that were awaited in this turn. */
  private group: Wait[] = [];
  private turn: Wait[] = [];
  /** The latest wait, until something reads a `then`. */
  private untouched: Wait | undefined;
  /** Read right after their creation, so perhaps by an `await` inside an argument of the group. */
  private readonly wrapped = new WeakSet<Wait>();
  private readonly passed = new Set<number>();
  private readonly byGroup: Rivals = new Map();
  private readonly byTurn: Rivals = new Map();
  /** Each loser, with the serial of the handler's first wait after the race. */
  private readonly losers = new Map<Receive, number>();
  /** By message name: a loser whose callback's value nobody has awaited. */
  private readonly dropped = new Map<string, Receive>();
  /** Its result began this turn. Undefined: the handler has reacted to it. */
  private current: Wait | undefined;
  private currentWaiters = 0;

  constructor(
    private readonly run: Run,
    private readonly inbox: Inbox,
  ) {}

  get hasReceives(): boolean {
    return this.byGroup.size + this.byTurn.size > 0 && this.inbox.hasReceives;
  }

  touched(wait: Wait): void {
    if (this.inbox.receiveCount === 0) return;
    if (wait === this.untouched) this.wrapped.add(wait);
    this.untouched = undefined;
    this.group.push(wait);
    if (!(wait instanceof Receive)) return;
    // The handler has kept the loser, and wants its result again.
    this.losers.delete(wait);
    if (this.dropped.get(wait.message) === wait) this.dropped.delete(wait.message);
  }

  awaited(wait: Wait): void {
    this.endGroup();
    this.turn.push(wait);
    if (this.current instanceof Receive && this.losers.has(this.current)) this.acted();
  }

  acted(): void {
    this.current = undefined;
  }

  /** The handler has created `wait`. `isDirect`: it comes from a plain `await` of a handle. */
  wentOn(wait: Wait, isDirect: boolean): void {
    const { current } = this;
    this.endGroup();
    this.acted();
    this.untouched = wait;
    if (current !== undefined && !isDirect && current.openChains === 0) this.won(current, wait);
    if (!(wait instanceof Receive)) return;
    const loser = this.dropped.get(wait.message);
    if (this.dropped.delete(wait.message) && this.isNew(loser as Receive)) this.bury(wait);
    const [first] = this.inbox.lineOf(wait.message).receives;
    if (first?.waiters === undefined || (this.losers.has(first) && first.lostRaces > 0)) return;
    const detail = `Two receives await the message '${wait.message}'.`;
    this.run.job.logWarning('receive_still_waiting', detail);
  }

  /** Call it before each result. False: the wait has stepped aside for a newer receive. */
  releases(wait: Wait): boolean {
    const isChained = wait instanceof Receive && wait.lostRaces > 0 && !this.isBare(wait);
    if (isChained && this.isReplaced(wait) && this.passOn(wait)) return false;
    this.current = wait;
    this.currentWaiters = wait.waiters?.length ?? 0;
    return true;
  }

  turnEnded(): void {
    const { current } = this;
    this.acted();
    this.endGroup();
    if (this.turn.length > 0) join(this.byTurn, this.turn.splice(0));
    if (current instanceof Receive && this.losers.has(current)) this.swallowed(current);
  }

  dispose(): void {
    for (const map of [this.byGroup, this.byTurn, this.losers, this.dropped]) map.clear();
    [this.group, this.turn] = [[], []];
    this.current = this.untouched = undefined;
  }

  private endGroup(): void {
    if (this.group.length > 0) join(this.byGroup, this.group.splice(0));
  }

  private won(winner: Wait, next: Wait): void {
    // A branch that goes on from its own first wait has not won. Branches rarely await a timer.
    const isTimer = winner instanceof Timer && !winner.isSleep;
    const isMember = isTimer || winner.chainedAt !== undefined || !this.wrapped.has(winner);
    const group = isMember ? this.byGroup.get(winner) : undefined;
    for (const receive of new Set([...(group ?? []), ...(this.byTurn.get(winner) ?? [])])) {
      if (receive.waiters === undefined) continue;
      if (group?.has(receive)) receive.lostRaces += 1;
      if (!this.losers.has(receive)) this.losers.set(receive, next.serial);
    }
    group?.clear();
    this.byTurn.get(winner)?.clear();
  }

  private swallowed(loser: Receive): void {
    if (loser.row === undefined || this.run.isOver) return;
    if (this.isBare(loser) && loser.lostRaces >= this.currentWaiters) {
      this.passOn(loser);
    } else if (loser.chainedAt !== undefined && !loser.isCaught && !loser.hasChainedValue) {
      // Its callback has consumed the message.
    } else if (this.isReplaced(loser)) {
      if (this.isNew(loser)) this.bury(loser);
    } else if (loser.lostRaces > 0 && !this.isBare(loser)) {
      this.dropped.set(loser.message, loser);
    }
  }

  /** No code of the handler runs between this receive and its race. */
  private isBare(receive: Receive): boolean {
    return receive.chainedAt === undefined && !this.wrapped.has(receive);
  }

  /** Whether the handler waits in a receive of the same name that it began after the race. */
  private isReplaced(loser: Receive): boolean {
    const lostAt = this.losers.get(loser) ?? Infinity;
    const { receives } = this.inbox.lineOf(loser.message);
    return [...receives].some(({ serial, waiters }) => serial >= lostAt && waiters !== undefined);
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
    const { row } = loser;
    if (row === undefined) return false;
    if (!history.fold.passedOn.has(row) && !this.passed.has(row)) {
      if (!this.isNew(loser)) return false;
      history.pending.push(textRow(StepKind.NOTE, PASSED_ON, String(row)));
      this.passed.add(row);
    }
    // A long loop leaves many losers, and the message would visit each of them.
    const others = [...this.inbox.lineOf(loser.message).receives].filter(
      (one) => this.losers.has(one) && this.isBare(one) && one.lostRaces === one.waiters?.length,
    );
    for (const one of [loser, ...others]) {
      this.losers.delete(one);
      one.giveUp();
    }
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
