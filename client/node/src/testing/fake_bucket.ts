// A rate limit of the fake.

import { fromDuration } from '../model/duration';
import type { RateLimit } from '../generated/holdfast/v1/queue';

/** The tokens, as they were after the last hand-out. */
export class FakeBucket {
  private tokens = Infinity;
  private at = 0;

  /** How long it takes until the limit allows `jobs` hand-outs. 0: it allows them now. */
  waitMs(rate: RateLimit | undefined, now: number, jobs = 1): number {
    return rate?.jobs ? Math.max(0, jobs - this.level(rate, now)) * msPerJob(rate) : 0;
  }

  take(rate: RateLimit | undefined, now: number): void {
    this.tokens = rate?.jobs ? this.level(rate, now) - 1 : Infinity;
    this.at = now;
  }

  private level(rate: RateLimit, now: number): number {
    const gained = ((now - this.at) * (rate.jobs ?? 0)) / (fromDuration(rate.period) || 1_000);
    return Math.min(rate.burst || 1, this.tokens + gained);
  }
}

function msPerJob({ jobs = 1, period }: RateLimit): number {
  return (fromDuration(period) || 1_000) / jobs;
}
