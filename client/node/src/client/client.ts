// The connection of a program to a cluster.

import { Batch } from './batch';
import { type BatchOptions, toBatchSpec } from './calls/batches';
import { CLIENT_OPTIONS, type ClientOptions, checkTlsNames } from './client_options';
import { type Codec, PLAIN_JSON, toCodec } from '../model/codec';
import { Credentials } from '../transport/credentials';
import { fromDuration, toDuration, toMs } from '../model/duration';
import { type Endpoint, parseEndpoints, toText as endpointText } from '../transport/endpoints';
import { type EnvironmentOptions, readEnvironment } from './environment';
import { type HoldfastError, closedError } from '../model/errors';
import { type Report, guarded } from '../job/events';
import type { Duration } from '../generated/google/protobuf/duration';
import type { JobSpec } from '../generated/holdfast/v1/job';
import { checkWait } from '../job/handler_start';
import { KEEP_MS } from './calls/history';
import { encodeItem, encodeItems } from '../model/item';
import { ENQUEUE_OPTIONS, type EnqueueOptions, refuseJobName } from '../model/job_spec';
import { Leases } from '../job/renewal/leases';
import { KEEP_MS_MAX } from '../model/limits';
import type { LoopSetup } from '../worker/loop_setup';
import { type RequestOf, type ResponseOf, type UnaryMethod, checkCall } from '../transport/methods';
import { Nodes, type Service } from '../transport/nodes';
import { LATE_MS, Polls } from './polls';
import { type BulkCall, type EnqueueResult, Producer, type ProducerLimits } from './producer';
import { TaskCommands } from './calls/tasks';
import { type Tracing, toTracing } from '../job/tracing';
import { optional, tagOf, toFlag, toFunction, toText, wholeNumber } from '../model/values';
import {
  ENQUEUE_AND_WAIT_OPTIONS,
  type EnqueueAndWaitOptions,
  Waits,
  type Watch,
  resultOf,
} from './waits';
import type { Warn } from '../model/warning_log';
import { Warnings } from '../model/warnings';
import { WorkLoop } from '../worker/work_loop';
import type { Worker } from '../worker/worker';

/** A job that is checked and ready to be sent. */
interface Prepared {
  spec: JobSpec;
  timeoutMs: number;
}

/**
 * Create one per process. It connects when it is first used.
 *
 * **Options** of all calls are checked like this:
 *
 * - Null and undefined mean "not set", but `updateQueue` and `updateGroup` reject null. `false` in
 *   place of the options, as from `urgent && { priority: 0 }`, sets none.
 * - A number as a name, a group, a dedup key or an attribute becomes its digits. Any other value of
 *   the wrong type is a TypeError.
 * - A misspelled option, or one of BullMQ or pg-boss that Holdfast lacks, is a TypeError that says
 *   what to use. Any other unknown option logs one warning, but those two updates reject it.
 *
 * **TLS.** An endpoint with `https://` is a TypeError. So is an unknown option that asks for TLS,
 * such as `useTls`, `ca`, `credentials`, `insecure: false` or `protocol: 'https'`, unless you also
 * set `tls`. With a token, `tls: ''` is a TypeError too. `console.log` never shows the token of a
 * client or a worker.
 */
export class Client extends TaskCommands {
  /** @internal */
  readonly report: Report;
  /** @internal */
  readonly codec: Codec;
  /** @internal */
  readonly inject: ClientOptions['inject'];
  /** @internal */
  readonly tracing: Tracing;
  /** @internal */
  readonly warningLog: Warnings;
  /** @internal */
  readonly giveWarning: Warn;
  /** @internal */
  protected readonly waits: Waits;
  private readonly endpoints: Endpoint[];
  private readonly credentials: Credentials;
  /** @internal */
  protected readonly timeoutMs: number;
  private readonly followLeaders: boolean;
  private readonly limits: ProducerLimits;
  private readonly workers = new Set<Worker<never>>();
  private cluster: Service | undefined;
  private producer: Producer | undefined;
  private polls: Polls | undefined;
  private leases: Leases | undefined;
  private ended: Promise<void> | undefined;
  private over = false;

  /** `endpoints`: all nodes, such as `'node-1:7400, node-2:7400'`. */
  constructor(endpoints: string | string[] = '127.0.0.1:7400', given: ClientOptions = {}) {
    super();
    this.endpoints = parseEndpoints(endpoints);
    checkTlsNames(given);
    const options = CLIENT_OPTIONS.read(given);
    this.codec = optional(toCodec, options.codec, 'codec') ?? PLAIN_JSON;
    this.tracing = toTracing(options);
    this.inject = this.tracing.inject;
    this.credentials = new Credentials(options.tls, options.token);
    this.timeoutMs = toMs(options.timeout ?? '15s', 'timeout');
    this.followLeaders = toFlag(options.followLeaders ?? true, 'followLeaders');
    const { maxBufferedJobs = 10_000, maxBufferedBytes = 64 << 20 } = options;
    this.limits = {
      jobsMax: wholeNumber(maxBufferedJobs, 'maxBufferedJobs', 1, 1e7),
      bytesMax: wholeNumber(maxBufferedBytes, 'maxBufferedBytes', 1, 2 ** 40),
    };
    this.report = guarded(optional(toFunction, options.onEvent, 'onEvent'));
    this.warningLog = new Warnings(options);
    this.giveWarning = this.warningLog.check;
    this.waits = new Waits(() => this.watch(), this.codec);
  }

  /**
   * Creates a client from the variables of the `holdfast` command: HOLDFAST_ENDPOINT,
   * HOLDFAST_USE_TLS, HOLDFAST_CA, HOLDFAST_CERT, HOLDFAST_KEY, HOLDFAST_SERVER_NAME, HOLDFAST_TOKEN
   * and HOLDFAST_TOKEN_FILE. An empty variable counts as unset, and an unusable one is a TypeError.
   *
   * A CA, a certificate or a server name implies TLS. The token file wins over HOLDFAST_TOKEN. If
   * it holds a JWT, the client reads it again for each call. Options win over variables.
   */
  static fromEnvironment(options?: EnvironmentOptions): Client {
    return new this(...readEnvironment(options));
  }

  /**
   * For `console.log`. Open streams have the token in their headers.
   * @internal
   */
  [Symbol.for('nodejs.util.inspect.custom')](): string {
    return `${this.constructor.name} { ${this.endpoints.map(endpointText).join(', ')} }`;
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
   * Without a codec, `data` is sent as JSON, and a Buffer, Uint8Array or ArrayBuffer unchanged.
   *
   * The call copies the data, so you can reuse a buffer at once. A value that JSON would lose is a
   * TypeError that names its place and its type, also in follow-ups and outbox rows:
   *
   * - A value with `toJSON` is converted as usual, so a Date arrives as text. An invalid date is
   *   rejected, also one of Day.js, Luxon or Moment.
   * - A nested Buffer arrives as `{ type: 'Buffer', data: [...] }`, or as a Uint8Array with
   *   TypedJson.
   * - Map, Set, Blob, BigInt, Error, promises, nested typed arrays, functions, NaN, undefined in an
   *   array, and objects whose keys are all symbols are rejected.
   * - An instance of a class sends its public fields. It is rejected if all its state is private,
   *   or if a getter or an accessor method exposes a private field that is not a cache.
   * - Inherited fields and the named properties of an array are left out. The value is rejected if
   *   it has nothing else.
   * - A message of `google-protobuf` is rejected. Send its `serializeBinary()` or `toObject()`.
   *
   * BullMQ's `(queue, name, data)` is a TypeError. A call counts as that if its data is a short
   * text that looks like a name, and its third argument is not an object or has a field that is not
   * an option. So `enqueue('mail', 'welcome', { delay: 5 })` is valid.
   */
  async enqueue(
    queue: string,
    data?: unknown,
    options?: EnqueueOptions,
    ...more: never[]
  ): Promise<number> {
    return (await this.enqueueWithResult(queue, data, options, ...more)).id;
  }

  /** Like `enqueue`, and also says whether the job was a duplicate. */
  async enqueueWithResult(
    queue: string,
    data?: unknown,
    options?: EnqueueOptions,
    ...more: never[]
  ): Promise<EnqueueResult> {
    refuseJobName(data, options, more);
    const name = toText(queue, 'queue');
    return this.send(name, this.prepare(name, data, ENQUEUE_OPTIONS.read(options)));
  }

  /**
   * Adds a job, and resolves with what its handler returns. Rejects as `enqueue` and `waitForJob`
   * do. Once the job is added, the error has its `jobId`.
   *
   * The job's record is kept for at least 5 minutes, or for `timeout` if that is longer.
   */
  async enqueueAndWait<R = unknown>(
    queue: string,
    data?: unknown,
    options?: EnqueueAndWaitOptions,
  ): Promise<R> {
    const { signal, onProgress, ...set } = ENQUEUE_AND_WAIT_OPTIONS.read(options);
    refuseJobName(data, options && { ...options, signal: undefined, onProgress: undefined }, []);
    const name = toText(queue, 'queue');
    const { spec, timeout } = encodeItem(name, data, set, this);
    checkWait(name, this.warningLog.log);
    const waitMs = optional(toMs, timeout, 'timeout');
    const keepMs = Math.max(KEEP_MS, Math.min(waitMs ?? 0, KEEP_MS_MAX));
    spec.keepFinished = toDuration(Math.max(keepMs, fromDuration(spec.keepFinished)));
    const timeoutMs = Math.min(this.timeoutMs, (waitMs ?? Infinity) + LATE_MS);
    const job = async (): Promise<number> => (await this.send(name, { spec, timeoutMs })).id;
    return resultOf(await this.waits.run({ job, timeout, signal, onProgress })) as R;
  }

  /**
   * Adds a job for each item, which is data or an `Item`, and returns their ids in order. If an
   * item cannot be encoded, none is sent. If the server refuses some, the others are still added.
   * In both cases the error has the `results` of all items.
   *
   * Each item is encoded before the next is read, so a generator may reuse one object. One
   * `dedupKey` for several items is rejected, unless they replace each other.
   */
  async enqueueMany(
    queue: string,
    items: Iterable<unknown>,
    options?: EnqueueOptions,
  ): Promise<number[]> {
    return (await this.enqueueManyWithResults(queue, items, options)).map(({ id }) => id);
  }

  /** Like `enqueueMany`, and also says which jobs were duplicates. */
  async enqueueManyWithResults(
    queue: string,
    items: Iterable<unknown>,
    options?: EnqueueOptions,
  ): Promise<EnqueueResult[]> {
    return this.sendMany(toText(queue, 'queue'), items, options);
  }

  /**
   * Returns an object that adds jobs to a batch. The first add opens the batch, and `close` lets it
   * end. `name`: within the queue; by default a random one.
   */
  batch(queue: string, options?: BatchOptions): Batch;
  batch(queue: string, name: string | undefined, options?: BatchOptions): Batch;
  batch(queue: string, second?: string | BatchOptions, third?: BatchOptions): Batch {
    const target = toText(queue, 'queue');
    // The id of a database is an object too, but has a text of its own.
    const unnamed = tagOf(second) === 'Object' && !('toJSON' in (second as object));
    const spec = unnamed
      ? toBatchSpec(undefined, second as BatchOptions, this)
      : toBatchSpec(second, third, this);
    return new Batch(this.service, target, spec, (call) => {
      const producer = new Producer(call, this.limits);
      return {
        one: async (data, options) => {
          refuseJobName(data, options, []);
          const job = this.prepare(target, data, ENQUEUE_OPTIONS.read(options));
          return this.send(target, job, producer);
        },
        many: (items, options) => this.sendMany(target, items, options, producer),
      };
    });
  }

  /**
   * Makes any unary call of the services Holdfast, Schedules, Push and Manage, with failover and a
   * request id. Names are those of the .proto files, in camel case. The errors of single items stay
   * in the response.
   *
   * Use it for fields that have no option, such as `mustExist`, `allowLate` and `noteStart`, or to
   * ask why a job waits: `call('why', { jobId: 17n })`.
   *
   * Bytes are a Buffer, 64-bit numbers a bigint, enums their number, and durations `{ seconds,
   * nanos }`. An unknown field of the request is a TypeError, but only TypeScript finds one in a
   * nested message.
   */
  async call<M extends UnaryMethod>(method: M, request: RequestOf<M>): Promise<ResponseOf<M>> {
    checkCall(method, request);
    const { wait, requestId } = request as { wait?: Duration; requestId?: string };
    const options = { waitMs: fromDuration(wait), requestId: requestId || undefined };
    return this.service.call(method, request, options);
  }

  /** Closes its workers, finishes open enqueues, ends its waits and disconnects. Always completes. */
  close(): Promise<void> {
    this.ended ??= this.end();
    return this.ended;
  }

  /**
   * Starts one loop of a Worker. Undefined: it does not run by itself.
   * @internal
   */
  work(worker: Worker<never>, setup: LoopSetup): WorkLoop | undefined {
    if (this.ended !== undefined) throw closedError('the client');
    this.leases ??= new Leases(this.endpoints, this.credentials);
    this.workers.add(worker);
    const { service } = this;
    return service instanceof Nodes ? new WorkLoop(service, this.leases, setup) : undefined;
  }

  /**
   * For a Worker that has ended.
   * @internal
   */
  forget(worker: Worker<never>): void {
    this.workers.delete(worker);
  }

  /** @internal */
  protected open(): Service {
    const { followLeaders } = this;
    return new Nodes(this.endpoints, this.credentials, this.timeoutMs, this.report, {
      followLeaders,
      warnings: this.warningLog,
    });
  }

  /** @internal */
  protected watch(): Watch {
    if (!(this.service instanceof Nodes)) throw new TypeError('a wait needs a cluster');
    return (this.polls ??= new Polls(this.service, this.timeoutMs)).watch();
  }

  private prepare(queue: string, item: unknown, shared: EnqueueOptions): Prepared {
    const { spec, timeout } = encodeItem(queue, item, shared, this);
    return { spec, timeoutMs: optional(toMs, timeout, 'timeout') ?? this.timeoutMs };
  }

  private async sendMany(
    name: string,
    items: Iterable<unknown>,
    options: EnqueueOptions | undefined,
    producer?: Producer,
  ): Promise<EnqueueResult[]> {
    const shared = ENQUEUE_OPTIONS.read(options);
    const jobs = encodeItems(items, shared, (item) => this.prepare(name, item, shared));
    const bulk = this.warningLog.rejected === '' ? undefined : {};
    const settled = await Promise.allSettled(
      jobs.map((job) => this.send(name, job, producer, bulk)),
    );
    const added = settled.flatMap((one) => (one.status === 'fulfilled' ? one.value : []));
    if (added.length === jobs.length) return added;
    const results = settled.map((one) =>
      one.status === 'fulfilled' ? one.value.id : (one.reason as HoldfastError),
    );
    const refused = results.find((result) => typeof result !== 'number') as HoldfastError;
    refused.results = results;
    throw refused;
  }

  /** `producer`: that of a batch. */
  private send(
    queue: string,
    { spec, timeoutMs }: Prepared,
    producer?: Producer,
    bulk?: BulkCall,
  ): Promise<EnqueueResult> {
    // While workers close, their handlers may still add jobs.
    if (this.over) return Promise.reject(closedError('the client'));
    this.producer ??= new Producer(
      (request, options) => this.service.call('enqueue', request, options),
      this.limits,
    );
    return (producer ?? this.producer).add(queue, spec, timeoutMs, bulk);
  }

  private async end(): Promise<void> {
    await Promise.all([...this.workers].map((worker) => worker.close()));
    this.over = true;
    await this.producer?.close();
    this.waits.close();
    this.cluster?.close();
    await this.leases?.close();
  }
}
