// The options of a Worker, and their checks.

import { type Backoff, RetryRules } from './backoff';
import type { ChildLimits } from './child/child';
import { ChildPool } from './child/child_pool';
import type { Client } from '../client/client';
import { checkMaxAttempts, checkSpans, toMaxAttempts } from '../model/doubtful_values';
import { type Span, toMs } from '../model/duration';
import { type HoldfastEvent, guarded } from '../job/events';
import { WORKER_HINTS } from '../model/foreign_options';
import { type Handler, toHandler } from '../job/handler';
import { watchStart } from '../job/handler_start';
import { defaultName } from '../model/identity';
import { toQueues } from '../client/calls/jobs';
import { ForManyJobs, type JobsWorkerOptions } from './jobs_handler';
import type { Lane, OneJob } from './loop_setup';
import { type Middleware, withMiddleware } from '../job/middleware';
import { OptionNames } from '../model/options';
import {
  oneOf,
  optional,
  show,
  toFlag,
  toFunction,
  toList,
  toObject,
  toText,
  wholeNumber,
} from '../model/values';

export interface WorkerOptions {
  /** Identifies the worker in `holdfast workers`, the console and failure records. By default HOST:PID. */
  name?: string;
  /** How many handlers run at once. By default 10. */
  concurrency?: number;
  /**
   * Gives some of the worker's queues their own slots, as in `{ video: 2 }`. The other queues share
   * `concurrency`, and neither side takes a slot from the other. Each such queue has its own
   * `prefetch`, its own child processes and its own line in `holdfast workers`. At most 64 queues.
   */
  queueConcurrency?: Record<string, number>;
  /** How many more jobs to hold. By default none, so that other workers get them. */
  prefetch?: number;
  /** How long a job stays leased if this process dies. By default the job's own, 60 s. */
  lease?: Span;
  /** When a handler gets its signal; 30 s later its job fails. By default 1 h; 0: never. */
  timeout?: Span;
  /**
   * Replaces the 30 s after the timeout, for this package's tests.
   * @internal
   */
  timeoutGrace?: Span;
  /**
   * Runs each job in a child process, which is killed after the timeout. The handler is then the
   * path or URL of a module whose default export handles the job.
   *
   * - The worker reuses up to `concurrency` children. They end with it, even if it is killed.
   * - A handler has 1 s to stop after its signal. Then its process is killed, with the programs
   *   that it started.
   * - A crash or `process.exit()` fails only the job that the child is running, and the record has
   *   the signal or the exit code. Await all work, or its errors may hit the next job.
   * - If the module does not load, `run` rejects with `WORKER_NOT_STARTED`. If a child fails to
   *   start later, its job goes back without a failure, with the event `no_child`.
   * - The module must not start the worker, or import a module that does.
   * - Middleware and `onEvent` run in the worker. They get copies of results and errors, without
   *   your classes.
   * - The worker decodes the data and copies it to the child. If your codec creates instances of
   *   classes, also export it from the module as `codec`. Otherwise, with a codec other than
   *   `TypedJson`, `followUp` rejects instances of your classes, and such a result is lost.
   * - Children inherit Node's flags, such as a TypeScript loader. Bun and Deno are not supported.
   */
  processes?: boolean;
  /** With `processes`: replaces a child after this many jobs. By default there is no limit. */
  maxJobsPerChild?: number;
  /**
   * With `processes`: replaces a child whose resident memory exceeds this many bytes after a job.
   * It never interrupts a job. At least 16 MiB. By default there is no limit.
   */
  maxMemoryPerChild?: number;
  /**
   * The failures that end a job. The lower of this and the queue's limit applies, so Infinity
   * removes only the worker's own. Without this and `backoff`, the cluster's default policy applies.
   * If it has none, they are 25 and 2 s.
   */
  maxAttempts?: number;
  /**
   * The first wait, which doubles up to a day, ±25 %. It can also be a function of the number of
   * failures. If the queue has its own retry policy, the longer wait applies.
   */
  backoff?: Backoff;
  /** How long `close` lets handlers finish before it gives them their signal. By default 25 s. */
  stopTimeout?: Span;
  /** `release`: running jobs go to other workers as soon as the connection breaks. */
  onDisconnect?: 'expire' | 'release';
  /** Functions around each handler, the first one outermost. */
  middleware?: Middleware[];
  /** By default problems are written to standard error, and `job.log` to standard output. */
  onEvent?: (event: HoldfastEvent) => void;
}

const CONCURRENCY_MAX = 1_000;
/** Each takes a stream. Proxies often allow 100 on a connection, and calls need some too. */
const OWN_QUEUES_MAX = 64;
const PREFETCH_MAX = 8_000;
/** No child is this small, so a lower limit was meant in another unit. */
const CHILD_BYTES_MIN = 16 << 20;
const ON_DISCONNECT = { expire: 'expire', release: 'release' } as const;
const OPTIONS = new OptionNames<WorkerOptions>(
  'Worker',
  [
    'name',
    'concurrency',
    'queueConcurrency',
    'prefetch',
    'lease',
    'timeout',
    'timeoutGrace',
    'processes',
    'maxJobsPerChild',
    'maxMemoryPerChild',
    'maxAttempts',
    'backoff',
    'stopTimeout',
    'onDisconnect',
    'middleware',
    'onEvent',
  ],
  WORKER_HINTS,
);

const JOBS_OPTIONS = new OptionNames<WorkerOptions & JobsWorkerOptions>(
  'Worker.jobs',
  [...OPTIONS.known, 'maxJobs', 'maxWait', 'raw'],
  WORKER_HINTS,
);

function toRules(client: Client, { maxAttempts, backoff }: WorkerOptions): RetryRules {
  if (typeof backoff !== 'function') optional(toMs, backoff, 'backoff');
  const limit = optional(toMaxAttempts, maxAttempts, 'maxAttempts');
  checkMaxAttempts(maxAttempts, '', client.giveWarning);
  return new RetryRules(client.service, { maxAttempts: limit, backoff });
}

/** Undefined: the worker has no child processes. */
function toChildLimits(options: WorkerOptions): ChildLimits | undefined {
  const hasChildren = toFlag(options.processes ?? false, 'processes');
  const read = (name: 'maxJobsPerChild' | 'maxMemoryPerChild'): number => {
    const limit = optional(wholeNumber, options[name], name, 1, Number.MAX_SAFE_INTEGER);
    if (limit === undefined || hasChildren) return limit ?? Infinity;
    throw new TypeError(`${name}: only a worker with processes: true has children to replace`);
  };
  const [jobsMax, residentBytesMax] = [read('maxJobsPerChild'), read('maxMemoryPerChild')];
  if (residentBytesMax < CHILD_BYTES_MIN) {
    throw new TypeError(
      `maxMemoryPerChild: ${residentBytesMax} is less than 16 MiB; the unit is bytes, ` +
        'so write 500 MiB as 500 * 2 ** 20',
    );
  }
  return hasChildren ? { jobsMax, residentBytesMax } : undefined;
}

function toInnermost(handler: unknown, pool: ChildPool | undefined, queues: string[]): Handler {
  if (pool !== undefined) return (job) => pool.run(job);
  if (typeof handler === 'string' || handler instanceof URL) {
    throw new TypeError(`handler: ${show(String(handler))} is a module, so set processes: true`);
  }
  return watchStart(toHandler(handler as Handler), queues);
}

function forOneJob(client: Client, innermost: Handler, options: WorkerOptions): OneJob {
  const middleware = toList(options.middleware ?? [], 'middleware', toFunction<Middleware>);
  return { handler: withMiddleware(innermost, [...client.tracing.middleware, ...middleware]) };
}

type Share = Pick<Lane, 'queues' | 'concurrency' | 'hasOwnSlots'>;

/** The queues that share the worker's slots come first, if there are any. */
function toShares(queues: string[], options: WorkerOptions): Share[] {
  if (queues.length === 0) throw new TypeError('queues: a worker needs a queue');
  const concurrency = wholeNumber(options.concurrency ?? 10, 'concurrency', 1, CONCURRENCY_MAX);
  const given = Object.entries(toObject(options.queueConcurrency ?? {}, 'queueConcurrency'));
  const own = given.flatMap(([queue, count]) => {
    if (!queues.includes(queue)) {
      throw new TypeError(`queueConcurrency: ${show(queue)} is not one of the worker's queues`);
    }
    const slots = optional(wholeNumber, count, `queueConcurrency.${queue}`, 1, CONCURRENCY_MAX);
    return slots === undefined ? [] : { queues: [queue], concurrency: slots, hasOwnSlots: true };
  });
  if (own.length > OWN_QUEUES_MAX) {
    throw new TypeError(
      `queueConcurrency: ${own.length} queues, and the limit is ${OWN_QUEUES_MAX}`,
    );
  }
  const others = queues.filter((queue) => !own.some((share) => share.queues[0] === queue));
  return others.length === 0 ? own : [{ queues: others, concurrency }, ...own];
}

/**
 * Returns at least one lane. They differ only in their queues and slots.
 * @internal
 */
export function toLanes(
  client: Client,
  queues: unknown,
  handler: unknown,
  given: WorkerOptions,
): [Lane, ...Lane[]] {
  const isMany = handler instanceof ForManyJobs;
  const options = (isMany ? JOBS_OPTIONS : OPTIONS).read(given);
  const limits = toChildLimits(options);
  checkSpans({ lease: options.lease }, '', client.giveWarning);
  const onEvent = optional(toFunction, options.onEvent, 'onEvent');
  const report = onEvent === undefined ? client.report : guarded(onEvent);
  const common = {
    host: { codec: client.codec, inject: client.inject, report, warningLog: client.warningLog },
    rules: toRules(client, options),
    report,
    name: optional(toText, options.name, 'name') || defaultName(),
    prefetch: wholeNumber(options.prefetch ?? 0, 'prefetch', 0, PREFETCH_MAX),
    leaseMs: toMs(options.lease ?? 0, 'lease'),
    timeoutMs: toMs(options.timeout ?? '1h', 'timeout'),
    graceMs: toMs(options.timeoutGrace ?? '30s', 'timeoutGrace'),
    stopTimeoutMs: toMs(options.stopTimeout ?? '25s', 'stopTimeout'),
    onDisconnect: oneOf(options.onDisconnect ?? 'expire', 'onDisconnect', ON_DISCONNECT),
  };
  return toShares(toQueues(queues), options).map((share): Lane => {
    const pool = limits && !isMany ? new ChildPool(handler, share.concurrency, limits) : undefined;
    const calls = isMany
      ? handler.toCalls(options, share.concurrency, client.tracing)
      : forOneJob(client, toInnermost(handler, pool, share.queues), options);
    if (calls.maxJobs !== undefined) calls.handler = watchStart(calls.handler, share.queues);
    return { ...common, ...share, pool, calls };
  }) as [Lane, ...Lane[]];
}
