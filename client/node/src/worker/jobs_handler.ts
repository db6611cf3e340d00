// A handler for many jobs, and its options.

import { type Span, toMs } from '../model/duration';
import { type Handler, toHandler } from '../job/handler';
import type { Job } from '../job/job';
import { ITEMS_MAX } from '../model/limits';
import type { ManyJobs } from './loop_setup';
import type { Tracing } from '../job/tracing';
import { toFlag, wholeNumber } from '../model/values';
import type { WorkerOptions } from './worker_options';

/**
 * Gets jobs of one queue. Returning completes all of them, and throwing fails all of them. To fail
 * one job, call its `fail`. Promises in the returned value are awaited, as for a Handler.
 *
 * **Results.** Return an array with one value for each job, in the order of `jobs`. With an array
 * of another length, the results are lost, and the records say so. Other values are ignored.
 * After `return Promise.allSettled(jobs.map(send))`, each job whose promise was rejected fails.
 * With an array of another length, they all fail.
 *
 * **Failures.** A job runs alone on its last attempt, and after it was lost with a worker. Other
 * jobs that have failed share calls with each other, which grow from one job while they succeed.
 * If a call with several jobs throws Bury or Skip, each job fails and is retried alone at once.
 * If a ttl may end before the retry, or the token cannot read the retry policy, the jobs of a failed
 * call run again alone in the same attempt, with the event `call_failed`. A crash of the process,
 * or an event loop that stays blocked, counts against all jobs of the call.
 *
 * **Signals.** A job that is cancelled or loses its lease gets its own signal, and the others go
 * on. `call.signal` fires at the timeout, when the worker closes, or when no job is left.
 *
 * **Groups.** With `groupRuns`, a group's jobs come in order. If one is not done, the later ones go
 * back to the queue without a failure, and run again.
 */
export type JobsHandler<T = unknown> = (jobs: Job<T>[], call: { signal: AbortSignal }) => unknown;

/** `concurrency` and `timeout` apply to calls. `concurrency` × `maxJobs` can be up to 100,000. */
export interface JobsWorkerOptions extends Omit<WorkerOptions, 'middleware' | 'processes'> {
  /** The most jobs in one call: 1 to 1,000. By default 100. */
  maxJobs?: number;
  /** How long the first job of a call waits for more. It may be 0. By default 1 s. */
  maxWait?: Span;
  /**
   * The handler reads `job.body`. By default the worker decodes each job's data first, and a job
   * that cannot be decoded fails without reaching the handler.
   */
  raw?: boolean;
}

const HELD_MAX = 100_000;

/**
 * Tells the constructor of Worker that its handler takes many jobs.
 * @internal
 */
export class ForManyJobs {
  constructor(private readonly handler: unknown) {}

  toCalls(
    options: WorkerOptions & JobsWorkerOptions,
    concurrency: number,
    tracing: Tracing,
  ): ManyJobs {
    if (toFlag(options.processes ?? false, 'processes')) {
      throw new TypeError('processes: Worker.jobs cannot use child processes; start more workers');
    }
    if (options.middleware?.length) {
      throw new TypeError('middleware: it wraps a single job; with Worker.jobs, wrap the handler');
    }
    const maxJobs = wholeNumber(options.maxJobs ?? 100, 'maxJobs', 1, ITEMS_MAX);
    if (concurrency * maxJobs > HELD_MAX) {
      throw new TypeError(
        `concurrency: ${concurrency} calls of ${maxJobs} jobs would hold more than ${HELD_MAX} ` +
          'jobs; lower it or maxJobs',
      );
    }
    return {
      handler: toHandler(this.handler as Handler) as unknown as JobsHandler,
      around: tracing.aroundJobs,
      maxJobs,
      maxWaitMs: toMs(options.maxWait ?? '1s', 'maxWait'),
      raw: toFlag(options.raw ?? false, 'raw'),
    };
  }
}
