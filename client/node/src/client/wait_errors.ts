// Why a wait for a job has no result.

import { describe } from '../model/duration';
import { HoldfastError } from '../model/errors';
import type { FailureRecord } from '../job/failures';
import type { JobInfo, JobOutcome } from '../job/job_info';
import { shareAcrossCopies } from '../model/copies';

const ENDINGS: Readonly<Partial<Record<JobOutcome | 'buried', string>>> = {
  buried: 'is buried',
  dead_letter: 'became a dead letter',
  failed: 'has failed',
  cancelled: 'was cancelled',
  expired: 'has expired',
  moved: 'was moved',
  purged: 'was purged',
};

function explain(job: JobInfo, outcome: JobFailed['outcome']): string {
  const target = job.targetQueue === undefined ? '' : ` (now in ${job.targetQueue})`;
  const ttl = job.buriedReason === 'expired' ? ', because its ttl has ended' : '';
  const { type, message } = job.failureRecords.at(-1) ?? {};
  const failed = outcome === 'buried' || outcome === 'dead_letter' || outcome === 'failed';
  const what = `job ${job.id} of ${job.queue} ${ENDINGS[outcome] ?? outcome}${target}${ttl}`;
  return [what, ...(failed ? [type, message] : [])].filter(Boolean).join(': ');
}

/** The job was not done: it is buried, or has left its queue in another way. */
export class JobFailed extends HoldfastError {
  override name = 'JobFailed';
  /** `buried`, `dead_letter`, `cancelled`, `expired`, `moved`, `purged`, or `failed` for a child. */
  readonly outcome: JobOutcome | 'buried';
  /** Its last failure, without the stack. Undefined: none is known. */
  readonly failure: FailureRecord | undefined;

  /** `job`: as it ended, without its body and attributes. */
  constructor(readonly job: JobInfo) {
    const outcome = job.outcome ?? 'buried';
    super(explain(job, outcome), { reason: `JOB_${outcome.toUpperCase()}`, code: 'ABORTED' });
    this.jobId = job.id;
    this.outcome = outcome;
    this.failure = job.failureRecords.at(-1);
  }
}

/** The job has finished, but its result could not be kept or read, or it has no record. */
export class ResultLost extends HoldfastError {
  override name = 'ResultLost';
  /** `done`, or `unknown` if nothing says how it ended. */
  readonly outcome: JobOutcome;

  constructor({ id, outcome = 'unknown', resultLost }: JobInfo) {
    const what = `job ${id} ${outcome === 'done' ? 'is done' : 'has finished'}`;
    const why = resultLost ?? 'it has no record; set keepFinished on the job or its queue';
    const reason = resultLost === undefined ? 'NO_RECORD' : 'RESULT_LOST';
    super(`${what}, but ${why}`, { reason, code: 'DATA_LOSS', outcomeKnown: false });
    this.jobId = id;
    this.outcome = outcome;
  }
}

/** The time for a wait is over. The job or task goes on: pass `jobId` to `waitForJob`. */
export class WaitTimeout extends HoldfastError {
  override name = 'WaitTimeout';

  constructor(jobId: number, timeoutMs: number);
  /** @internal */
  // eslint-disable-next-line @typescript-eslint/unified-signatures -- only the first is public
  constructor(taskId: string, timeoutMs: number);
  constructor(id: number | string, timeoutMs: number) {
    const what = typeof id === 'string' ? 'task' : 'job';
    const message = `the wait for ${what} ${id} timed out after ${describe(timeoutMs)}; the ${what} goes on`;
    super(message, { reason: 'WAIT_TIMEOUT', code: 'DEADLINE_EXCEEDED', outcomeKnown: false });
    if (typeof id !== 'string') this.jobId = id;
  }
}

shareAcrossCopies({ JobFailed, ResultLost, WaitTimeout });
