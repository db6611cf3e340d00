// The renewal thread's part of pending jobs: it renews them, and retries a release or a cancellation
// that has failed in the main thread.

import { performance } from '../../model/real_time';
import type { RenewalCalls } from './renewal_calls';
import type { PendingUpdate } from './renewal_messages';
import { codesOf, settlePendingRequest } from './renewal_wire';
import { log } from './stuck_report';

const ACTIONS = { renew: 1, release: 2, cancel: 3 };
const JOBS_PER_CALL = 1_000;
/** Without a response by then, the next node gets the same call. Repeats are harmless. */
const RETRY_MS = 2_000;
const GIVE_UP_MS = 600_000;
const NOT_FOUND = 5n;
/** The number of `error` in an EnqueueResult. */
const ERROR_FIELD = 3;

type Entry = PendingUpdate & { everyMs: number; due: number; until: number };

export class PendingRenewals {
  private readonly jobs = new Map<bigint, Entry>();
  /** The last node that has responded, or the one after the last that was tried. */
  private node = 0;
  private isFailing = false;

  constructor(private readonly calls: RenewalCalls) {}

  update(job: PendingUpdate): void {
    const [{ action, everyMs = 0 }, now] = [job, performance.now()];
    const until = action === 'renew' ? Infinity : now + GIVE_UP_MS;
    if (action === undefined) this.jobs.delete(job.jobId);
    else this.jobs.set(job.jobId, { ...job, everyMs, due: now + everyMs, until });
  }

  tick(): void {
    const now = performance.now();
    // If one is due, those that soon will be share its call.
    const soon = [...this.jobs.values()].filter(({ due, everyMs }) => due <= now + everyMs / 10);
    if (!soon.some(({ due }) => due <= now)) return;
    for (const job of soon) {
      job.due = now + RETRY_MS;
      if (now <= job.until) continue;
      this.jobs.delete(job.jobId);
      log(`gave up on the pending job ${job.jobId}, which runs when the cluster is back`);
    }
    const node = this.node++;
    for (const [name, action] of Object.entries(ACTIONS)) {
      const jobs = soon.filter((job) => job.action === name);
      while (jobs.length > 0) this.send(node, jobs.splice(0, JOBS_PER_CALL), action);
    }
  }

  private send(node: number, jobs: Entry[], action: number): void {
    const sent = performance.now();
    this.calls.call(node, 'SettlePending', settlePendingRequest(jobs, action), (response) => {
      if (response === undefined && !this.isFailing) {
        log('could not renew or settle pending jobs; each runs 60 s after its last renewal');
      }
      this.isFailing = response === undefined;
      if (response === undefined) return;
      this.node = node;
      const codes = codesOf(response, ERROR_FIELD);
      jobs.forEach((job, i) => {
        if (codes[i] === NOT_FOUND && job.action === 'cancel') {
          log(`job ${job.jobId} is no longer pending, so it may not have been cancelled`);
        }
        if (codes[i] === 0n && job.action === 'renew') job.due = sent + job.everyMs;
        else if (codes[i] === 0n || codes[i] === NOT_FOUND) this.jobs.delete(job.jobId);
      });
    });
  }
}
