// Learns how long a client should wait for one node before it tries the next. With a fixed limit,
// it would never get a response from a cluster whose nodes are all slower than that.

import { performance } from '../model/real_time';

const LIMIT_MS_MAX = 60_000;
const AFTER_RESPONSE = 2;
/** Below 2, so that a call with the default timeout still gets past two silent nodes. */
const AFTER_TIMEOUT = 1.5;

export class Patience {
  private learnedMs = 0;
  private learnedAt = 0;
  /** The most that an attempt has needed since then. */
  private neededMs = 0;

  /** `usualMs`: the limit in a fast cluster. */
  limitMs(usualMs: number): number {
    return Math.max(usualMs, this.learnedMs);
  }

  answered(afterMs: number): void {
    this.need(AFTER_RESPONSE * afterMs);
  }

  timedOut(afterMs: number): void {
    this.need(AFTER_TIMEOUT * afterMs);
  }

  /** A limit lasts for its own length, because fast reads come between slow writes. */
  private need(ms: number): void {
    const now = performance.now();
    this.neededMs = Math.min(Math.max(this.neededMs, ms), LIMIT_MS_MAX);
    if (this.neededMs < this.learnedMs && now < this.learnedAt + this.learnedMs) return;
    this.learnedMs = this.neededMs;
    this.learnedAt = now;
    this.neededMs = 0;
  }
}
