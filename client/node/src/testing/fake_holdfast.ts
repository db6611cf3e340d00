// A Holdfast in memory, for the tests of programs that use this library.

import { type JobState as StateName, toState } from '../client/calls/queues';
import { Client } from '../client/client';
import type { ClientOptions } from '../client/client_options';
import { JobState } from '../generated/holdfast/v1/job';
import { Cancellation } from '../job/cancellation';
import type { StepKeeper } from '../job/workflow/keeper';
import { toReport } from '../job/failures';
import { runHandler } from '../job/handler';
import { Job } from '../job/job';
import { type JobInfo, toJobInfo } from '../job/job_info';
import { type Span, toDuration, toMs } from '../model/duration';
import { LeaseLost } from '../model/errors';
import type { ChildKey, JobKey } from '../model/job_key';
import { ENQUEUE_OPTIONS, type EnqueueOptions, toJobSpec } from '../model/job_spec';
import { OptionNames } from '../model/options';
import { optional, toFlag, toText, wholeNumber } from '../model/values';
import type { BatchInfo } from '../model/workflow_info';
import { sendComplete } from '../worker/completion';
import { settleAlone } from '../worker/settlements';
import type { Worker } from '../worker/worker';
import { attributeFields } from './fake_attributes';
import { FakeBackend, laneOf } from './fake_backend';
import { toJobMessage } from './fake_messages';
import { checkModelled, notModelled } from './fake_modelled';
import { checkRequest } from './fake_rules';
import { FakeService } from './fake_service';
import { FakeState } from './fake_state';

export interface DrainOptions {
  /** Treats exceptions of handlers as a worker does. By default the first one fails the test. */
  retry?: boolean;
  /** Fails after this many jobs, in case handlers keep enqueueing. By default 10,000. */
  maxJobs?: number;
}

type MadeJobOptions = EnqueueOptions & { queue?: string; attempt?: number } & Partial<
    Pick<Job, 'batch' | 'origin' | 'endedBatch' | 'envelope'>
  >;

const DRAIN_OPTIONS = new OptionNames<DrainOptions>('drain', ['retry', 'maxJobs']);
const MADE_JOB_OPTIONS = new OptionNames<MadeJobOptions>('makeJob', [
  ...ENQUEUE_OPTIONS.known,
  'queue',
  'attempt',
  'batch',
  'origin',
  'endedBatch',
  'envelope',
]);

function refuseWorkflows(): never {
  throw notModelled('workflows');
}

const NO_WORKFLOWS: StepKeeper = {
  state: refuseWorkflows,
  exchange: refuseWorkflows,
  isLastAttempt: refuseWorkflows,
};

/**
 * Replaces a `Client` in tests. Its workers do not start by themselves: `drain` runs their
 * handlers, one job after the other, and `advance` moves its clock. A wait for a job does both.
 *
 * The fake is frozen. It throws for features that it does not model: test those with
 * `startTemporaryNode`.
 */
export class FakeHoldfast extends Client {
  private readonly state = new FakeState();
  private readonly fake = new FakeService(this.state);
  private readonly running = new Map<number, Cancellation>();

  /** Takes the options of a client, such as `codec` and `inject`. Endpoints are ignored. */
  constructor(options?: ClientOptions);
  constructor(endpoints: string | string[] | undefined, options?: ClientOptions);
  constructor(first?: ClientOptions | string | string[], second?: ClientOptions) {
    super('fake', typeof first === 'object' && !Array.isArray(first) ? first : second);
  }

  /** @internal */
  static override fromEnvironment(): never {
    throw notModelled('fromEnvironment');
  }

  /** The fake's clock. */
  get now(): Date {
    return new Date(this.state.now);
  }

  /** Runs the worker's handler for every job that is ready. Returns how many it ran. */
  async drain<T>(worker: Worker<T>, options: DrainOptions = {}): Promise<number> {
    const set = DRAIN_OPTIONS.read(options);
    const retry = toFlag(set.retry ?? false, 'retry');
    const maxJobs =
      set.maxJobs === Infinity
        ? Infinity
        : wholeNumber(set.maxJobs ?? 10_000, 'maxJobs', 0, Number.MAX_SAFE_INTEGER);
    const { queues, calls, host, rules, name, leaseMs } = laneOf(worker);
    checkRequest('reserve', { queues, lease: toDuration(leaseMs) });
    for (let ran = 0; ; ++ran) {
      const [stored] = this.state.reserve(queues);
      if (stored === undefined) return ran;
      if (ran === maxJobs) throw new Error(`more than ${maxJobs} jobs: do handlers add more?`);
      const cancellation = new Cancellation();
      const job = new Job(toJobMessage(this.state, stored), cancellation, host);
      job.reporter = this.backend.reporterOf(job);
      job.keeper = NO_WORKFLOWS;
      this.running.set(job.id, cancellation);
      let verdict = await runHandler(calls.handler, job);
      job.ended = true;
      this.running.delete(job.id);
      if (verdict.kind === 'done' && job.followUps.length > 0) {
        const end = await sendComplete(this.fake, job, verdict, name, () => false);
        if (typeof end === 'string') continue;
        verdict = end;
      }
      const decided = await rules.apply(job, verdict);
      if (decided.kind === 'suspend') return refuseWorkflows();
      await settleAlone(this.fake, {
        lease: { jobId: BigInt(job.id), token: job.token },
        verdict: decided,
        worker: name,
        failure: 'error' in decided ? toReport(decided.error, job.notes, name) : undefined,
        settled: () => undefined,
      });
      if (verdict.kind === 'fail' && !retry) throw verdict.error;
    }
  }

  /** Moves the clock: delays, leases, ttl, retries and schedules with `every` fall due. */
  advance(span: Span): void {
    this.fake.schedules.advance(toMs(span, 'span'));
    for (const id of this.running.keys()) {
      if (this.state.jobs.get(id)?.state !== JobState.RESERVED)
        this.lose(id, 'its lease has expired');
    }
  }

  /** The jobs of a queue by their ids: all, those of one state, or the records of finished ones. */
  jobs(queue: string, state?: StateName | 'finished'): (JobInfo & { data: unknown })[] {
    const name = toText(queue, 'queue');
    const wanted = optional(toState, state, 'state');
    const stock = state === 'finished' ? this.state.history.records : this.state.jobs;
    return [...stock.values()]
      .sort((a, b) => a.id - b.id)
      .filter((job) => job.queue === name && (wanted === undefined || job.state === wanted))
      .map((stored) => {
        const info = toJobInfo(toJobMessage(this.state, stored), this.codec);
        return Object.defineProperty(info as JobInfo & { data: unknown }, 'data', {
          enumerable: true,
          get: () => this.codec.decode(info.body),
        });
      });
  }

  /** A job that is in no queue, to call a handler with. */
  makeJob<T>(data: T, options: MadeJobOptions = {}): Job<T> {
    const {
      queue = 'fake',
      attempt = 1,
      batch,
      origin,
      endedBatch,
      envelope,
      ...rest
    } = MADE_JOB_OPTIONS.read(options);
    wholeNumber(attempt, 'attempt', 1, 2 ** 32 - 1);
    const spec = toJobSpec(data, rest, this.codec);
    checkModelled('enqueue', { jobs: [spec] });
    const { body, priority, group } = spec;
    const lease = { jobId: 1n, token: BigInt(attempt) };
    const attempts = { attempts: attempt, failures: attempt - 1 };
    const message = {
      id: 1n,
      queue: toText(queue, 'queue'),
      body,
      ...attributeFields(spec),
      priority,
      group,
      lease,
      ...attempts,
    };
    const job = new Job<T>(message, new Cancellation(), this);
    return Object.assign(job, { batch, origin, endedBatch, envelope, keeper: NO_WORKFLOWS });
  }

  /** Ends the lease of a job while its handler runs, as if the worker had lost its connection. */
  expireLease({ id }: { id: number }): void {
    const stored = this.state.jobs.get(id);
    if (stored === undefined || !this.running.has(id)) throw new Error(`job ${id} does not run`);
    this.state.expireLease(stored);
    this.state.deliver();
    this.lose(id, 'its lease has expired');
  }

  /** Deletes a job while its handler runs, as an operator can. */
  cancel({ id }: { id: number }): void {
    if (!this.running.has(id)) throw new Error(`job ${id} does not run`);
    const stored = this.state.jobs.get(id);
    if (stored !== undefined) this.state.delete(stored);
    this.state.deliver();
    this.lose(id, 'it was deleted');
  }

  override async cancelBatch(queue: string, name: string): Promise<BatchInfo> {
    const info = await super.cancelBatch(queue, name);
    this.loseDeleted();
    return info;
  }

  override async cancelJob(id: number | JobKey | ChildKey): Promise<boolean> {
    const cancelled = await super.cancelJob(id);
    this.loseDeleted();
    return cancelled;
  }

  /** Makes every call fail with Unavailable until `connect`. */
  disconnect(): void {
    this.fake.connected = false;
  }

  connect(): void {
    this.fake.connected = true;
  }

  /** @internal */
  protected override open(): FakeBackend {
    return new FakeBackend(this.state, this.fake, this);
  }

  private loseDeleted(): void {
    for (const id of this.running.keys()) {
      if (!this.state.jobs.has(id)) this.lose(id, 'it was deleted');
    }
  }

  private lose(id: number, why: string): void {
    const options = { reason: 'LEASE_INVALID', code: 'FAILED_PRECONDITION' };
    this.running.get(id)?.cancel(new LeaseLost(`job ${id}: ${why}`, options), 'lease');
  }
}
