// The methods of a job that make its handler a workflow.

import type { CallOptions, MapOptions } from './calls';
import { runDeferred } from './cleanup';
import { Durable } from './durable';
import { isTruePatch } from './fold';
import type { FollowUpOptions } from '../../model/follow_ups';
import type { StepKeeper } from './keeper';
import { RunControl } from './run_control';
import { stepKey } from './step_key';
import { toStepName } from './step_names';
import { toFunction } from '../../model/values';
import type { Span } from '../../model/duration';
import type { CallHandle, CancellableHandle } from './handle';
import type { Job } from '../job';
import type { Suspension, Unread } from '../../model/verdicts';

/**
 * When every branch of a handler waits for a handle and no step runs, its job is suspended and
 * frees its slot. Later the handler runs again from the top, and gets the stored results and errors
 * in their original order. So clocks, random numbers and side effects belong in steps.
 *
 * Steps match by name. A second use of a name in one run fails the attempt, even if the handler
 * catches the error. Unnamed calls and sleeps get a counter, as in `QUEUE#2`, so name them in
 * concurrent branches, whose order can change.
 *
 * At a suspension, the awaited promises stay pending, so `catch` and `finally` blocks do not run.
 * Use `defer` for cleanup. While one handle is awaited, the job does not wait for other promises
 * outside steps. Follow-ups and the result are sent only when the last run completes.
 *
 * These methods work only in a handler of one job. In a child process, a codec other than TypedJson
 * must be exported as `codec` from the handler's module.
 */
export abstract class DurableJob {
  /** @internal */
  keeper: StepKeeper | undefined;
  /**
   * The handler's latest run, if that has used one of these methods.
   * @internal
   */
  durable: Durable | undefined;
  /**
   * Ends the wait for the handler. Set only while that runs.
   * @internal
   */
  unwind: ((result: undefined) => void) | undefined;
  /** @internal */
  suspension: Suspension | undefined;
  /** @internal For its completion. Undefined: it has nothing to do with messages. */
  unread: Unread | undefined;
  /** @internal */
  deferred: (() => unknown)[] | undefined;
  /** @internal The queue of a job that this run has added outside a step. */
  enqueuedTo: string | undefined;
  /** @internal The name of a message that this run has sent outside a step. */
  sentMessage: string | undefined;
  /** @internal A child process has the handler's run, so this object sees none of it. */
  runsInChild = false;

  /** For middleware: `next` has resolved because the job is being suspended, and is not done. */
  get suspended(): boolean {
    return this.suspension !== undefined;
  }

  /**
   * Notes a child job, and returns a handle for what its handler returns. The child is added before
   * the next step starts, or when the job is suspended. A handler that returns with unfinished
   * calls is suspended too. If it throws, the children that were not added are dropped.
   *
   * The handle resolves with null if the child returns nothing. It rejects with ChildFailed if the
   * child fails, is cancelled or expires.
   */
  call<R = unknown>(
    this: Job,
    queue: string,
    data?: unknown,
    options?: CallOptions,
  ): CallHandle<R> {
    return this.run('call').call('call', queue, data, options);
  }

  /**
   * Calls a child for each item, which is data or an `Item`. Its steps are `NAME[0]`, `NAME[1]` and
   * so on. When all have ended, the handle gives their results in order, or rejects with the
   * ChildFailed of the first failed item. Children are added in rounds of up to 1,000 and 15 MiB.
   * A job has room for 10,000 calls, and is buried before it sends a map that does not fit.
   */
  map<R = unknown, T = unknown>(
    this: Job,
    queue: string,
    // No T can be inferred from a union of arrays.
    items: Iterable<T> | Iterable<unknown>,
    options?: MapOptions<T>,
  ): CallHandle<R[]> {
    return this.run('map').call('map', queue, items, options as MapOptions | undefined);
  }

  /**
   * Runs `work` at least once, and stores its value. Resolves with the value as it was encoded and
   * decoded, so a Date becomes a string unless the codec keeps it. In an array, undefined becomes
   * null. A value that cannot be encoded or has more than 256 KiB buries the job.
   *
   * If `work` throws and the handler goes on, replays get that error again: see `registerErrors`.
   * If the error ends the handler at once, the job's retry runs `work` again. With `attempts`, the
   * job is retried until `work` has failed so often, or has no retries left, before the handler
   * sees an error.
   *
   * Steps may run concurrently. Inside `work`, it is a TypeError to start a step, to create or
   * await a handle, or to use `followUp`. After the job's signal, no new step starts. Running
   * steps are stored before the job is suspended or fails.
   */
  step<R>(
    this: Job,
    name: string,
    work: () => R | PromiseLike<R>,
    options?: { attempts?: number },
  ): Promise<R> {
    return this.run('step').step(name, work, options);
  }

  /** Resolves after `duration`, or at once if that is negative. It runs beside other waits. */
  sleep(this: Job, duration: Span, name?: string): Promise<void> {
    return this.run('sleep').timer('sleep', duration, { name });
  }

  /** Resolves after a duration or at a time, by the cluster's clock. It ends with the handler. */
  timer(this: Job, when: Span | Date, options?: { name?: string }): CancellableHandle<void> {
    return this.run('timer').timer('timer', when, options);
  }

  /**
   * Waits for the handle that ends first, even by a failure. Await `winner` for its result.
   *
   * The losers continue, and you can still await them. They never fail the job, and are cancelled
   * when the handler returns. A receive that loses takes no message until you await it again.
   */
  first<H extends Promise<unknown>[]>(
    this: Job,
    handles: readonly [...H],
    options?: { name?: string },
  ): Promise<{ winner: H[number]; index: number }> {
    return this.run('first').first(handles, options);
  }

  /**
   * Resolves with the data of the next message with this name, which may have arrived already: see
   * `Client.send`. Rejects with ReceiveTimeout after `timeout`.
   */
  receive<R = unknown>(
    this: Job,
    name: string,
    options?: { timeout?: Span },
  ): CancellableHandle<R> {
    return this.run('receive').receive(name, options);
  }

  /**
   * Ends this run as a return does, and starts the job again with `data` and without its steps. The
   * job keeps its id, key, parent and unread messages. Write `return job.restart(data)`, because
   * no step, call or wait starts afterwards. Throws if the data has more than 256 KiB, or the run
   * has follow-ups.
   */
  restart(this: Job, data?: unknown): Promise<never> {
    return this.run('restart').restart(data);
  }

  /**
   * Names a job to add if this one is cancelled, expires or fails for good, once its descendants
   * have stopped. It is stored before the next step or suspension, and replaces an earlier one. A
   * root that has one ends as failed instead of being buried.
   */
  onAbort(
    this: Job,
    queue: string,
    data?: unknown,
    options?: Omit<FollowUpOptions, 'joinBatch'>,
  ): void {
    this.run('onAbort').onAbort(queue, data, options);
  }

  /**
   * Guards new code. False if the job had already passed this point with the old code. Once it is
   * true, a worker with the old code gives the job back, and buries it after an hour.
   */
  patched(this: Job, name: string): boolean {
    return this.run('patched').patched(name);
  }

  /**
   * An idempotency key for the step with this name, of at most 200 bytes. It stays the same in
   * retries and in a child that a kick repeats, and changes with each restart.
   */
  stepKey(this: Job, name: string): string {
    const { restarts } = this.run('stepKey').control.run.history;
    return stepKey(this, restarts, toStepName(name, 'name'));
  }

  /**
   * Calls and awaits `cleanup` when this run ends or is suspended, the latest one first. Use it
   * instead of `finally` to release a lock or a connection. Its errors are only logged.
   */
  defer(this: Job, cleanup: () => unknown): void {
    if (this.keeper === undefined) throw outsideHandler('defer');
    (this.deferred ??= []).push(toFunction(cleanup, 'the argument of defer'));
    // A branch that has outlived its run must still release what it holds.
    if (!this.unwind && (this.ended || this.durable)) void runDeferred(this);
  }

  /** @internal */
  forgetRun(): void {
    this.durable = this.unread = this.enqueuedTo = this.sentMessage = undefined;
  }

  /**
   * For a handler that has ended. Old code that calls none of these methods can skip a patch too.
   * @internal
   */
  beginRunIfPatched(this: Job): void {
    if (!this.isReplaying || this.durable !== undefined || this.runsInChild) return;
    try {
      if (this.keeper?.state().rows.some(isTruePatch)) this.run('patched');
    } catch {
      // This process cannot read steps, which a plain handler does not need.
    }
  }

  private run(this: Job, method: string): Durable {
    if (this.durable !== undefined && (this.unwind || this.suspended)) return this.durable;
    // The keeper may have a more exact error.
    this.keeper?.state();
    if (!this.keeper || !this.unwind) throw outsideHandler(method);
    return (this.durable = new Durable(new RunControl(this, this.keeper)));
  }
}

function outsideHandler(method: string): TypeError {
  return new TypeError(
    `job.${method} works only while a Worker's handler of one job runs, ` +
      'and not in middleware, with Worker.jobs or with reserve',
  );
}
