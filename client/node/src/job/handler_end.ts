// Warns when the way that a handler ends does not do what it looks like.

import { isError } from '../model/error_text';
import { resultBeside } from '../model/follow_ups';
import type { Job } from './job';
import { checkResult } from '../model/results';
import { type Verdict, verdictIn } from '../model/verdicts';
import { hasDroppedVerdict } from '../model/verdict_watch';

/** V8 shows the first frame after a branch's first await, and the second one before it. */
const BRANCH = /^ +at (async Promise\.all|Array\.map) /m;
/** The frames from here on are not the handler's. */
const WORKER = /^ +at (async awaitWork|callHandler) /m;

/**
 * For the rejection of the handler's own promise.
 * @internal
 */
export function checkSkip(job: Job, error: unknown): void {
  if (verdictIn(error)?.kind !== 'done' || !isError(error)) return;
  const [own = ''] = String(error.stack).split(WORKER);
  if (BRANCH.test(own)) job.logWarning('skip_in_branch', `Job ${job.id} has thrown Skip.`);
}

/**
 * Returns the verdict, which is the handler's last word on the job.
 * @internal
 */
export function checkEnd(job: Job, verdict: Verdict): Verdict {
  // Only the handler's own Snooze has a delay.
  const isSnooze = verdict.kind === 'return' && verdict.delayMs !== undefined;
  if (isSnooze && job.cancellation.by === 'timeout') {
    job.logWarning('snooze_after_timeout', `Job ${job.id} has timed out.`);
  }
  if (verdict.kind !== 'done') return verdict;
  job.hasSucceeded = true;
  // A workflow may handle the verdicts of its steps, and the library creates some for it.
  if (job.durable === undefined && hasDroppedVerdict(job)) {
    job.logWarning('error_swallowed', `Job ${job.id} created a verdict that the worker never got.`);
  }
  if (job.durable === undefined && job.hasWorkLeft?.()) {
    const what = 'started timers, a connection, a process or file access, and did not await it';
    job.logWarning('work_left_running', `Job ${job.id} ${what}.`);
  }
  // Handlers return values by accident, which matters only if somebody can read them.
  if (verdict.result !== undefined && job.keepsResult) {
    checkResult(resultBeside(job.followUps, verdict.result), job.queue, job.encoder.giveWarning);
  }
  return verdict;
}
