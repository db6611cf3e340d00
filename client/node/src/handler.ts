// Runs a handler for one job, and says what becomes of the job.

import { AsyncResource } from 'node:async_hooks';
import { types } from 'node:util';
import { describeError } from './error_text';
import type { Job } from './job';
import { awaitWork } from './returned_work';
import { toFunction } from './values';
import { Unfinished, type Verdict, verdictIn } from './verdicts';

/**
 * Its job is done when it has returned before its signal, and the promises in its value have
 * resolved. That value is the result. What it throws is a failure, or Retry, Return, Bury or Skip.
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
 * Resolves with the handler's result when its work is done.
 * @internal
 */
export async function callHandler(handler: Handler, job: Job): Promise<unknown> {
  return unlessCancelled(await awaitWork(handler(job)), job);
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
    verdict = verdictIn(error) ?? afterError(error, job);
  }
  if (verdict !== undefined && verdict.kind !== 'done') return verdict;
  return { kind: 'done', result: job.toResult(verdict === undefined ? value : undefined) };
}
