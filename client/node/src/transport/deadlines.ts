// Deadlines for answers. After a handler has blocked the event loop, timers run before anything that
// has arrived meanwhile is read: a deadline that has passed in such a block lasts a little longer.

import { clearTimeout, performance, setTimeout } from '../model/real_time';
import { serveFakeTimers } from './fake_timers';

const LATE_MS = 250;
const GRACE_MS = 1_000;
/** The timer outlasts the last answer by at most this. */
const CHECK_MS_MAX = 5_000;

/**
 * The deadlines of things that wait for an answer. They share one timer, which an answer leaves
 * running: to set and clear a timer for each would take a tenth of an enqueue's CPU time. The timer
 * keeps the process alive only while something waits.
 * @internal
 */
export class Deadlines<T extends object> {
  /** On the clock of `performance.now()`. */
  private readonly waiting = new Map<T, number>();
  private readonly extended = new WeakSet<T>();
  private timer: NodeJS.Timeout | undefined;
  private checkAt = Infinity;

  /** `giveUp`: called once for each item that is still there at its deadline. */
  constructor(private readonly giveUp: (item: T) => void) {}

  get size(): number {
    return this.waiting.size;
  }

  add(item: T, deadline: number): void {
    this.waiting.set(item, deadline);
    if (deadline < this.checkAt) this.checkBy(deadline);
    else if (this.waiting.size === 1) this.timer?.ref();
  }

  /** False: it was deleted or given up before. */
  delete(item: T): boolean {
    const found = this.waiting.delete(item);
    if (this.waiting.size === 0) this.timer?.unref();
    return found;
  }

  /** Clears the timer, unless something waits. */
  tidy(): void {
    if (this.waiting.size === 0) this.stopTimer();
  }

  private stopTimer(): void {
    clearTimeout(this.timer);
    this.timer = undefined;
    this.checkAt = Infinity;
  }

  private checkBy(deadline: number): void {
    this.stopTimer();
    const now = performance.now();
    this.checkAt = Math.min(deadline, now + CHECK_MS_MAX);
    this.timer = setTimeout(() => this.check(), Math.max(1, Math.ceil(this.checkAt - now)));
  }

  private check(): void {
    // A test may have turned them on during a call.
    serveFakeTimers();
    const now = performance.now();
    const wasBlocked = now - this.checkAt >= LATE_MS;
    this.stopTimer();
    const overdue: T[] = [];
    let next = Infinity;
    for (const [item, deadline] of this.waiting) {
      if (deadline > now) {
        next = Math.min(next, deadline);
      } else if (wasBlocked && !this.extended.has(item)) {
        this.extended.add(item);
        this.waiting.set(item, now + GRACE_MS);
        next = Math.min(next, now + GRACE_MS);
      } else {
        overdue.push(item);
      }
    }
    if (overdue.length < this.waiting.size) this.checkBy(next);
    for (const item of overdue) if (this.delete(item)) this.giveUp(item);
  }
}
