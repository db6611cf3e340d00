// A suspension skips the handler's `finally` blocks. `job.defer` replaces them, and a watch warns
// when a later run seems to wait for something that was not released.

import { describeError } from '../../model/error_text';
import type { Job } from '../job';
import { setInterval } from '../../model/real_time';

const STALL_MS = 15_000;
const QUEUES_MAX = 1_000;

/** The queues in which this process has suspended a run that had deferred nothing. */
const suspecting = new Set<string>();

/** Undefined: there is no reason to watch. */
export function watchForStall(job: Job): NodeJS.Timeout | undefined {
  if (suspecting.size === 0 || !suspecting.has(job.queue)) return undefined;
  let seenTurns = 0;
  return setInterval(() => {
    const { turnCount = 0, steps } = job.durable?.control ?? {};
    if (turnCount === seenTurns && !steps?.isBusy) {
      const detail = `Job ${job.id} has waited outside a step for ${STALL_MS / 1_000} seconds.`;
      job.logWarning('suspension_skips_finally', detail);
    }
    seenTurns = turnCount;
  }, STALL_MS).unref();
}

export function noteSuspension({ queue, deferred }: Job): void {
  if (deferred === undefined && suspecting.size < QUEUES_MAX) suspecting.add(queue);
}

/** Runs the last one first. Never rejects, because the run's outcome is decided by now. */
export async function runDeferred(job: Job): Promise<void> {
  for (const cleanup of job.deferred?.splice(0).reverse() ?? []) {
    try {
      await cleanup();
    } catch (error) {
      const { stack, message } = describeError(error);
      job.log('a deferred function has failed: %s', stack || message);
    }
  }
}
