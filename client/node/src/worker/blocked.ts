// The jobs whose Completes wait at a limit, by queue, and the events about those waits.
//
// A queue gets at most one warning a minute, even if its waits keep ending and beginning. Only a
// wait that had a warning gets an event at its end.

import type { HoldfastError } from '../model/errors';
import type { Report } from '../job/events';
import type { HeldJob } from './held_job';
import { performance } from '../model/real_time';

const LIMITS = ['OUTBOX_FULL', 'DISK_FULL', 'IDENTITY_LIMIT'];
const WARN_MS = 60_000;

interface Wait {
  readonly jobs: Set<HeldJob>;
  limit: string;
  warned: boolean;
}

export class Blocked {
  /** How many jobs wait. The worker limits that. */
  size = 0;
  private readonly waits = new Map<string, Wait>();
  private readonly quietUntil = new Map<string, number>();

  constructor(private readonly report: Report) {}

  /** The reason of each queue's latest rejection. */
  get limits(): Record<string, string> {
    return Object.fromEntries(Array.from(this.waits, ([queue, { limit }]) => [queue, limit]));
  }

  has(held: HeldJob): boolean {
    return this.waits.get(held.job.queue)?.jobs.has(held) ?? false;
  }

  /** The queues with at least `jobs` waiting jobs, if those in `further` count too. */
  queuesWith(jobs: number, further: ReadonlyMap<string, number>): string[] {
    return [...this.waits]
      .filter(([queue, wait]) => wait.jobs.size + (further.get(queue) ?? 0) >= jobs)
      .map(([queue]) => queue)
      .sort();
  }

  /** The server has rejected the job's Complete, and it will be sent again. */
  note(held: HeldJob, error: HoldfastError): void {
    if (!LIMITS.includes(error.reason)) return;
    const { queue } = held.job;
    const wait = this.waits.get(queue) ?? { jobs: new Set(), limit: '', warned: false };
    if (!wait.jobs.has(held)) this.size += 1;
    this.waits.set(queue, wait);
    wait.jobs.add(held);
    wait.limit = error.reason;
    if (performance.now() < (this.quietUntil.get(queue) ?? 0)) return;
    this.quietUntil.set(queue, performance.now() + WARN_MS);
    wait.warned = true;
    const why = `${error.message} (${error.reason})`;
    const message = `jobs of ${queue} cannot finish until their follow-ups have room: ${why}`;
    this.report({ kind: 'queue_blocked', message, queue, error });
  }

  forget(held: HeldJob): void {
    const { queue } = held.job;
    const wait = this.waits.get(queue);
    if (!wait?.jobs.delete(held)) return;
    this.size -= 1;
    if (wait.jobs.size > 0) return;
    this.waits.delete(queue);
    const message = `no job of ${queue} waits for room now`;
    if (wait.warned) this.report({ kind: 'queue_unblocked', message, queue });
  }
}
