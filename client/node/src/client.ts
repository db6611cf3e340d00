// The connection of a program to a cluster.

import { Credentials, type TlsOptions, type Token } from './credentials';
import { type Span, toMs } from './duration';
import { type Endpoint, parseEndpoints } from './endpoints';
import { type HoldfastError, closedError } from './errors';
import { type HoldfastEvent, type Report, guarded } from './events';
import { type EnqueueOptions, toJobSpec } from './job_spec';
import { Leases } from './leases';
import { Nodes, type Service } from './nodes';
import { wholeNumber } from './numbers';
import { Producer, type ProducerLimits } from './producer';
import { ScheduleCommands } from './schedule_commands';
import { type LoopSetup, WorkLoop } from './work_loop';
import type { Worker } from './worker';

export interface ClientOptions {
  /** How long each call may take, including retries. By default 15 s. */
  timeout?: Span;
  /** `true`, or certificates. By default connections are not encrypted. */
  tls?: boolean | TlsOptions;
  /** Sent with each call as a bearer token. A function is called before each call. */
  token?: Token | undefined;
  /** How many jobs may be unanswered before `enqueue` waits. By default 10,000. */
  maxBufferedJobs?: number;
  /** The same in bytes. By default 64 MiB. */
  maxBufferedBytes?: number;
  /** Adds attributes to each job, such as the context of a trace. */
  inject?: (attributes: Record<string, string>) => void;
  /** By default problems are written to standard error. */
  onEvent?: (event: HoldfastEvent) => void;
}

/** Create one per process. It connects when it is first used. */
export class Client extends ScheduleCommands {
  /** @internal */
  readonly report: Report;
  private readonly options: ClientOptions;
  private readonly endpoints: Endpoint[];
  private readonly credentials: Credentials;
  private readonly timeoutMs: number;
  private readonly limits: ProducerLimits;
  private readonly workers = new Set<Worker<never>>();
  private cluster: Service | undefined;
  private producer: Producer | undefined;
  private leases: Leases | undefined;
  private ended: Promise<void> | undefined;
  private over = false;

  /** `endpoints`: all nodes, such as `'node-1:7400, node-2:7400'`. */
  constructor(endpoints: string | string[] = '127.0.0.1:7400', options: ClientOptions = {}) {
    super();
    this.endpoints = parseEndpoints(endpoints);
    this.options = options;
    this.credentials = new Credentials(options.tls, options.token);
    this.timeoutMs = toMs(options.timeout ?? '15s', 'timeout');
    const { maxBufferedJobs = 10_000, maxBufferedBytes = 64 << 20 } = options;
    this.limits = {
      jobsMax: wholeNumber(maxBufferedJobs, 'maxBufferedJobs', 1, 1e7),
      bytesMax: wholeNumber(maxBufferedBytes, 'maxBufferedBytes', 1, 2 ** 40),
    };
    this.report = guarded(options.onEvent);
  }

  /** @internal */
  override get service(): Service {
    this.cluster ??= this.open();
    return this.cluster;
  }

  /**
   * Adds a job and resolves with its id when the job is on disk on a majority of the nodes. Waits
   * while too many jobs are unanswered. An error with `outcomeKnown` promises that the job was not
   * added.
   *
   * `data` is sent as JSON, and a Buffer or Uint8Array unchanged.
   */
  async enqueue(queue: string, data?: unknown, options: EnqueueOptions = {}): Promise<number> {
    // While workers close, their handlers may still add jobs.
    if (this.over) throw closedError('the client');
    const attributes = { ...options.attributes };
    this.options.inject?.(attributes);
    this.producer ??= new Producer(this.service, this.limits);
    const timeoutMs =
      options.timeout === undefined ? this.timeoutMs : toMs(options.timeout, 'timeout');
    return this.producer.add(queue, toJobSpec(data, { ...options, attributes }), timeoutMs);
  }

  /**
   * Adds a job for each item, with the same options, and returns their ids in order. If some are
   * refused, the others are still added: the first error has the `results` of all.
   */
  async enqueueMany(
    queue: string,
    items: Iterable<unknown>,
    options: EnqueueOptions = {},
  ): Promise<number[]> {
    const added = Array.from(items, (data) => this.enqueue(queue, data, options));
    const results = (await Promise.allSettled(added)).map((result) =>
      result.status === 'fulfilled' ? result.value : (result.reason as HoldfastError),
    );
    const refused = results.find((result) => typeof result !== 'number');
    if (refused === undefined) return results as number[];
    refused.results = results;
    throw refused;
  }

  /** Closes its workers, waits for open `enqueue` calls and disconnects. Always completes. */
  close(): Promise<void> {
    this.ended ??= this.end();
    return this.ended;
  }

  /**
   * For Worker. Undefined: it does not run by itself.
   * @internal
   */
  work(worker: Worker<never>, setup: LoopSetup): WorkLoop | undefined {
    if (this.ended !== undefined) throw closedError('the client');
    this.leases ??= new Leases(this.endpoints, this.credentials);
    this.workers.add(worker);
    const { onOver } = setup;
    const { service } = this;
    if (!(service instanceof Nodes)) return undefined;
    return new WorkLoop(service, this.leases, {
      ...setup,
      onOver: () => {
        this.workers.delete(worker);
        onOver();
      },
    });
  }

  /** @internal */
  protected open(): Service {
    return new Nodes(this.endpoints, this.credentials, this.timeoutMs, this.report);
  }

  private async end(): Promise<void> {
    await Promise.all([...this.workers].map((worker) => worker.close()));
    this.over = true;
    await this.producer?.close();
    this.cluster?.close();
    await this.leases?.close();
  }
}
