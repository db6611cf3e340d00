// Runs a handler for each job of some queues.

import { type Backoff, DEFAULT_BACKOFF, DEFAULT_MAX_ATTEMPTS, RetryRules } from './backoff';
import type { Client } from './client';
import { type Span, toMs } from './duration';
import type { HoldfastError } from './errors';
import { type HoldfastEvent, guarded } from './events';
import { type Handler, type Middleware, withMiddleware } from './handler';
import { wholeNumber } from './numbers';
import type { WorkLoop } from './work_loop';

export interface WorkerOptions {
  /** Identifies the worker in `holdfast workers` and the console. By default HOST:PID. */
  name?: string;
  /** How many handlers run at once. By default 10. */
  concurrency?: number;
  /** How many more jobs to hold. By default none, so that other workers get them. */
  prefetch?: number;
  /** How long a job stays leased if this process dies. By default the job's own, 60 s. */
  lease?: Span;
  /** When a handler gets its signal; 30 s later its job fails. By default 1 h; 0: never. */
  timeout?: Span;
  /**
   * For queues without a retry policy: failures after which a job is buried. Without this and
   * `backoff`, the cluster's default policy applies. If it has none, they are 25 and 2 s.
   */
  maxAttempts?: number;
  /** For queues without a retry policy: the first wait, which doubles. */
  backoff?: Backoff;
  /** How long `close` lets handlers finish before it gives them their signal. By default 25 s. */
  stopTimeout?: Span;
  /** `release`: running jobs go to other workers as soon as the connection breaks. */
  onDisconnect?: 'expire' | 'release';
  /** Functions around each handler, the first one outermost. */
  middleware?: Middleware[];
  /** By default problems are written to standard error. */
  onEvent?: (event: HoldfastEvent) => void;
}

export interface WorkerStatus {
  /** `failed`: the worker ended because a retry cannot help. */
  state: 'connecting' | 'working' | 'closing' | 'closed' | 'failed';
  running: number;
  /** Since the start. `lost`: the lease ended before the job was settled. */
  counts: { done: number; failed: number; returned: number; buried: number; lost: number };
  error: HoldfastError | undefined;
}

const CONCURRENCY_MAX = 1_000;
const PREFETCH_MAX = 8_000;

/** Starts at once and ends with `close`. It does not handle the system's signals. */
export class Worker<T = unknown> {
  /** @internal */
  readonly queues: string[];
  /** @internal */
  readonly run_: Handler;
  /** @internal */
  readonly rules: RetryRules;
  private readonly loop: WorkLoop | undefined;
  private readonly over: Promise<void>;
  private end: () => void = () => undefined;
  private state: 'open' | 'closing' | 'closed' = 'open';

  constructor(
    client: Client,
    queues: string | string[],
    handler: Handler<T>,
    options: WorkerOptions = {},
  ) {
    this.queues = [queues].flat();
    if (this.queues.length === 0) throw new TypeError('a worker needs a queue');
    if (typeof handler !== 'function') throw new TypeError('a worker needs a handler');
    this.run_ = withMiddleware(handler as Handler, options.middleware ?? []);
    this.rules = new RetryRules(client.service, {
      maxAttempts: wholeNumber(
        options.maxAttempts ?? DEFAULT_MAX_ATTEMPTS,
        'maxAttempts',
        0,
        2 ** 32 - 1,
      ),
      backoff: options.backoff ?? DEFAULT_BACKOFF,
      chosen: options.maxAttempts !== undefined || options.backoff !== undefined,
    });
    this.over = new Promise((resolve) => (this.end = resolve));
    this.loop = client.work(this, {
      handler: this.run_,
      rules: this.rules,
      report: options.onEvent === undefined ? client.report : guarded(options.onEvent),
      onOver: () => this.closed(),
      name: options.name,
      queues: this.queues,
      concurrency: wholeNumber(options.concurrency ?? 10, 'concurrency', 1, CONCURRENCY_MAX),
      prefetch: wholeNumber(options.prefetch ?? 0, 'prefetch', 0, PREFETCH_MAX),
      leaseMs: toMs(options.lease ?? 0, 'lease'),
      timeoutMs: toMs(options.timeout ?? '1h', 'timeout'),
      stopTimeoutMs: toMs(options.stopTimeout ?? '25s', 'stopTimeout'),
      onDisconnect: options.onDisconnect ?? 'expire',
    });
  }

  /** Resolves once the worker is closed; rejects if it ended because a retry cannot help. */
  async run(): Promise<void> {
    await this.over;
    if (this.loop?.failure !== undefined) throw this.loop.failure;
  }

  /**
   * Takes no more jobs and lets the running ones finish. Always completes, even without a server,
   * at the latest 4 s after `stopTimeout`.
   */
  async close(): Promise<void> {
    if (this.state === 'open') this.state = 'closing';
    if (this.loop === undefined) this.closed();
    else this.loop.stop();
    await this.over;
  }

  /** For health checks. */
  status(): WorkerStatus {
    const error = this.loop?.failure;
    const connected = this.loop?.connection.stream !== undefined;
    const open = connected ? 'working' : 'connecting';
    return {
      state: error !== undefined ? 'failed' : this.state === 'open' ? open : this.state,
      running: this.loop?.running.size ?? 0,
      counts: { ...(this.loop?.counts ?? { done: 0, failed: 0, returned: 0, buried: 0, lost: 0 }) },
      error,
    };
  }

  private closed(): void {
    this.state = 'closed';
    this.end();
  }
}
