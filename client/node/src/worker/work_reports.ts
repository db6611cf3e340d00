// What a worker tells its program about the ends of jobs, and about its own end.

import { describeError } from '../model/error_text';
import { HoldfastError, LeaseLost } from '../model/errors';
import type { Report } from '../job/events';
import { CancelReason } from '../generated/holdfast/v1/work';
import type { HeldJob } from './held_job';
import { type Verdict, postponed } from '../model/verdicts';

export const COUNTS = {
  done: 'done',
  fail: 'failed',
  return: 'returned',
  bury: 'buried',
  suspend: 'suspended',
} as const;

export const NO_COUNTS = { done: 0, failed: 0, returned: 0, buried: 0, lost: 0, suspended: 0 };

/** What follows the end of a lease. A failed renewal or settlement does not tell the reason. */
const AFTER_LOSS: Readonly<Record<CancelReason, string>> = {
  [CancelReason.UNSPECIFIED]: '; unless the job was deleted, another worker may run it',
  [CancelReason.EXPIRED]: '; another worker may run it',
  [CancelReason.DELETED]: '',
  [CancelReason.PURGED]: '',
  [CancelReason.HOLDER_CLOSED]: '; another worker may run it',
};

/** Before the verdict is sent. */
export function reportFailure(report: Report, { job }: HeldJob, verdict: Verdict): void {
  if (verdict.kind !== 'fail' && verdict.kind !== 'bury') return;
  const message = `${job.describe()} failed${verdict.kind === 'bury' ? ' and was buried' : ''}`;
  report({ kind: COUNTS[verdict.kind], message, job, error: verdict.error });
}

export function reportSettled(
  report: Report,
  held: HeldJob,
  verdict: Verdict,
  outcome: 'done' | 'lost',
): void {
  if (held.cancelRequested) {
    report({ kind: 'cancelled', message: `${held.job.describe()} is cancelled`, job: held.job });
  } else if (outcome === 'lost') {
    reportLost(report, held, 'its lease had ended before the verdict arrived');
  } else if (verdict.kind === 'return' && verdict.postponedBy !== undefined) {
    const error = postponed(verdict.postponedBy);
    const message = `${held.job.describe()} is returned: ${error.message}`;
    report({ kind: 'returned', message, job: held.job, error });
  } else if (verdict.kind !== 'fail' && verdict.kind !== 'bury') {
    const kind = COUNTS[verdict.kind];
    report({ kind, message: `${held.job.describe()} is ${kind}`, job: held.job });
  }
}

export function reportLost(report: Report, held: HeldJob, why: string): void {
  if (held.lossReported) return;
  held.lossReported = true;
  const message = `${held.job.describe()}: ${why}${AFTER_LOSS[held.cancelReason]}`;
  report({ kind: 'lease_lost', message, job: held.job });
}

/** The reason of the signal for a job that is no longer this worker's to do. */
export function leaseLost({ job }: HeldJob, why: string): LeaseLost {
  const facts = { reason: 'LEASE_INVALID', code: 'FAILED_PRECONDITION' };
  return new LeaseLost(`${job.describe()}: ${why}`, facts);
}

export function failed(what: string, reason: string, cause?: unknown): HoldfastError {
  const message = cause === undefined ? what : `${what}: ${describeError(cause).message}`;
  return new HoldfastError(message, { reason, code: 'INTERNAL', cause });
}
