// Puts middleware around a handler. Whatever the middleware does, the job counts as done only after
// the handler has ended.
//
//   the middleware                         the job
//   waits for next()                       ends as the middleware does
//   returns without waiting for next()     ends as the handler does, when it does
//   returns without calling next()         fails, unless the result is an outcome such as Skip
//   throws                                 fails, and a handler that still runs gets its signal

import { describeError } from '../model/error_text';
import { type Handler, callHandler } from './handler';
import type { Job } from './job';
import { awaitWork } from './returned_work';
import { Unfinished, leavesWork, verdictIn } from '../model/verdicts';
import { setImmediate } from '../model/real_time';

/**
 * Runs around the handler: for tracing, metrics and context. It must call `next`.
 *
 * - `next` resolves with the handler's result. Returning undefined keeps that result, and any other
 *   value replaces it.
 * - If the job is being suspended, `next` resolves with undefined, and `job.suspended` is true.
 * - If the handler returns after its signal, `next` rejects with the signal's reason.
 * - Catching the handler's error makes the job succeed with a warning, unless it was an outcome
 *   such as Retry, the signal had fired, or the handler's process had died.
 * - If the middleware returns without waiting for `next`, the job ends as the handler does.
 * - If it never calls `next`, the job fails. To delete the job on purpose, return Skip.
 * - If it throws, the job fails, and a handler that is still running gets its signal.
 */
export type Middleware = (job: Job, next: () => Promise<unknown>) => unknown;

/** The handler with the middleware further inside. Its promise covers all their work. */
type Step = (job: Job) => Promise<unknown>;

/** Taken now, because tests replace the timers later. */
const afterMicrotasks = setImmediate;

function ignore(): void {
  // The outcome is read elsewhere.
}

/** The promise that `next` returns. It knows whether anybody waits for it. */
class Watched extends Promise<unknown> {
  readonly derived: Promise<unknown>[] = [];

  static override get [Symbol.species](): PromiseConstructor {
    return Promise;
  }

  override then<A, B>(
    fulfilled?: ((value: unknown) => A | PromiseLike<A>) | null,
    rejected?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    const derived = super.then(fulfilled, rejected);
    this.derived.push(derived);
    return derived;
  }

  /** Keeps a rejection from ending the process, without counting as a wait. */
  silence(): void {
    for (const promise of [super.then(), ...this.derived]) promise.catch(ignore);
  }
}

/** One call of `next`. */
class Call {
  /** For the middleware. */
  readonly promise: Watched;
  readonly outcome: Promise<unknown>;
  delivered = false;

  constructor(inner: Step, job: Job) {
    this.outcome = inner(job);
    this.promise = new Watched((resolve, reject) => {
      const deliver = (settle: (value: unknown) => void, value: unknown): void => {
        this.delivered = true;
        settle(value);
      };
      this.outcome.then(
        (result) => deliver(resolve, result),
        // Middleware that does not wait has returned by then, even if the handler threw at once.
        (error: unknown) => afterMicrotasks(() => deliver(reject, error)),
      );
    });
    this.promise.silence();
  }

  /** The middleware has seen how the call ended. */
  get seen(): boolean {
    return this.delivered && this.promise.derived.length > 0;
  }
}

async function runAround(around: Middleware, inner: Step, job: Job): Promise<unknown> {
  const calls: Call[] = [];
  let returned = false;
  const next = (): Promise<unknown> => {
    // The job is failed or settled by now, so the handler must not start.
    const call = new Call(returned ? refuseLateCall : inner, job);
    if (returned) afterMicrotasks(() => call.promise.silence());
    else calls.push(call);
    return call.promise;
  };
  let result: unknown;
  try {
    result = await awaitWork(around(job, next));
  } catch (error) {
    if (calls.some((call) => !call.delivered)) job.cancel(new Error('its middleware has ended'));
    throw error;
  } finally {
    returned = true;
    for (const call of calls) call.promise.silence();
  }
  const last = calls.at(-1);
  if (last === undefined) {
    if (verdictIn(result) !== undefined) return result;
    throw new Unfinished(
      'middleware returned without calling next(), so the handler did not run; ' +
        'to delete the job on purpose, return new Skip()',
    );
  }
  const { seen } = last;
  if (calls.length > 1) await Promise.allSettled(calls.map((call) => call.outcome));
  try {
    const own = await last.outcome;
    // Middleware that returns nothing keeps the result. None drops a Retry, Snooze or Bury.
    if (result === undefined) return own;
    return verdictIn(result) === undefined && verdictIn(own) !== undefined ? own : result;
  } catch (error) {
    if (verdictIn(result) !== undefined) return result;
    // Middleware may forgive an exception, but not a handler that was cut short or asks for more.
    const cutShort = leavesWork(error) || job.cancellation.reason !== undefined;
    if (!seen || cutShort || verdictIn(error) !== undefined) throw error;
    const type = describeError(error).type.slice(0, 100) || 'a value';
    job.logWarning('error_swallowed', `The handler of job ${job.id} threw ${type}.`);
    return result;
  }
}

function refuseLateCall(): Promise<never> {
  return Promise.reject(new Unfinished('next() was called after the middleware had returned'));
}

/** Middleware may forgive an inner step's failure, or run it again. Its follow-ups must not stay. */
async function runInner(inner: Step, job: Job): Promise<unknown> {
  const kept = job.followUps.length;
  let succeeded = false;
  try {
    const result = await inner(job);
    succeeded = (verdictIn(result)?.kind ?? 'done') === 'done';
    return result;
  } catch (error) {
    succeeded = verdictIn(error)?.kind === 'done';
    throw error;
  } finally {
    if (!succeeded) job.followUps.splice(kept);
  }
}

/** @internal */
export function withMiddleware(handler: Handler, middleware: readonly Middleware[]): Handler {
  return middleware.reduceRight<Step>(
    (inner, around) => (job) => runAround(around, (same) => runInner(inner, same), job),
    (job) => callHandler(handler, job),
  );
}
