// The connection of a program to a cluster. The methods' comments are the library's reference, and
// the modules in calls/ do the work.

import type { Duration } from '../generated/google/protobuf/duration';
import { type Report, guarded } from '../job/events';
import type { Job } from '../job/job';
import type { JobInfo, Progress } from '../job/job_info';
import type { Lease } from '../job/lease_argument';
import { Leases } from '../job/renewal/leases';
import { type Tracing, toTracing } from '../job/tracing';
import { type Codec, PLAIN_JSON, toCodec } from '../model/codec';
import { type Span, fromDuration, toMs } from '../model/duration';
import { type HoldfastError, closedError } from '../model/errors';
import type { FollowUp } from '../model/follow_ups';
import type { ChildKey, JobKey } from '../model/job_key';
import type { EnqueueOptions } from '../model/job_spec';
import type { PushInfo, PushStatus, Subscription } from '../model/push_info';
import type { Subscriber } from '../model/subscribers';
import type { Task } from '../model/task_info';
import { optional, toFlag, toFunction, toText, wholeNumber } from '../model/values';
import type { Warn } from '../model/warning_log';
import { Warnings } from '../model/warnings';
import type { BatchInfo } from '../model/workflow_info';
import { Credentials } from '../transport/credentials';
import { type Endpoint, parseEndpoints, toText as endpointText } from '../transport/endpoints';
import { type RequestOf, type ResponseOf, type UnaryMethod, checkCall } from '../transport/methods';
import { Nodes, type Service } from '../transport/nodes';
import type { Backend, ClientWorker, WorkerLink } from './backend';
import type { Batch } from './batch';
import * as batchCalls from './calls/batches';
import type { BatchOptions } from './calls/batches';
import * as enqueueCalls from './calls/enqueue';
import * as groupCalls from './calls/groups';
import type { GroupInfo, GroupName, ListGroupsOptions, UpdateGroupOptions } from './calls/groups';
import * as historyCalls from './calls/history';
import type { EditJobOptions, GetJobOptions, ListJobsOptions } from './calls/history';
import * as jobCalls from './calls/jobs';
import type { CompleteOptions, KickOptions, ReleaseOptions, ReserveOptions } from './calls/jobs';
import * as pushCalls from './calls/push';
import type { PushOptions, RotatePushSecretOptions } from './calls/push';
import * as queueCalls from './calls/queues';
import type { JobState, PurgeOptions, QueueInfo, UpdateQueueOptions } from './calls/queues';
import * as scheduleCalls from './calls/schedules';
import type { ScheduleInfo, ScheduleOptions, Timing } from './calls/schedules';
import * as stepCalls from './calls/steps';
import type { ListWorkflowsOptions, SendOptions, StepInfo } from './calls/steps';
import * as taskCalls from './calls/tasks';
import { CLIENT_OPTIONS, type ClientOptions, checkTlsNames } from './client_options';
import { ClusterBackend } from './cluster_backend';
import { type EnvironmentOptions, readEnvironment } from './environment';
import type { PendingJob } from './pending_jobs';
import type { EnqueueResult } from './producer';
import { Sender } from './sender';
import type { TaskJobState, TaskOptions } from './task_spec';
import {
  type EnqueueAndWaitOptions,
  type WaitForProgressOptions,
  type WaitOptions,
  Waits,
} from './waits';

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
export class Client {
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
  readonly waits: Waits;
  /** @internal */
  readonly sender: Sender;
  /** @internal */
  readonly timeoutMs: number;
  private readonly endpoints: Endpoint[];
  private readonly credentials: Credentials;
  private readonly followLeaders: boolean;
  private readonly workers = new Set<ClientWorker>();
  private opened: Backend | undefined;
  private ended: Promise<void> | undefined;

  /** `endpoints`: all nodes, such as `'node-1:7400, node-2:7400'`. */
  constructor(endpoints: string | string[] = '127.0.0.1:7400', given: ClientOptions = {}) {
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
    const limits = {
      jobsMax: wholeNumber(maxBufferedJobs, 'maxBufferedJobs', 1, 1e7),
      bytesMax: wholeNumber(maxBufferedBytes, 'maxBufferedBytes', 1, 2 ** 40),
    };
    this.sender = new Sender(() => this.service, limits);
    this.report = guarded(optional(toFunction, options.onEvent, 'onEvent'));
    this.warningLog = new Warnings(options);
    this.giveWarning = this.warningLog.check;
    this.waits = new Waits(() => this.backend.watch(), this.codec);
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
  get backend(): Backend {
    return (this.opened ??= this.open());
  }

  /** @internal */
  get service(): Service {
    return this.backend.service;
  }

  // Adding jobs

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
  enqueueWithResult(
    queue: string,
    data?: unknown,
    options?: EnqueueOptions,
    ...more: never[]
  ): Promise<EnqueueResult> {
    return enqueueCalls.enqueueWithResult(this, queue, data, options, more);
  }

  /**
   * Like `enqueue`, inside a transaction of any database: the job waits until you release it. If
   * this rejects, roll the transaction back.
   */
  enqueuePending(
    queue: string,
    data?: unknown,
    options?: EnqueueOptions,
    ...more: never[]
  ): Promise<PendingJob> {
    return enqueueCalls.enqueuePending(this, queue, data, options, more);
  }

  /**
   * Adds a job, and resolves with what its handler returns. Rejects as `enqueue` and `waitForJob`
   * do. Once the job is added, the error has its `jobId`.
   *
   * The job's record is kept for at least 5 minutes, or for `timeout` if that is longer.
   */
  enqueueAndWait<R = unknown>(
    queue: string,
    data?: unknown,
    options?: EnqueueAndWaitOptions,
  ): Promise<R> {
    return enqueueCalls.enqueueAndWait(this, queue, data, options);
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
    return enqueueCalls.sendMany(this, toText(queue, 'queue'), items, options);
  }

  /**
   * Returns an object that adds jobs to a batch. The first add opens the batch, and `close` lets it
   * end. `name`: within the queue; by default a random one.
   */
  batch(queue: string, options?: BatchOptions): Batch;
  batch(queue: string, name: string | undefined, options?: BatchOptions): Batch;
  batch(queue: string, second?: string | BatchOptions, third?: BatchOptions): Batch {
    return enqueueCalls.batch(this, queue, second, third);
  }

  // Queues

  getQueue(name: string): Promise<QueueInfo> {
    return queueCalls.getQueue(this, name);
  }

  /** Sets the given options and leaves the others. Creates the queue if necessary. */
  updateQueue(name: string, options: UpdateQueueOptions): Promise<QueueInfo> {
    return queueCalls.updateQueue(this, name, options);
  }

  /** All queues by name, or those whose names begin with `prefix`. */
  listQueues(prefix = ''): AsyncGenerator<QueueInfo, void, undefined> {
    return queueCalls.listQueues(this, prefix);
  }

  /** Deletes the queue, its options and all its jobs. Returns how many jobs there were. */
  deleteQueue(name: string): Promise<number> {
    return queueCalls.deleteQueue(this, name);
  }

  /** Deletes all jobs, or those in `states`. Only `finished` deletes records. Returns how many. */
  purgeQueue(
    queue: string,
    states: (JobState | 'finished')[] = [],
    options?: PurgeOptions,
  ): Promise<number> {
    return queueCalls.purgeQueue(this, queue, states, options);
  }

  /** Stops handing out jobs of the queue, for a while or until `resumeQueue`. */
  pauseQueue(queue: string, duration?: Span): Promise<void> {
    return queueCalls.pauseQueue(this, queue, duration);
  }

  resumeQueue(queue: string): Promise<void> {
    return queueCalls.resumeQueue(this, queue);
  }

  // Groups

  /** The groups of a queue, by name. */
  listGroups(
    queue: string,
    options: ListGroupsOptions = {},
  ): AsyncGenerator<GroupInfo, void, undefined> {
    return groupCalls.listGroups(this, queue, options);
  }

  /**
   * Gives one group its own limits. Sets the given ones and leaves the others. The group need not
   * have jobs, and the queue is created if necessary. Running jobs are not affected.
   *
   * Rejects with `TOO_MANY_OVERRIDES` if 100,000 other groups of the queue have limits or a pause.
   */
  updateGroup(queue: string, group: GroupName, options: UpdateGroupOptions): Promise<GroupInfo> {
    return groupCalls.updateGroup(this, queue, group, options);
  }

  /** Stops handing out the group's jobs until `resumeGroup`. Producers can still enqueue. */
  pauseGroup(queue: string, group: GroupName): Promise<GroupInfo> {
    return groupCalls.pauseGroup(this, queue, group);
  }

  /** Ends the group's pause, and keeps its limits. `resumeQueue` does not end that pause. */
  resumeGroup(queue: string, group: GroupName): Promise<GroupInfo> {
    return groupCalls.resumeGroup(this, queue, group);
  }

  // Looking at jobs, and waiting for them

  /**
   * Finds a job by its id, by `{ queue, dedupKey }`, or by `{ queue, parentId, step }`. A finished
   * job is not found, unless you ask for its record with `withFinished`.
   */
  getJob(id: number | JobKey | ChildKey, options?: GetJobOptions): Promise<JobInfo> {
    return historyCalls.getJob(this, id, options);
  }

  /** The jobs of one state, the next one first. Finished jobs come in the order of their ends. */
  listJobs(
    queue: string,
    state: JobState | 'finished',
    options: ListJobsOptions = {},
  ): AsyncGenerator<JobInfo, void, undefined> {
    return historyCalls.listJobs(this, queue, state, options);
  }

  /**
   * Resolves with the result of a job when it is done. Follows a job that is replaced. Rejects with
   * JobFailed, ResultLost or WaitTimeout. The job needs a record: see `keepFinished`. If it
   * finished without one before the wait began, the reason is `JOB_NOT_FOUND`. Closing the client
   * ends the wait, but not the job.
   *
   * With `{ queue, dedupKey }`, it waits for the job that has the key now, even if that job frees
   * the key meanwhile.
   *
   * If no node answers, the wait ends up to 2 s after its timeout, or after 5 minutes if it has
   * none. A client can have 100,000 waits, which use separate connections.
   */
  waitForJob<R = unknown>(id: number | JobKey | ChildKey, options?: WaitOptions): Promise<R> {
    return historyCalls.waitForJob(this, id, options);
  }

  /** Resolves with the job's progress when it is new. Undefined: the job is finished or buried. */
  waitForProgress(
    id: number | JobKey | ChildKey,
    options?: WaitForProgressOptions,
  ): Promise<Progress | undefined> {
    return historyCalls.waitForProgress(this, id, options);
  }

  /**
   * Removes a job in any state, and keeps its record for at least 5 minutes. A handler that runs it
   * gets its signal. False: there is no such job, or it has finished.
   *
   * With `{ queue, dedupKey }`, the permission `enqueue` is enough. A retry of the call never
   * removes a later job with that key.
   */
  cancelJob(id: number | JobKey | ChildKey): Promise<boolean> {
    return historyCalls.cancelJob(this, id);
  }

  /** Enqueues a copy of a finished job from its record, and resolves with the copy's id. */
  rerunJob(id: number): Promise<number> {
    return historyCalls.rerunJob(this, id);
  }

  /**
   * Replaces a failed job by a changed copy that is ready, and resolves with the copy's id. There
   * are never two jobs or none. The copy has no attempts or failures, and keeps all that you do not
   * change.
   *
   * The job must be buried, be a dead letter or wait for a retry, and be no part of a workflow.
   * Otherwise the call rejects with `JOB_NOT_KICKABLE`. It needs the permissions `manage`,
   * `inspect` and `enqueue`.
   */
  editJob(queue: string, id: number, options: EditJobOptions): Promise<number> {
    return historyCalls.editJob(this, queue, id, options);
  }

  // Workflows

  /**
   * The jobs that have steps and no parent, in one queue or in all. They have no body, attributes
   * or dedup key: use `getJob` for those. A workflow that changes its state meanwhile may be
   * missed, or be listed twice.
   */
  listWorkflows(
    queue = '',
    options?: ListWorkflowsOptions,
  ): AsyncGenerator<JobInfo, void, undefined> {
    return stepCalls.listWorkflows(this, queue, options);
  }

  /** The rows of a job's steps, or of its record, oldest first. */
  listSteps(id: number): Promise<StepInfo[]> {
    return stepCalls.listSteps(this, id);
  }

  /**
   * Finishes a job as done without a lease, for example to answer an approval. Resolves with its
   * id. `result` goes to its parent and its record, as if a handler had returned it.
   *
   * Rejects with `JOB_RESERVED` while a worker has the job. Rejects with `JOB_NOT_FOUND` if it has
   * ended, or is a child that its parent has not called yet. Use `send` for such an answer. A
   * result that cannot be encoded or has more than 256 KiB is a TypeError.
   */
  finishJob(id: number | JobKey | ChildKey, options?: { result?: unknown }): Promise<number> {
    return stepCalls.finishJob(this, id, options);
  }

  /**
   * Sends a message to a workflow, where it waits for `job.receive(name)`. Resolves with the job's
   * id once the message is stored. Retries never add it twice.
   *
   * Rejects with `JOB_NOT_FOUND` if the job has ended, and with `TOO_MANY_MESSAGES` if it has 1,000
   * unread ones. Data that cannot be encoded or has more than 256 KiB is a TypeError.
   */
  send(
    to: number | JobKey | ChildKey,
    name: string,
    data?: unknown,
    options?: SendOptions,
  ): Promise<number> {
    return stepCalls.send(this, to, name, data, options);
  }

  // Single jobs and their leases

  /**
   * Makes up to `maxJobs` buried jobs ready. A job stays buried if an unfinished one has its dedup
   * key; see the guard `kick_doubles_job`.
   */
  kick(queue: string, maxJobs: number, options?: KickOptions): Promise<number> {
    return jobCalls.kick(this, queue, maxJobs, options);
  }

  /**
   * Makes buried or delayed jobs ready. For each: undefined, or why it was not done. For one job,
   * `steps` names failed steps that run again, although its handler has acted on their failure.
   */
  kickJobs(ids: number[], options?: { steps?: string[] }): Promise<(HoldfastError | undefined)[]> {
    return jobCalls.kickJobs(this, ids, options);
  }

  /** Deletes jobs without a lease. For each: undefined, or why it was not done. */
  deleteJobs(
    ids: number[],
    options: { cancelReserved?: boolean } = {},
  ): Promise<(HoldfastError | undefined)[]> {
    return jobCalls.deleteJobs(this, ids, options);
  }

  /**
   * Leases jobs without a Worker. The caller renews the leases with `touch`, and ends them with
   * `delete`, `release` or `bury`.
   */
  reserve<T = unknown>(queues: string | string[], options: ReserveOptions = {}): Promise<Job<T>[]> {
    return jobCalls.reserve(this, queues, options);
  }

  /**
   * Deletes the job, because its work is done. The jobs that `job.followUp` has noted are added.
   * `result` is what the job has produced, as a handler would return it.
   */
  delete(lease: Lease, options?: { result?: unknown }): Promise<void> {
    return jobCalls.deleteLeased(this, lease, options);
  }

  /**
   * Ends the lease and adds jobs, all or nothing: those of `job.followUp`, then `followUps`.
   * Only the mode 'delete' adds those of `job.followUp`.
   * Rejects with QueueFull if the outbox is full. The lease is then still valid.
   */
  complete(lease: Lease, followUps: FollowUp[] = [], options: CompleteOptions = {}): Promise<void> {
    return jobCalls.complete(this, lease, followUps, options);
  }

  /** Gives the job back. */
  release(lease: Lease, options: ReleaseOptions = {}): Promise<void> {
    return jobCalls.release(this, lease, options);
  }

  /**
   * Renews the lease, with the same length or another.
   *
   * Fires the job's signal if it was cancelled in a queue with `cancelMode: 'wait'`. Any other call
   * on the lease then ends the job, and rejects with `JOB_NOT_FOUND`.
   */
  touch(lease: Lease, length?: Span): Promise<void> {
    return jobCalls.touch(this, lease, length);
  }

  /** Sets the job aside until someone kicks or deletes it. `error` is kept with the job. */
  bury(lease: Lease, options: { error?: unknown } = {}): Promise<void> {
    return jobCalls.bury(this, lease, options);
  }

  // Schedules

  /** Creates or changes a schedule. A repeat changes nothing, so call it at every start. */
  putSchedule(
    queue: string,
    name: string,
    data: unknown,
    options: ScheduleOptions,
  ): Promise<ScheduleInfo> {
    return scheduleCalls.putSchedule(this, queue, name, data, options);
  }

  getSchedule(queue: string, name: string): Promise<ScheduleInfo> {
    return scheduleCalls.getSchedule(this, queue, name);
  }

  /** The schedules of one queue, or of all queues. */
  listSchedules(queue = ''): AsyncGenerator<ScheduleInfo, void, undefined> {
    return scheduleCalls.listSchedules(this, queue);
  }

  /** The jobs that the schedule has enqueued stay. */
  deleteSchedule(queue: string, name: string): Promise<void> {
    return scheduleCalls.deleteSchedule(this, queue, name);
  }

  /** Ticks during the pause do not run later. */
  pauseSchedule(queue: string, name: string): Promise<void> {
    return scheduleCalls.pauseSchedule(this, queue, name);
  }

  resumeSchedule(queue: string, name: string): Promise<void> {
    return scheduleCalls.resumeSchedule(this, queue, name);
  }

  /** Enqueues the job now and returns its id, or that of the unfinished job with `noOverlap`. */
  runSchedule(queue: string, name: string): Promise<number> {
    return scheduleCalls.runSchedule(this, queue, name);
  }

  /** Returns the next ticks of a timing, up to 100, without saving anything. */
  previewSchedule(timing: Timing, count = 5): Promise<Date[]> {
    return scheduleCalls.previewSchedule(this, timing, count);
  }

  // Push

  /**
   * Turns pushing on, or sets the given settings and leaves the others. A repeat changes nothing,
   * so call it at every start. The result has the secrets.
   *
   * To edit the subscribers, read them with `showSecrets: true`: redacted ones are rejected.
   */
  updatePush(queue: string, options: PushOptions): Promise<PushInfo> {
    return pushCalls.updatePush(this, queue, options);
  }

  /**
   * Adds one subscriber, or replaces the one with the same name, and leaves the others. Turns
   * pushing on if necessary. A repeat changes nothing, so call it at every start.
   */
  subscribe(topic: string, subscriber: Subscriber | string | URL): Promise<Subscription> {
    return pushCalls.subscribe(this, topic, subscriber);
  }

  /** Removes one subscriber. False: there is none, perhaps because an earlier try has succeeded. */
  unsubscribe(topic: string, name: string): Promise<boolean> {
    return pushCalls.unsubscribe(this, topic, name);
  }

  /**
   * Undefined: the queue does not push. `showSecrets` needs the permission `manage`.
   * `showActivity` adds each subscriber's pace and hold, which can take a second.
   */
  getPush(
    queue: string,
    options?: { showSecrets?: boolean; showActivity?: boolean },
  ): Promise<PushInfo | undefined> {
    return pushCalls.getPush(this, queue, options);
  }

  /** Turns pushing off, and forgets the settings and secrets. The jobs stay. */
  deletePush(queue: string): Promise<void> {
    return pushCalls.deletePush(this, queue);
  }

  /** Adds a secret, and returns it. */
  rotatePushSecret(queue: string, options?: RotatePushSecretOptions): Promise<string> {
    return pushCalls.rotatePushSecret(this, queue, options);
  }

  /** Like `rotatePushSecret`, for one subscriber of a queue with `secretPerSubscriber`. */
  rotateSubscriberSecret(
    queue: string,
    subscriber: string,
    options?: RotatePushSecretOptions,
  ): Promise<string> {
    return pushCalls.rotateSubscriberSecret(this, queue, subscriber, options);
  }

  /** One status for each subscriber of a job or its record. Empty: it is not pushed. */
  getPushStatus(id: number): Promise<PushStatus[]> {
    return pushCalls.getPushStatus(this, id);
  }

  /**
   * Finishes a push that was answered with 202. The arguments are the values of the request's
   * headers `Holdfast-Ack` and `Holdfast-Subscriber`. `LeaseLost`: its time is over.
   *
   * `JOB_NOT_FOUND` can mean that an earlier try of this call has succeeded.
   */
  ackPush(ack: string, subscriber?: string): Promise<void> {
    return pushCalls.ackPush(this, ack, subscriber);
  }

  // Batches

  getBatch(queue: string, name: string): Promise<BatchInfo> {
    return batchCalls.getBatch(this, queue, name);
  }

  /** The batches of one queue or of all, by queue and name. */
  listBatches(
    queue?: string,
    options: { onlyRunning?: boolean } = {},
  ): AsyncGenerator<BatchInfo, void, undefined> {
    return batchCalls.listBatches(this, queue, options);
  }

  /** Closes a batch and deletes its pending jobs, running ones too. Then `onEnd` is added. */
  cancelBatch(queue: string, name: string): Promise<BatchInfo> {
    return batchCalls.cancelBatch(this, queue, name);
  }

  // Bulk tasks

  /**
   * Starts a task that moves jobs to another queue, by default the buried ones. There they have new
   * ids and no failures. The task runs on the server, and the call resolves without waiting for it.
   */
  moveJobs(queue: string, target: string, options?: TaskOptions): Promise<Task> {
    return taskCalls.moveJobs(this, queue, target, options);
  }

  /**
   * Starts a task that sends dead letters back to the queues that they came from, and skips other
   * jobs. `queue` is the dead-letter queue. The default state is `ready`, in which they arrive.
   */
  sendBackJobs(queue: string, options?: TaskOptions): Promise<Task> {
    return taskCalls.sendBackJobs(this, queue, options);
  }

  /** Starts a task that makes buried jobs ready, or delayed ones with that `state`. */
  retryJobs(queue: string, options?: TaskOptions): Promise<Task> {
    return taskCalls.retryJobs(this, queue, options);
  }

  /** Starts a task that deletes the matching jobs of one state. */
  deleteMatchingJobs(
    queue: string,
    state: TaskJobState,
    options?: Omit<TaskOptions, 'state'>,
  ): Promise<Task> {
    return taskCalls.deleteMatchingJobs(this, queue, state, options);
  }

  /**
   * Resolves with the task when it is done. Rejects with TaskFailed if it failed or was cancelled.
   * After `timeout`, by default none, it rejects with WaitTimeout, and the task continues. If no
   * node responds, it rejects with Unavailable, at most 2 s after `timeout`.
   */
  waitForTask(task: Task | string, options?: { timeout?: Span }): Promise<Task> {
    return taskCalls.waitForTask(this, task, options);
  }

  getTask(task: Task | string): Promise<Task> {
    return taskCalls.getTask(this, task);
  }

  /** The latest 100 tasks, newest first. */
  listTasks(): AsyncGenerator<Task, void, undefined> {
    return taskCalls.listTasks(this);
  }

  /** Stops a task after the batch in flight. Nothing is undone. */
  cancelTask(task: Task | string): Promise<Task> {
    return taskCalls.cancelTask(this, task);
  }

  // The connection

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
    const { wait, requestId, onlyHolds } = request as {
      wait?: Duration;
      requestId?: string;
      onlyHolds?: boolean;
    };
    const level = onlyHolds ? 10 : undefined; // Version 0.5.0 would end a pause too.
    const options = { waitMs: fromDuration(wait), requestId: requestId || undefined, level };
    return this.service.call(method, request, options);
  }

  /** Closes its workers, finishes open enqueues, ends its waits and disconnects. Always completes. */
  close(): Promise<void> {
    this.ended ??= this.end();
    return this.ended;
  }

  /**
   * Returns what one loop of a Worker needs. Undefined: the worker does not run by itself.
   * @internal
   */
  work(worker: ClientWorker): WorkerLink | undefined {
    const link = this.backend.admit(worker);
    if (link === undefined) return undefined;
    if (this.ended !== undefined) throw closedError('the client');
    this.workers.add(worker);
    return link;
  }

  /**
   * For a Worker that has ended.
   * @internal
   */
  forget(worker: ClientWorker): void {
    this.workers.delete(worker);
  }

  /** @internal */
  protected open(): Backend {
    const { endpoints, credentials, timeoutMs, followLeaders, warningLog: warnings } = this;
    const nodes = new Nodes(endpoints, credentials, timeoutMs, this.report, {
      followLeaders,
      warnings,
    });
    return new ClusterBackend(nodes, timeoutMs, () => new Leases(endpoints, credentials));
  }

  private async end(): Promise<void> {
    // While workers close, their handlers may still add jobs.
    await Promise.all([...this.workers].map((worker) => worker.close()));
    await this.sender.close();
    this.waits.close();
    await this.opened?.close();
  }
}
