// Jobs that arrive after the event loop was blocked. They may have waited in the connection for as
// long as the block, unseen, while their leases ran out: each is renewed before it may start.
// The later jobs of its group stay behind it, and go back if it is lost.

import { fromDuration } from '../model/duration';
import type { Job } from '../generated/holdfast/v1/job';
import { ReleaseMode } from '../generated/holdfast/v1/settle';
import type { Nodes } from '../transport/nodes';
import { groupKey } from './runs';
import { performance } from '../model/real_time';

export const TICK_MS = 250;
/** How long after a block what is read may still be old. */
const AFTERMATH_MS = 1_000;
const CHECKS_MAX = 100;

/** What was left of a job's lease at the time `since`: undefined if it is lost. */
interface Reading {
  job: Job;
  remainingMs: number | undefined;
  since: number;
}

function hasGroupOf(jobs: Job[], job: Job): boolean {
  return Boolean(job.group) && jobs.some((other) => groupKey(other) === groupKey(job));
}

export class Arrivals {
  /** Jobs whose leases are being checked. */
  checking = 0;
  /** By group: what arrives while its check is open. A large run arrives in several messages. */
  private readonly behind = new Map<string, Reading[]>();
  private lastTick = performance.now();
  private block = { ms: 0, end: -Infinity };

  constructor(
    private readonly nodes: Nodes,
    private readonly accept: (job: Job, remainingMs: number) => void,
  ) {}

  /** Every TICK_MS. Returns how late the tick is. */
  tick(): number {
    const now = performance.now();
    const ms = Math.max(0, now - this.lastTick - TICK_MS);
    this.lastTick = now;
    if (ms > TICK_MS) this.block = { ms, end: now };
    return ms;
  }

  receive(jobs: readonly Job[]): void {
    const now = performance.now();
    const present = now - this.lastTick - TICK_MS;
    const before = now - this.block.end < AFTERMATH_MS ? this.block.ms : 0;
    const lagMs = Math.max(0, present, before);
    const old: Job[] = [];
    for (const job of jobs) {
      const remainingMs = fromDuration(job.leaseRemaining);
      const behind = this.behind.get(groupKey(job));
      if (behind !== undefined) {
        this.checking += 1;
        behind.push({ job, remainingMs, since: now - lagMs });
      } else if (lagMs > remainingMs / 4 || hasGroupOf(old, job)) old.push(job);
      else this.accept(job, remainingMs - lagMs);
    }
    if (old.length > 0) void this.check(old);
  }

  /** Renews leases until an answer is fresh. A lost one belongs to another worker by now. */
  private async check(jobs: Job[]): Promise<void> {
    this.checking += jobs.length;
    let open = jobs;
    const lost: Job[] = [];
    for (let tries = 0; open.length > 0 && tries < CHECKS_MAX; ++tries) {
      const later: Reading[] = [];
      const keys = open.map(groupKey).filter(Boolean);
      for (const key of keys) this.behind.set(key, later);
      const renewed = await this.renew(open);
      for (const key of keys) this.behind.delete(key);
      const now = performance.now();
      open = [];
      for (const { job, remainingMs, since } of [...renewed, ...later]) {
        // The answer may have waited, too, while the handler of another job blocked the event loop.
        const lagMs = now - since;
        if (remainingMs === undefined) {
          this.checking -= 1;
          lost.push(job);
        } else if (hasGroupOf(lost, job)) {
          this.checking -= 1;
          const release = { leases: [job.lease ?? {}], mode: ReleaseMode.RETURN };
          // If this fails, the lease ends by itself.
          this.nodes.call('release', release).catch(() => undefined);
        } else if (lagMs > remainingMs / 4 || hasGroupOf(open, job)) {
          open.push(job);
        } else {
          this.checking -= 1;
          this.accept(job, remainingMs - lagMs);
        }
      }
    }
    this.checking -= open.length;
  }

  private async renew(jobs: Job[]): Promise<Reading[]> {
    const since = performance.now();
    const request = { leases: jobs.map((job) => job.lease ?? {}) };
    const { results = [] } = await this.nodes.call('touch', request).catch(() => ({ results: [] }));
    return jobs.map((job, i) => {
      const result = results[i];
      const isLost = result === undefined || result.error !== undefined;
      job.cancelRequested = result?.cancelRequested;
      return { job, remainingMs: isLost ? undefined : fromDuration(result.leaseRemaining), since };
    });
  }
}
