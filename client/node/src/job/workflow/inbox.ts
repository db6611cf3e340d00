// Matches messages to receives. The receives of a name form a line, and take its messages in order.
// One that times out, is cancelled or loses a `first` leaves the line without a message.

import * as rules from '../../model/rules';
import { type Step, StepKind } from '../../generated/holdfast/v1/job';
import type { Unread } from '../../model/verdicts';
import type { Loser } from './race_watch';
import { ReceiveTimeout } from './receive_timeout';
import type { Run } from './run';
import type { Timer } from './timers';
import { AT_ONCE, type Position, Wait, atRow, cancelledError, compare } from './wait';

interface Line {
  /** The rows of the messages that no receive has taken. */
  unread: Set<number>;
  readonly receives: Set<Receive>;
}

interface Match {
  position: Position;
  by: 'message' | 'timeout' | 'cancel';
}

export class Receive extends Wait {
  /** A promise that was chained to it, and has lost a native race. */
  lostChain: Loser | undefined;
  /** How many native races its own handle has lost. Each of them is one of its waiters. */
  private lostRaces = 0;
  private end: Match | undefined;

  constructor(
    name: string,
    readonly message: string,
    readonly timeout: Timer | undefined,
    private readonly inbox: Inbox,
  ) {
    super(name);
    inbox.asked.add(message);
    inbox.receiveCount += 1;
    this.join();
  }

  /** The row of the message that it has taken, or would take now. */
  get row(): number | undefined {
    const match = this.end ?? this.match();
    return match?.by === 'message' ? match.position[0] : undefined;
  }

  /** Only races that are over await it. */
  get isAbandoned(): boolean {
    return this.lostRaces === this.waiters?.length;
  }

  position(): Position | undefined {
    return (this.end ?? this.match())?.position;
  }

  read(): unknown {
    const { by, position } = this.end as Match;
    if (by === 'cancel') throw cancelledError(this);
    if (by === 'timeout') throw new ReceiveTimeout(this.message);
    return this.inbox.run.resultOf(this.inbox.rowAt(position[0])) ?? null;
  }

  override finish(): void {
    if (this.end === undefined) this.leave(this.match() as Match);
  }

  override join(): void {
    if (this.end === undefined) this.line.receives.add(this);
  }

  override lose(): void {
    if (this.waiters === undefined) this.line.receives.delete(this);
  }

  override loseRace(chain: Loser | undefined): void {
    if (chain === undefined) this.lostRaces += 1;
    else this.lostChain = chain;
  }

  override cancel(): void {
    if (this.end === undefined) this.leave({ position: AT_ONCE, by: 'cancel' });
  }

  /** Leaves the line, and its message to the next receive. It may be awaited again. */
  giveUp(): void {
    const { line, end } = this;
    if (end !== undefined) line.unread = new Set([end.position[0], ...line.unread]);
    line.receives.delete(this);
    this.end = this.waiters = undefined;
    this.lostRaces = 0;
  }

  private get line(): Line {
    return this.inbox.lineOf(this.message);
  }

  private leave(end: Match): void {
    this.end = end;
    this.line.receives.delete(this);
    if (end.by === 'message') this.line.unread.delete(end.position[0]);
    if (end.by === 'timeout') this.timeout?.finish();
    else this.timeout?.drop();
  }

  /** What it gets if the line stays as it is. */
  private match(): Match | undefined {
    const unread = this.line.unread.values();
    let row = unread.next().value;
    for (const receive of this.line.receives) {
      const due = receive.timeout?.position();
      const message = row === undefined ? undefined : atRow(row);
      if (message && (!due || compare(message, due) < 0)) {
        if (receive === this) return { position: message, by: 'message' };
        row = unread.next().value;
      } else if (receive === this) {
        return due && { position: due, by: 'timeout' };
      }
    }
    return undefined;
  }
}

export class Inbox {
  /** The names of the messages that this run has asked for. */
  readonly asked = new Set<string>();
  receiveCount = 0;
  private readonly lines = new Map<string, Line>();
  /** Of all messages so far, oldest first. */
  private ids: Set<string> | undefined;
  private sorted = 0;

  constructor(readonly run: Run) {}

  /** Whether an earlier run has waited after `row` in a receive that this one has not begun. */
  isBehind(row = -1): boolean {
    const { notes, awaited } = this.run.history.fold;
    if (this.receiveCount < Number(notes.get(rules.RECEIVE_COUNT_NOTE) ?? 0)) return true;
    return [...awaited].some(([name, first]) => first > row && !this.asked.has(name));
  }

  get hasReceives(): boolean {
    return [...this.lines.values()].some(({ receives }) => receives.size > 0);
  }

  /** Undefined: the job has nothing to do with messages. */
  get unreadCount(): number | undefined {
    const isUsed = this.lines.size + this.run.history.fold.messages.length > 0;
    return isUsed ? this.unread().length : undefined;
  }

  /** For a restart or a finish. Undefined: the server need not look for messages. */
  report(): Unread | undefined {
    if (this.unreadCount === undefined && !this.run.history.state.hasKey) return undefined;
    const unreadRows = this.unread();
    return { unreadMessages: unreadRows.length, unreadRows };
  }

  lineOf(name: string): Line {
    this.sort();
    return this.entry(name);
  }

  rowAt(index: number): Step {
    return this.run.history.state.rows[index] as Step;
  }

  /** The ids that a restart remembers. The server carries the unread messages over. */
  receivedIds(): string[] {
    const received = new Set(this.knownIds);
    for (const index of this.unread()) received.delete(this.rowAt(index).messageId ?? '');
    return [...received].slice(-rules.RECEIVED_IDS_MAX);
  }

  private get knownIds(): Set<string> {
    return (this.ids ??= new Set(this.run.history.state.rows[0]?.receivedIds));
  }

  private unread(): number[] {
    this.sort();
    return [...this.lines.values()].flatMap(({ unread }) => [...unread]).sort((a, b) => a - b);
  }

  /** Puts new messages into their lines, and drops repeated ones. */
  private sort(): void {
    const { messages } = this.run.history.fold;
    for (const index of messages.slice(this.sorted)) {
      const { kind, name = '', messageId = '', receivedIds = [] } = this.rowAt(index);
      for (const id of receivedIds) this.knownIds.add(id);
      if (kind !== StepKind.MESSAGE || this.knownIds.has(messageId)) continue;
      if (messageId !== '') this.knownIds.add(messageId);
      this.entry(name).unread.add(index);
    }
    this.sorted = messages.length;
  }

  private entry(name: string): Line {
    const line = this.lines.get(name) ?? { unread: new Set(), receives: new Set() };
    this.lines.set(name, line);
    return line;
  }
}
