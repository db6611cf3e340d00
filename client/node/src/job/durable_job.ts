// The methods of a job that make its handler a workflow.

import type { CallOptions } from './calls';
import { Durable, type StepKeeper } from './durable';
import type { Span } from '../model/duration';
import type { Handle } from './handle';
import type { Job } from './job';
import type { Suspension } from '../model/verdicts';

/**
 * A job that waits for a call or a sleep is suspended, and frees its slot. Later its handler runs
 * again from the top, and finished steps return their stored results. So clocks, random numbers and
 * side effects belong in steps.
 *
 * Steps match by name. A second use of a name in one run fails the attempt, even if the handler
 * catches the error. Unnamed calls and sleeps get a counter, as in `QUEUE#2`, so name them in
 * concurrent branches, whose order can change.
 *
 * At a suspension, the awaited promise stays pending, so `catch` and `finally` blocks do not run.
 * The job is suspended whatever the handler or its middleware does afterwards, and later calls,
 * steps and sleeps stay pending too. Steps that are already running finish first. Follow-ups and
 * the result are sent only when the last run completes.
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

  /** For middleware: `next` has resolved because the job is being suspended, and is not done. */
  get suspended(): boolean {
    return this.suspension !== undefined;
  }

  /**
   * Notes a child job, and returns a handle for what its handler returns. The child is added when
   * the job is suspended, together with all others that were called so far. A handler that returns
   * with unfinished calls is suspended too. If it throws, the children that were not added are
   * dropped.
   *
   * The handle resolves with null if the child returns nothing. It rejects with ChildFailed if the
   * child fails, is cancelled or expires.
   */
  call<R = unknown>(this: Job, queue: string, data?: unknown, options?: CallOptions): Handle<R> {
    return this.run('call').call(queue, data, options);
  }

  /**
   * Calls a child for each item, which is data or an `Item`. Its steps are `NAME[0]`, `NAME[1]` and
   * so on. When all have ended, the handle gives their results in order, or rejects with the
   * ChildFailed of the first failed item. Children are added in rounds of up to 1,000 and 15 MiB.
   * A job has room for 10,000 calls, and is buried before it sends a map that does not fit.
   */
  map<R = unknown>(
    this: Job,
    queue: string,
    items: Iterable<unknown>,
    options?: CallOptions,
  ): Handle<R[]> {
    return this.run('map').map(queue, items, options);
  }

  /**
   * Runs `work` at least once, and stores its value. Resolves with the value as it was encoded and
   * decoded, so a Date becomes a string unless the codec keeps it. If `work` throws, nothing is
   * stored. A value that cannot be encoded or has more than 256 KiB buries the job.
   *
   * Steps may run concurrently. Inside `work`, it is a TypeError to use `call`, `map`, `step`,
   * `sleep` or `followUp`, or to await a handle. After the job's signal, no new step starts.
   * Running steps are stored before the job is suspended or fails.
   */
  step<R>(this: Job, name: string, work: () => R | PromiseLike<R>): Promise<R> {
    return this.run('step').step(name, work);
  }

  /** Waits for the unfinished calls, and then suspends the job for `duration`. */
  sleep(this: Job, duration: Span, name?: string): Promise<void> {
    return this.run('sleep').sleep(duration, name);
  }

  /** @internal */
  forgetRun(): void {
    this.durable = undefined;
  }

  private run(this: Job, method: string): Durable {
    if (this.durable !== undefined && (this.unwind || this.suspended)) return this.durable;
    // The keeper may have a more exact error.
    this.keeper?.storedSteps();
    if (this.keeper && this.unwind) return (this.durable = new Durable(this, this.keeper));
    throw new TypeError(
      `job.${method} works only while a Worker's handler of one job runs, ` +
        'and not in middleware, with Worker.jobs or with reserve',
    );
  }
}
