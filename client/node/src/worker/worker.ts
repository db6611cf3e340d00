// Runs a handler for each job of some queues.

import { inspect } from 'node:util';
import type { Client } from '../client/client';
import type { HoldfastError } from '../model/errors';
import type { Handler } from '../job/handler';
import { ForManyJobs, type JobsHandler, type JobsWorkerOptions } from './jobs_handler';
import type { Lane } from './loop_setup';
import { OptionNames } from '../model/options';
import { type StopWatch, watchPrograms } from './program_watch';
import { AFTER_RUN_MS, AFTER_START_MS, checkSignalsLater } from './signal_check';
import { watchSignals } from './signals';
import { tagOf, toFlag } from '../model/values';
import { WorkLoop } from './work_loop';
import { NO_COUNTS } from './work_reports';
import { type WorkerOptions, toLanes } from './worker_options';

export interface WorkerStatus {
  /**
   * `stuck`: as many handlers are abandoned as their queues have slots. The worker still takes jobs.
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

const RUN_OPTIONS = new OptionNames<{ handleSignals?: boolean }>('run', ['handleSignals']);

/**
 * Starts at once and ends with `close`. It handles signals only if you ask `run` to.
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
  readonly lanes: [Lane, ...Lane[]];
  /** One for each lane. A fake has none. */
  private readonly loops: WorkLoop[] = [];
  private failure: HoldfastError | undefined;
  private stopWatch: StopWatch | undefined;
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
    this.lanes = toLanes(client, queues, handler, options);
    this.over = new Promise((resolve) => {
      this.end = () => {
        this.state = 'closed';
        client.forget(this);
        resolve();
      };
    });
    this.start(client);
    this.checkSignals(AFTER_START_MS);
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
   * Resolves once the worker is closed. Rejects if it ended because a retry cannot help.
   *
   * With `handleSignals: true`, SIGTERM and SIGINT close the worker. A second signal then ends the
   * process at once, unless the program has its own listener.
   *
   * If a handler still blocks the event loop a minute after its timeout, the process is killed.
   */
  async run(options?: { handleSignals?: boolean }): Promise<void> {
    // As a callback, it may get any argument.
    const set = RUN_OPTIONS.read(tagOf(options) === 'Object' ? options : undefined);
    const handles = toFlag(set.handleSignals ?? false, 'handleSignals');
    const unwatch = handles ? watchSignals(() => void this.close()) : undefined;
    this.checkSignals(AFTER_RUN_MS);
    for (const loop of this.loops) loop.watchForBlocks('kill');
    await this.over;
    unwatch?.();
    if (this.failure !== undefined) throw this.failure;
  }

  /**
   * Takes no more jobs and lets the running ones finish. Always completes, even without a server,
   * at the latest 4 s after `stopTimeout`.
   */
  async close(): Promise<void> {
    if (this.state === 'open') this.state = 'closing';
    for (const loop of this.loops) loop.stop();
    if (this.loops.length === 0) {
      await this.lanes[0].pool?.close();
      this.end();
    }
    await this.over;
  }

  /** @internal Shortens `stopTimeout` to at most 1 s. */
  hurry(): void {
    for (const { options } of this.loops) {
      options.stopTimeoutMs = Math.min(options.stopTimeoutMs, 1_000);
    }
  }

  /** For health checks. */
  status(): WorkerStatus {
    const { loops, failure: error } = this;
    const sum = (count: (loop: WorkLoop) => number): number =>
      loops.reduce((total, loop) => total + count(loop), 0);
    const connected = loops.length > 0 && loops.every((loop) => loop.connection.stream);
    const waits = loops.map((loop) => loop.completions.blocked).filter(({ size }) => size > 0);
    const working = waits.length === 0 ? 'working' : 'blocked';
    const isStuck = loops.some((loop) => loop.running.stuck);
    const open = isStuck ? 'stuck' : connected ? working : 'connecting';
    const counts = { ...NO_COUNTS };
    for (const name of Object.keys(counts) as (keyof typeof counts)[]) {
      counts[name] = sum((loop) => loop.counts[name]);
    }
    const limits = waits.flatMap((blocked) => Object.entries(blocked.limits));
    return {
      state: error !== undefined ? 'failed' : this.state === 'open' ? open : this.state,
      running: sum((loop) => loop.running.active.size),
      abandoned: sum((loop) => loop.running.abandoned.size),
      ...(waits.length > 0 && { blocked: Object.fromEntries(limits) }),
      counts,
      error,
    };
  }

  private start(client: Client): void {
    let ended = 0;
    const onOver = (): void => {
      if (++ended !== this.loops.length) return;
      if (this.stopWatch) void this.stopWatch().finally(this.end);
      else this.end();
    };
    const onRefused = (error: HoldfastError): void => this.fail(error);
    try {
      for (const lane of this.lanes) {
        const link = client.work(this);
        if (link === undefined) continue;
        this.loops.push(new WorkLoop(link.nodes, link.leases, { ...lane, onOver, onRefused }));
      }
    } catch (error) {
      // The caller gets no worker to close, so the lanes that have started must not stay.
      void this.close();
      throw error;
    }
    // Child processes notice the signal themselves.
    const [{ pool, host }] = this.lanes;
    if (pool === undefined && this.loops.length > 0)
      this.stopWatch = watchPrograms(host.warningLog.log, () => this.status().running > 0);
  }

  private checkSignals(delayMs: number): void {
    if (this.loops.length === 0) return;
    checkSignalsLater(delayMs, () => this.state === 'open', this.lanes[0].host.warningLog.log);
  }

  /** One lane that cannot continue stops all. */
  private fail(error: HoldfastError): void {
    if (this.failure !== undefined) return;
    this.failure = error;
    const message = `the worker stopped: ${error.message}`;
    this.lanes[0].report({ kind: 'refused', message, error });
    void this.close();
  }

  /**
   * For `console.log`. Open streams have the token in their headers.
   * @internal
   */
  [inspect.custom](): string {
    return `Worker ${inspect(this.status())}`;
  }
}
