// Runs a handler for one job, and says what becomes of the job.

import { AsyncResource } from 'node:async_hooks';
import { types } from 'node:util';
import { describeError } from '../model/error_text';
import { checkEnd } from './handler_end';
import type { Job } from './job';
import { awaitWork } from './returned_work';
import { noteSuspension, runDeferred, watchForStall } from './workflow/cleanup';
import { toFunction } from '../model/values';
import { Unfinished, type Verdict, orPostponed, verdictIn } from '../model/verdicts';
import { endVerdictWatch, watchVerdicts } from '../model/verdict_watch';
import { clearInterval } from '../model/real_time';
import { wrapRaces } from './workflow/race_watch';

/**
 * Its job is done when it has returned before its signal, and the promises in its value have
 * resolved. That value is the result. What it throws is a failure, or Retry, Snooze, Bury or Skip.
 *
 * You can also return these outcomes, or just their class, as in `return Retry`. Any other error is
 * a failure, even with an outcome as its `cause`. Its name, message, stack and causes stay with the
 * job. Generators, and handlers with a callback such as Bull's `(job, done)`, are rejected.
 *
 * **Results.** Bytes arrive as a Buffer, strings arrive unchanged, undefined is no result, and
 * other values are encoded as data is. A codec other than TypedJson gets every value. The value is
 * encoded only if the job keeps a record or has a dedup key. If that fails or gives more than 256
 * KiB, the job is still done, and its record says why the result is lost.
 *
 * **Returned work.** The worker awaits all promises in the value, even after one has failed, and
 * puts their values into the result. It looks inside up to a million arrays, Sets, Maps and plain
 * objects, but not inside instances of other classes.
 *
 * If several promises reject, or the handler throws an AggregateError, any ordinary error fails the
 * job. Otherwise Bury wins, then Retry, Snooze and Skip. The first three also count inside the
 * value, as in the result of `Promise.allSettled`. An ordinary error that `allSettled` has caught
 * does not count.
 *
 * The worker also recognizes these values, alone or in an array:
 *
 * - A running ChildProcess is awaited, unless you have called its `kill` or `unref`. The job fails
 *   unless the exit code is 0.
 * - `a.pipe(b)` is awaited, unless `b` is `process.stdout` or `process.stderr`. The job fails if
 *   `b` fails. Prefer `pipeline`, which also reports the errors of `a`.
 * - An iterator of an array, Map or Set is read into an array, whose promises are awaited.
 * - A generator, an RxJS Observable, or an unread stream from `Readable.from` or `map` fails the
 *   job, because its work has not started.
 *
 * A returned function is never called. If the whole value is an async function or a generator
 * function, the job fails. With any other function it is done, and the worker logs one warning.
 *
 * Each job starts in the AsyncLocalStorage context that created the worker, or that loaded the
 * module in a child process. A store that a handler sets with `enterWith` does not reach the next
 * job.
 */
export type Handler<T = unknown> = (job: Job<T>) => unknown;

/**
 * No child could be started for a job, which is not the job's fault.
 * @internal
 */
export class NoChild extends Unfinished {}

/**
 * Takes anything that a handler can throw. `instanceof` alone throws for a revoked proxy.
 * @internal
 */
export function isNoChild(error: unknown): error is Error {
  return types.isNativeError(error) && error instanceof NoChild;
}

/** The second parameter of a function in the style of Bull, Kue and Agenda. */
const CALLBACK = /^[^(]*\([^,()]+,\s*(done|cb|callback)\s*\)/;

/**
 * Refuses a function that would return before its work is done.
 * @internal
 */
export function toHandler(handler: Handler): Handler {
  toFunction(handler, 'handler');
  if (handler.length !== 2 || !CALLBACK.test(String(handler))) return handler;
  throw new TypeError(
    'handler: it gets no callback, and its job is done when it returns; return a promise instead',
  );
}

/**
 * Keeps what a job passes to `AsyncLocalStorage.enterWith` away from the caller and the next job.
 * @internal
 */
export function inNewContext<T>(run: () => T): T {
  return new AsyncResource('holdfast.job').runInAsyncScope(run);
}

/** A cancelled handler that returns may have given up halfway, so only a verdict counts. */
function unlessCancelled(result: unknown, { cancellation: { reason } }: Job): unknown {
  if (reason !== undefined && verdictIn(result) === undefined) throw reason;
  return result;
}

/**
 * Resolves with the handler's result when its work is done, or with undefined at a suspension.
 * @internal
 */
export async function callHandler(handler: Handler, job: Job): Promise<unknown> {
  // Middleware may call the handler again. That is a new run, unless the job is suspended.
  if (job.suspension !== undefined) return undefined;
  job.forgetRun();
  wrapRaces();
  const watch = watchForStall(job);
  try {
    let result: unknown;
    try {
      result = await new Promise((resolve, reject) => {
        job.unwind = resolve;
        const returned = watchVerdicts(job, () => handler(job));
        awaitWork(returned, job).then((value) => {
          job.durable?.control.warnIfSuspended('the return');
          resolve(value);
        }, reject);
      });
      unlessCancelled(result, job);
    } catch (thrown) {
      const error = orPostponed(thrown);
      if (verdictIn(error)?.kind === 'done') job.beginRunIfPatched();
      if (job.durable !== undefined) return await job.durable.control.threw(error);
      // A child process may have suspended the job.
      if (!job.suspended) throw error;
    }
    job.beginRunIfPatched();
    return job.durable === undefined ? result : await job.durable.control.returned(result);
  } finally {
    endVerdictWatch();
    job.unwind = undefined;
    clearInterval(watch);
    job.durable?.control.dispose();
    if (job.durable !== undefined && job.suspended) noteSuspension(job);
    if (job.deferred !== undefined) await runDeferred(job);
  }
}

/** For an error that is not a verdict. */
function afterError(error: unknown, { cancellation: { by, reason } }: Job): Verdict {
  if (reason === undefined || isNoChild(error)) return { kind: 'fail', error };
  // By its text, because a child process sends a copy.
  const { type, message } = describeError(error);
  const namesReason = message.includes(reason.message);
  // A job does not pay for the stop of its worker, or for leases that could not be renewed.
  if (by === 'close' || (by === 'lease' && namesReason)) return { kind: 'return' };
  if (by !== 'timeout' || namesReason) return { kind: 'fail', error };
  const both = `${reason.message}, and then threw ${type && `${type}: `}${message}`;
  return { kind: 'fail', error: new Error(both, { cause: error }) };
}

/**
 * For anything that a handler has thrown.
 * @internal
 */
export function verdictAfter(error: unknown, job: Job): Verdict {
  return verdictIn(orPostponed(error)) ?? afterError(error, job);
}

/**
 * Never rejects. REQUIRES: `handler` comes from `withMiddleware`.
 * @internal
 */
export async function runHandler(handler: Handler, job: Job): Promise<Verdict> {
  let value: unknown;
  let verdict: Verdict | undefined;
  try {
    value = unlessCancelled(await inNewContext(() => handler(job)), job);
    verdict = verdictIn(value);
  } catch (error) {
    verdict = verdictAfter(error, job);
  }
  if (job.suspension !== undefined) return job.suspension;
  if (verdict !== undefined) job.lastVerdict = undefined; // Several branches may have skipped.
  if (verdict === undefined || verdict.kind === 'done') {
    verdict = { kind: 'done', result: job.toResult(verdict === undefined ? value : undefined) };
  }
  // The verdict of an abandoned handler has no effect.
  return job.ended ? verdict : checkEnd(job, verdict);
}
