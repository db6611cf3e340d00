// Runs a handler for each job of some queues.

import { inspect } from 'node:util';
import type { Client } from './client';
import type { HoldfastError } from './errors';
import type { Handler } from './handler';
import { ForManyJobs, type JobsHandler, type JobsWorkerOptions } from './jobs_handler';
import type { LoopSetup } from './loop_setup';
import type { WorkLoop } from './work_loop';
import { NO_COUNTS } from './work_reports';
import { type WorkerOptions, toSetup } from './worker_options';

export interface WorkerStatus {
  /**
   * `stuck`: at least `concurrency` handlers are abandoned, though the worker still takes jobs.
   * `blocked`: see that field. The worker is alive, and a restart does not help.
   * `failed`: the worker ended because a retry cannot help.
   */
  state: 'connecting' | 'working' | 'stuck' | 'closing' | 'closed' | 'failed' | 'blocked';
  /** Calls of the handler. */
  running: number;
  /** Handlers that still run 30 s after their timeout or the end of their lease. */
  abandoned: number;
  /**
   * The queues whose jobs wait for room for their follow-ups, each with its limit: `OUTBOX_FULL`,
   * `DISK_FULL` or `IDENTITY_LIMIT`. Absent if there are none.
   */
  blocked?: Record<string, string>;
  /** Since the start. `lost`: the job was cancelled, or its lease ended before it was settled. */
  counts: {
    done: number;
    failed: number;
    returned: number;
    buried: number;
    lost: number;
    suspended: number;
  };
  error: HoldfastError | undefined;
}

/**
 * Starts at once and ends with `close`. It does not handle the system's signals.
 *
 * A handler that still runs 30 s after its timeout, a cancel or the end of its lease is abandoned:
 * its job fails, and the next job gets its slot. At 1,000 such handlers, `run` rejects with
 * `WORKER_STUCK`.
 *
 * A separate thread renews the leases. If the event loop is still blocked 30 s after a job's
 * timeout, that thread fails the job, gives back the jobs that wait, and writes a line to standard
 * error. Until the loop runs again, it reports the worker as stuck on a second stream, so `holdfast
 * workers` lists the worker twice.
 *
 * If a handler calls `process.exit()`, the worker logs the event `exit` with the running jobs. They
 * run again when their leases end.
 */
export class Worker<T = unknown> {
  /** @internal */
  readonly setup: Omit<LoopSetup, 'onOver'>;
  private readonly loop: WorkLoop | undefined;
  private readonly over: Promise<void>;
  private end: () => void = () => undefined;
  private state: 'open' | 'closing' | 'closed' = 'open';

  constructor(
    client: Client,
    queues: string | string[],
    handler: Handler<T> | string | URL,
    options: WorkerOptions = {},
  ) {
    if (typeof (client as Partial<Client> | null | undefined)?.work !== 'function') {
      throw new TypeError('client: the arguments of Worker are (client, queues, handler, options)');
    }
    this.setup = toSetup(client, queues, handler, options);
    if (this.setup.queues.length === 0) throw new TypeError('queues: a worker needs a queue');
    this.over = new Promise((resolve) => (this.end = resolve));
    this.loop = client.work(this, { ...this.setup, onOver: () => this.closed() });
  }

  /**
   * Starts a worker whose handler gets many jobs of one queue at once, for example for one bulk
   * insert. A call starts when it has `maxJobs` jobs, or its first job has waited for `maxWait`.
   *
   * The worker renews all leases, also while it collects. `close` gives back the jobs that are only
   * collected. Events are still about single jobs. With `openTelemetry`, each call has one span
   * with links to the producers. `middleware` and `processes` are TypeErrors.
   */
  static jobs<T = unknown>(
    client: Client,
    queues: string | string[],
    handler: JobsHandler<T>,
    options?: JobsWorkerOptions,
  ): Worker<T> {
    return new Worker<T>(client, queues, new ForManyJobs(handler) as never, options);
  }

  /**
   * Resolves once the worker is closed; rejects if it ended because a retry cannot help. If a
   * handler still blocks the event loop a minute after its timeout, the process is killed.
   */
  async run(): Promise<void> {
    this.loop?.watchForBlocks('kill');
    await this.over;
    if (this.loop?.failure !== undefined) throw this.loop.failure;
  }

  /**
   * Takes no more jobs and lets the running ones finish. Always completes, even without a server,
   * at the latest 4 s after `stopTimeout`.
   */
  async close(): Promise<void> {
    if (this.state === 'open') this.state = 'closing';
    if (this.loop === undefined) {
      await this.setup.pool?.close();
      this.closed();
    } else {
      this.loop.stop();
    }
    await this.over;
  }

  /** @internal Shortens `stopTimeout` to at most 1 s. */
  hurry(): void {
    if (this.loop) this.loop.options.stopTimeoutMs = Math.min(this.setup.stopTimeoutMs, 1_000);
  }

  /** For health checks. */
  status(): WorkerStatus {
    const error = this.loop?.failure;
    const connected = this.loop?.connection.stream !== undefined;
    const waits = this.loop?.completions.blocked;
    const blocked = waits?.size ? waits.limits : undefined;
    const working = blocked === undefined ? 'working' : 'blocked';
    const open = this.loop?.running.stuck ? 'stuck' : connected ? working : 'connecting';
    return {
      state: error !== undefined ? 'failed' : this.state === 'open' ? open : this.state,
      running: this.loop?.running.active.size ?? 0,
      abandoned: this.loop?.running.abandoned.size ?? 0,
      ...(blocked && { blocked }),
      counts: { ...(this.loop?.counts ?? NO_COUNTS) },
      error,
    };
  }

  private closed(): void {
    this.state = 'closed';
    this.end();
  }

  /**
   * For `console.log`. Open streams have the token in their headers.
   * @internal
   */
  [inspect.custom](): string {
    return `Worker ${inspect(this.status())}`;
  }
}
