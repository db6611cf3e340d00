// Watches what a handler does before its first await, and directly after it has awaited a handle.
// To follow it further would take async hooks, which slow down every promise of the process.

import type { Job } from './job';
import type { JobSpec } from '../generated/holdfast/v1/job';
import type { Warn } from '../model/warning_log';
import { nextTick } from '../model/real_time';

/** Listing the resources takes time, so only a queue's first jobs pay for it. */
const SAMPLES = 10;
/** Not pipes or plain file writes, which loggers leave behind. */
const WORK = /^(FSReqPromise|ProcessWrap|TCPSocketWrap|GetAddrInfoReqWrap)$/;

type AnyHandler = (jobs: Job | Job[], context: unknown) => unknown;

/** The job whose handler is on the stack, and the queues that share its slots. */
let starting: Job | undefined;
let sharing: readonly string[] = [];
/** The job whose handler has just got the result of a handle. */
let resumed: Job | undefined;

const RESOLVED = Promise.resolve();

function countWork(): { timers: number; others: number } {
  const runtime = process as { getActiveResourcesInfo?: () => string[] };
  const types = runtime.getActiveResourcesInfo?.() ?? [];
  return {
    timers: types.filter((type) => type === 'Timeout').length,
    others: types.filter((type) => WORK.test(type)).length,
  };
}

/** Work cannot have ended if the handler ends without a turn of the event loop. */
function sample(job: Job, start: () => unknown): unknown {
  const before = countWork();
  const hasMore = (): boolean => {
    const { timers, others } = countWork();
    // Metrics and logs start one timer, to flush their buffer later.
    return others > before.others || timers > before.timers + 1;
  };
  const returned = start();
  if (hasMore()) {
    job.hasWorkLeft = hasMore;
    queueMicrotask(() => nextTick(() => (job.hasWorkLeft = undefined)));
  }
  return returned;
}

/**
 * Takes a handler of one job or of many, and the queues that share its slots.
 * @internal
 */
export function watchStart<H>(handler: H, queues: readonly string[]): H {
  const samples = new Map<string, number>();
  const watched = (...given: Parameters<AnyHandler>): unknown => {
    const job = Array.isArray(given[0]) ? (given[0][0] as Job) : given[0];
    const taken = samples.get(job.queue) ?? 0;
    starting = job;
    sharing = queues;
    try {
      if (taken === SAMPLES) return (handler as AnyHandler)(...given);
      samples.set(job.queue, taken + 1);
      return sample(job, () => (handler as AnyHandler)(...given));
    } finally {
      starting = undefined;
    }
  };
  return watched as H;
}

/**
 * For a wait for a job of `queue`. `log` tells its client from those of other clusters.
 * @internal
 */
export function checkWait(queue: string, log: Warn): void {
  if (starting?.encoder.giveWarning !== log || !sharing.includes(queue)) return;
  log('wait_for_own_worker', queue, `The handler of ${starting.describe()} uses enqueueAndWait.`);
}

/**
 * Call it with the job before resolving its handle, and without one afterwards. An `await` of the
 * handle continues in the second microtask, so only that code runs between the two marks.
 * @internal
 */
export function markResumed(job?: Job): void {
  void RESOLVED.then().then(() => (resumed = job));
}

/**
 * Notes a job that a replay of the running handler may add again: any job that lacks a dedup key
 * or its own dedup window.
 * @internal
 */
export function noteEnqueue(queue: string, spec: JobSpec): void {
  if (spec.dedupKey && spec.dedupWindow) return; // Any other key may end before the replay.
  const job = starting ?? resumed;
  if (job !== undefined && !job.durable?.control.steps.isInside) job.enqueuedTo = queue;
}

/**
 * The same for a message without an id.
 * @internal
 */
export function noteSend(name: string): void {
  const job = starting ?? resumed;
  if (job !== undefined && !job.durable?.control.steps.isInside) job.sentMessage = name;
}
