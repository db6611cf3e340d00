// What a handler can throw, or return, to say what becomes of its job.
//
//   returns          the job is done
//   throws an Error  a failure: the retry policy applies
//   Retry            a failure, with a delay of the handler's choice
//   Return           given back without a failure
//   Bury             set aside for people to look at; no more attempts

import { type Span, toMs } from './duration';

/** @internal */
export type Verdict =
  | { kind: 'done' }
  | { kind: 'fail'; error: unknown; delayMs?: number | undefined; holdMs?: number | undefined }
  | { kind: 'return'; delayMs?: number | undefined; holdMs?: number | undefined }
  | { kind: 'bury'; error: unknown };

/** Found on the objects of every copy of this package. */
const VERDICT = Symbol.for('holdfast.verdict');

abstract class Fate extends Error {
  /** @internal */
  abstract readonly [VERDICT]: Verdict;
}

export interface RetryOptions {
  /** Until the next attempt. By default as for any failure. */
  delay?: Span;
  /** Why this attempt failed. */
  cause?: unknown;
  /** The queue hands out no jobs for this long, at most an hour. For an HTTP 429, for example. */
  holdQueue?: Span;
}

const HOLD_MS_MAX = 3_600_000;

/** A longer hold is cut, because the server would refuse the whole verdict. */
function toHoldMs(span: Span | undefined): number | undefined {
  return span === undefined ? undefined : Math.min(toMs(span, 'holdQueue'), HOLD_MS_MAX);
}

/** The job failed; the next attempt comes after `delay`. Counts as a failure. */
export class Retry extends Fate {
  override name = 'Retry';
  /** @internal */
  readonly [VERDICT]: Verdict;

  /** `new Retry('the printer is busy', { delay: '30s' })`; both arguments are optional. */
  constructor(reason: string | RetryOptions = {}, options: RetryOptions = {}) {
    const { delay, cause, holdQueue } = typeof reason === 'string' ? options : reason;
    super(typeof reason === 'string' ? reason : 'the job should be retried', { cause });
    const delayMs = delay === undefined ? undefined : toMs(delay, 'delay');
    this[VERDICT] = { kind: 'fail', error: this, delayMs, holdMs: toHoldMs(holdQueue) };
  }
}

/** The job is given back, and this does not count as a failure. */
export class Return extends Fate {
  override name = 'Return';
  /** @internal */
  readonly [VERDICT]: Verdict;

  constructor(options: Omit<RetryOptions, 'cause'> = {}) {
    super('the job is given back');
    this[VERDICT] = {
      kind: 'return',
      delayMs: toMs(options.delay ?? 0, 'delay'),
      holdMs: toHoldMs(options.holdQueue),
    };
  }
}

/** The job is buried: it stays, without further attempts, until someone kicks or deletes it. */
export class Bury extends Fate {
  override name = 'Bury';
  /** @internal */
  readonly [VERDICT]: Verdict;

  constructor(reason: string, options: { cause?: unknown } = {}) {
    super(reason, options);
    this[VERDICT] = { kind: 'bury', error: this };
  }
}

/**
 * Of what a handler threw or returned; undefined: it is none of the above.
 * @internal
 */
export function verdictIn(value: unknown): Verdict | undefined {
  if (typeof value !== 'object' || value === null) return undefined;
  return (value as Partial<Fate>)[VERDICT];
}
