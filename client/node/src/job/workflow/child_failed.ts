// The error of a call whose child has no result.

import { JobOutcome, ResultFormat, type Step, StepKind } from '../../generated/holdfast/v1/job';

/** Found on the errors of every copy of this package. A child process always has two copies. */
const CHILD_FAILED = Symbol.for('holdfast.childFailed');

const ENDINGS = {
  failed: 'failed',
  cancelled: 'was cancelled',
  timeout: 'has timed out',
  expired: 'has expired',
  lost: 'has lost its result',
};

function outcomeOf(
  { outcome }: Step,
  ifCancelled: 'cancelled' | 'timeout',
): ChildFailed['outcome'] {
  if (outcome === JobOutcome.DONE) return 'lost';
  if (outcome === JobOutcome.EXPIRED) return 'expired';
  return outcome === JobOutcome.CANCELLED ? ifCancelled : 'failed';
}

/** @internal */
export function isFailure({ kind, outcome, result }: Step): boolean {
  if (kind !== StepKind.END) return false;
  return outcome !== JobOutcome.DONE || result?.format === ResultFormat.LOST;
}

/**
 * A child of `job.call` or `job.map` has ended without a result.
 *
 * If this error ends the handler, it acts like Bury: the job gets no retries, and middleware cannot
 * forgive it. The job first waits for its other open calls. A kick then repeats the failed calls,
 * except those that the handler has acted on, for example by an undo.
 *
 * Any other error is an ordinary failure, even with this one as its `cause`.
 */
export class ChildFailed extends Error {
  override name = 'ChildFailed';
  /** The name of the call, such as `transcode[2]`. */
  readonly step: string;
  readonly queue: string;
  readonly childId: number;
  /** `lost`: the child is done, but its result could not be kept. `timeout`: see CallOptions. */
  readonly outcome: 'failed' | 'cancelled' | 'expired' | 'lost' | 'timeout';
  /** The child's last failure, or why its result is lost. Unknown parts are empty. */
  readonly failure: { type: string; message: string; stack: string };
  /** The errors of all failed items of a map, in order. It begins with this one. */
  declare readonly failures: readonly ChildFailed[];

  /** @internal */
  constructor(
    end: Step,
    queue: string,
    failures: readonly ChildFailed[],
    ifCancelled: 'cancelled' | 'timeout',
  ) {
    const outcome = outcomeOf(end, ifCancelled);
    const lost = outcome === 'lost' ? end.result?.value?.toString() : undefined;
    const { type = '', message = lost ?? '', stack = '' } = end.failure ?? {};
    const step = end.name ?? '';
    const what = `the step '${step}' (job ${end.childId ?? 0} of ${queue}) ${ENDINGS[outcome]}`;
    super([what, type, message].filter(Boolean).join(': '), stack ? { cause: stack } : undefined);
    this.step = step;
    this.queue = queue;
    this.childId = Number(end.childId ?? 0);
    this.outcome = outcome;
    this.failure = { type, message, stack };
    // Not enumerable, because the cycle would break JSON.stringify.
    Object.defineProperty(this, 'failures', { value: failures });
    Object.defineProperty(this, CHILD_FAILED, { value: true });
  }

  static override [Symbol.hasInstance](value: unknown): value is ChildFailed {
    return typeof value === 'object' && value !== null && CHILD_FAILED in value;
  }
}
