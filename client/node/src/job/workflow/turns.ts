// Passes results to a handler in the order of its history, one in each turn. A turn lasts until
// the microtask queue is empty, so every branch has then run as far as it can.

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

export class Turns {
  /** The awaited ones without a result. */
  readonly blocked = new Set<Wait>();
  private readonly ready: Ready[] = [];
  private isSorted = true;
  private isStale = false;
  private isScheduled = false;

  /** `onIdle`: no awaited result is left. `onTurnEnd`: the handler has run as far as it can. */
  constructor(
    private readonly release: (wait: Wait) => void,
    private readonly onIdle: () => void,
    private readonly onTurnEnd: () => void,
  ) {}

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
    if (this.isScheduled) return;
    this.isScheduled = true;
    void RESOLVED.then(this.afterMicrotasks);
  }

  /** A tick that a microtask requests runs after all other microtasks. */
  private readonly afterMicrotasks = (): void => nextTick(this.takeTurn);

  private readonly takeTurn = (): void => {
    this.onTurnEnd();
    this.isScheduled = false;
    if (this.isStale) {
      const waits = [...this.ready.splice(0).map(({ wait }) => wait), ...this.blocked];
      this.blocked.clear();
      for (const wait of waits) if (wait.waiters !== undefined) this.place(wait);
      this.isStale = false;
    }
    if (!this.isSorted) this.ready.sort(inOrder);
    this.isSorted = true;
    const next = this.ready.shift();
    if (next === undefined) return this.onIdle();
    this.release(next.wait);
    this.schedule();
  };

  private place(wait: Wait): void {
    const position = wait.position();
    if (position === undefined) return void this.blocked.add(wait);
    const [last, next] = [this.ready.at(-1), { wait, position }];
    if (last !== undefined && inOrder(last, next) > 0) this.isSorted = false;
    this.ready.push(next);
  }
}
