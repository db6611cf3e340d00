// Spreads a burst of work over turns of the event loop, so that other work gets in between.

import { setImmediate } from '../model/real_time';

export class Turns {
  private readonly waiting: (() => void)[][] = [];
  private taken = 0;

  constructor(private readonly perTurn: number) {}

  /** Undefined: there is room in this turn. Callers get their turns in order. */
  take(): Promise<void> | undefined {
    if (this.taken === 0) setImmediate(() => this.next());
    if (this.taken < this.perTurn) return void (this.taken += 1);
    return new Promise((resolve) => {
      const last = this.waiting.at(-1);
      if (last !== undefined && last.length < this.perTurn) last.push(resolve);
      else this.waiting.push([resolve]);
    });
  }

  private next(): void {
    const due = this.waiting.shift() ?? [];
    this.taken = due.length;
    if (this.taken > 0) setImmediate(() => this.next());
    for (const resolve of due) resolve();
  }
}
