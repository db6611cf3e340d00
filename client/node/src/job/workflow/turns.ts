// Passes results to a handler in the order of its history, one in each turn. A turn lasts until
// the microtask queue is empty, so every branch has then run as far as it can. A run with receives
// takes its turns alone, so the code that runs in such a turn belongs to its holder.

import type { Loser } from './race_watch';
import { type Position, type Wait, compare } from './wait';
import { nextTick } from '../../model/real_time';

const RESOLVED = Promise.resolve();

interface Ready {
  wait: Wait;
  position: Position;
}

function inOrder(a: Ready, b: Ready): number {
  return compare(a.position, b.position) || a.wait.serial - b.wait.serial;
}

export interface TurnListener {
  release(wait: Wait): void;
  /** No awaited result is left. */
  onIdle(): void;
  /** The handler has run as far as it can. */
  onTurnEnd(): void;
  /** The loser of a native race has resolved in this turn, with a value that nobody awaits. */
  onDroppedValue(loser: Loser): void;
  /** The handler has begun a native race. The numbers rise. */
  onRace(race: number): void;
}

export class Turns {
  static holder: TurnListener | undefined;
  /** Those that take their turns alone alternate with all the others, which share one. */
  private static readonly alone: Turns[] = [];
  private static readonly together: Turns[] = [];
  private static wasAlone = false;
  private static isScheduled = false;

  goesAlone = false;
  /** The awaited ones without a result. */
  readonly blocked = new Set<Wait>();
  private readonly ready: Ready[] = [];
  private isSorted = true;
  private isStale = false;
  private isInLine = false;

  constructor(private readonly listener: TurnListener) {}

  /** Whether a handler is in its turn, or waits for one. */
  static get areRunning(): boolean {
    return Turns.isScheduled;
  }

  /** A tick that a microtask requests runs after all other microtasks. */
  private static scheduleNext(): void {
    if (Turns.isScheduled || Turns.alone.length + Turns.together.length === 0) return;
    Turns.isScheduled = true;
    void RESOLVED.then(() => nextTick(() => Turns.takeNext()));
  }

  private static takeNext(): void {
    Turns.holder = undefined;
    Turns.isScheduled = false;
    Turns.wasAlone = Turns.alone.length > 0 && !(Turns.wasAlone && Turns.together.length > 0);
    const batch = (Turns.wasAlone ? Turns.alone.splice(0, 1) : Turns.together.splice(0)).reverse();
    try {
      while (batch.length > 0) batch.pop()?.takeTurn();
    } finally {
      Turns.together.push(...batch); // after an exception
      Turns.scheduleNext();
    }
  }

  /** REQUIRES: it is not here already. */
  add(wait: Wait): void {
    this.place(wait);
    this.schedule();
  }

  /** Any wait may have another position now. */
  changed(): void {
    this.isStale = true;
    this.schedule();
  }

  /** Ensures that another turn follows. */
  schedule(): void {
    if (this.isInLine) return;
    this.isInLine = true;
    (this.goesAlone ? Turns.alone : Turns.together).push(this);
    Turns.scheduleNext();
  }

  private takeTurn(): void {
    this.isInLine = false;
    if (this.goesAlone && !Turns.wasAlone) return this.schedule();
    this.listener.onTurnEnd();
    if (this.isStale) {
      const waits = [...this.ready.splice(0).map(({ wait }) => wait), ...this.blocked];
      this.blocked.clear();
      for (const wait of waits) if (wait.waiters !== undefined) this.place(wait);
      this.isStale = false;
    }
    if (!this.isSorted) this.ready.sort(inOrder);
    this.isSorted = true;
    const next = this.ready.shift();
    if (next === undefined) return this.listener.onIdle();
    if (this.goesAlone) Turns.holder = this.listener;
    this.listener.release(next.wait);
    this.schedule();
  }

  private place(wait: Wait): void {
    const position = wait.position();
    if (position === undefined) return void this.blocked.add(wait);
    const [last, next] = [this.ready.at(-1), { wait, position }];
    if (last !== undefined && inOrder(last, next) > 0) this.isSorted = false;
    this.ready.push(next);
  }
}
