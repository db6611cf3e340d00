// Answers the calls of a client from the state of the fake, with the errors of the server.

import { fromDuration, toDuration } from '../model/duration';
import { Unavailable, fromStatus } from '../model/errors';
import { refusal } from './fake_errors';
import { matches } from './fake_history';
import { toJobMessage, toQueueMessage } from './fake_messages';
import { notModelled } from './fake_modelled';
import { type StoredJob, type StoredQueue, setOptions } from './fake_records';
import { checkRequest } from './fake_rules';
import { FakeSchedules } from './fake_schedules';
import { FakeWorkflows } from './fake_workflows';
import type { Status } from '../generated/google/rpc/status';
import { JobOutcome, type JobSpec, JobState, type Lease } from '../generated/holdfast/v1/job';
import type { EnqueueResult } from '../generated/holdfast/v1/enqueue';
import { KickFrom } from '../generated/holdfast/v1/holdfast';
import type { JobGroup } from '../generated/holdfast/v1/queue';
import { ReleaseMode } from '../generated/holdfast/v1/settle';
import { sizeOf } from '../model/job_spec';
import type { RequestOf, ResponseOf, UnaryMethod } from '../transport/node';
import type { Service } from '../transport/nodes';
import { NEW_CLUSTER_POLICY } from '../client/retry_policy';
import type { FakeState } from './fake_state';

type Answers = { [M in UnaryMethod]?: (request: RequestOf<M>) => ResponseOf<M> };

interface Results {
  results: { error: Status | undefined }[];
}

const READS = /^(get|list|peek)/;
const NO_JOB = (): Status => refusal('NOT_FOUND', 'JOB_NOT_FOUND', 'there is no such job');

export class FakeService implements Service {
  /** False: every call fails, as without a connection. */
  connected = true;
  readonly schedules: FakeSchedules;
  private readonly workflows: FakeWorkflows;
  private readonly answers: Answers;

  constructor(private readonly state: FakeState) {
    this.schedules = new FakeSchedules(state, (queue, spec) => this.add(queue, spec));
    this.workflows = new FakeWorkflows(state, (queue, spec) => this.add(queue, spec));
    this.answers = {
      getBatch: (key) => this.workflows.find(key).message,
      listBatches: (request) => ({ batches: this.workflows.list(request) }),
      cancelBatch: (key) => this.workflows.cancel(this.workflows.find(key)),
      ...this.schedules.answers(),
      ...this.jobAnswers(),
      ...this.leaseAnswers(),
      ...this.queueAnswers(),
    };
  }

  call<M extends UnaryMethod>(method: M, request: RequestOf<M>): Promise<ResponseOf<M>> {
    return new Promise((resolve) => {
      this.refuseIfDisconnected(method);
      const answer = this.answers[method];
      if (answer === undefined) throw notModelled(`the call ${method}`);
      checkRequest(method, request);
      resolve(answer(request));
      if (READS.test(method)) return;
      this.state.deliver();
      if (method !== 'enqueue') this.state.updateTurns();
    });
  }

  close(): void {
    this.connected = false;
  }

  refuseIfDisconnected(method: UnaryMethod): void {
    if (this.connected) return;
    const options = { reason: 'NODE_UNAVAILABLE', code: 'UNAVAILABLE', retryable: true };
    throw new Unavailable(`${method}: the fake is disconnected`, options);
  }

  /** A job or a record. */
  findJob(id: number): StoredJob {
    const job = this.state.jobs.get(id) ?? this.state.history.records.get(id);
    if (job === undefined) throw fromStatus(NO_JOB());
    return job;
  }

  private rerun({
    queue,
    spec,
    priority,
    leaseMs,
    keepMs,
    end,
  }: StoredJob): ResponseOf<'rerunJob'> {
    if (end === undefined) {
      throw fromStatus(
        refusal('FAILED_PRECONDITION', 'JOB_NOT_FINISHED', 'the job has not finished'),
      );
    }
    const { body, attributes, typedAttributes, group } = spec;
    const kept = { body, attributes, typedAttributes, group, priority };
    const spans = { lease: toDuration(leaseMs), keepFinished: toDuration(keepMs) };
    const { error, jobId } = this.add(queue, { ...kept, ...spans });
    if (error !== undefined) throw fromStatus(error);
    return { jobId, queue };
  }

  private jobAnswers(): Answers {
    const { state } = this;
    const each = (ids: bigint[] = [], act: (job: StoredJob) => Status | undefined): Results => ({
      results: ids.map((id) => {
        const job = state.jobs.get(Number(id));
        return { error: job === undefined ? NO_JOB() : act(job) };
      }),
    });
    return {
      enqueue: (request) => this.workflows.enqueue(request),
      rerunJob: ({ jobId }) => this.rerun(this.findJob(Number(jobId))),
      peek: ({ jobId, withFinished }) => {
        const found = this.findJob(Number(jobId));
        if (found.end && !withFinished) throw fromStatus(NO_JOB());
        return { job: toJobMessage(state, found) };
      },
      listJobs: ({ queue = '', state: wanted = JobState.READY, filter }) => {
        this.find(queue);
        const all =
          wanted === JobState.FINISHED ? state.history.of(queue) : state.list(queue, wanted);
        const jobs = all.filter((job) => matches(job, filter));
        return { jobs: jobs.map((job) => toJobMessage(state, job)) };
      },
      listGroups: ({ queue = '', name, prefix = '', onlyWaiting }) => {
        const stored = this.find(queue);
        const all = stored.groups.describe(state.view(stored));
        const named = all.filter(
          (one) => (!name || one.name === name) && one.name?.startsWith(prefix),
        );
        const hasJobs = (one: JobGroup): unknown =>
          one.ready || one.delayed || one.reserved || one.buried;
        return { groups: named.filter((one) => one.wait || (!onlyWaiting && hasJobs(one))) };
      },
      kick: ({ queue = '', maxJobs = 0, from }) => {
        this.find(queue);
        const buried = state.list(queue, JobState.BURIED);
        const takesDelayed =
          from === KickFrom.DELAYED ||
          (from === KickFrom.BURIED_ELSE_DELAYED && buried.length === 0);
        const all = takesDelayed ? state.list(queue, JobState.DELAYED) : buried;
        const kicked = all.slice(0, maxJobs);
        for (const job of kicked) state.kick(job);
        return { kickedJobs: BigInt(kicked.length) };
      },
      kickJobs: ({ jobIds }) =>
        each(jobIds, (job) => {
          if (job.state !== JobState.BURIED && job.state !== JobState.DELAYED) {
            return refusal('FAILED_PRECONDITION', 'JOB_NOT_KICKABLE', 'neither buried nor delayed');
          }
          state.kick(job);
          return undefined;
        }),
      deleteJobs: ({ jobIds, cancelReserved, keepFinished }) =>
        each(jobIds, (job) => {
          if (job.state === JobState.RESERVED && !cancelReserved) {
            return refusal('FAILED_PRECONDITION', 'JOB_RESERVED', 'a worker has the job');
          }
          job.keepMs = Math.max(job.keepMs, fromDuration(keepFinished));
          state.delete(job);
          return undefined;
        }),
    };
  }

  private leaseAnswers(): Answers {
    const { state } = this;
    const each = (leases: Lease[] = [], act: (job: StoredJob, i: number) => void): Results => ({
      results: leases.map(({ jobId, token }, i) => {
        const job = state.jobs.get(Number(jobId));
        if (job === undefined) return { error: NO_JOB() };
        if (job.state !== JobState.RESERVED || job.token !== token) {
          return { error: refusal('FAILED_PRECONDITION', 'LEASE_INVALID', 'the lease has ended') };
        }
        act(job, i);
        return { error: undefined };
      }),
    });
    return {
      reserve: ({ queues = [], maxJobs, lease }) => {
        const jobs = state.reserve(queues, maxJobs || 1, fromDuration(lease));
        return { jobs: jobs.map((job) => toJobMessage(state, job)) };
      },
      delete: ({ leases, results, worker }) =>
        each(leases, (job, i) =>
          state.delete(job, { outcome: JobOutcome.DONE, result: results?.[i], worker }),
        ),
      complete: (request) =>
        each([request.lease ?? {}], (job) => this.workflows.complete(job, request)),
      release: ({ leases, mode, delay, priority, failure, holdQueue, holdGroup }) =>
        each(leases, (job) => {
          const queue = state.queue(job.queue);
          queue.heldUntil = Math.max(queue.heldUntil, state.now + fromDuration(holdQueue));
          job.priority = priority ?? job.priority;
          const delayMs = delay && fromDuration(delay);
          if (mode === ReleaseMode.FAIL) state.failByWorker(job, failure, delayMs);
          else state.comeBack(job, delayMs ?? 0);
          if (fromDuration(holdGroup) > 0) state.holdGroup(job, fromDuration(holdGroup));
        }),
      touch: ({ leases, lease }) =>
        each(leases, (job) => (job.until = state.now + (fromDuration(lease) || job.leaseMs))),
      bury: ({ leases, priority, failure, attemptsExhausted }) =>
        each(leases, (job) => {
          job.priority = priority ?? job.priority;
          if (attemptsExhausted) state.exhaust(job, failure);
          else state.buryByWorker(job, failure);
        }),
    };
  }

  private queueAnswers(): Answers {
    const { state } = this;
    const purge = (queue: string, states: JobState[]): { deletedJobs: bigint } => {
      this.find(queue);
      const jobs = [...state.jobs.values()].filter(
        (job) => job.queue === queue && (states.length === 0 || states.includes(job.state)),
      );
      for (const job of jobs) state.delete(job, { outcome: JobOutcome.PURGED });
      const records = states.includes(JobState.FINISHED) ? state.history.of(queue) : [];
      for (const { id } of records) state.history.records.delete(id);
      return { deletedJobs: BigInt(jobs.length + records.length) };
    };
    return {
      getQueue: ({ name = '' }) => toQueueMessage(state, this.find(name)),
      updateQueue: ({ queue = {}, updateMask = [], expectedRevision }) => {
        if (expectedRevision && expectedRevision !== state.queues.get(queue.name ?? '')?.revision) {
          throw fromStatus(refusal('ABORTED', 'QUEUE_CHANGED', 'the queue has another revision'));
        }
        const stored = state.queue(queue.name ?? '');
        const paths = updateMask.map((path) =>
          path.replace(/_(.)/g, (_all, letter: string) => letter.toUpperCase()),
        );
        const changed = Object.entries(queue).filter(([name]) => paths.includes(name));
        setOptions(stored, Object.fromEntries(changed));
        return toQueueMessage(state, stored);
      },
      // Only to complete a queue's own policy. In a queue without one, the worker's backoff applies.
      getQueueDefaults: () => ({ retryPolicy: NEW_CLUSTER_POLICY }),
      updateQueueDefaults: () => {
        throw new Error('FakeHoldfast has no cluster defaults to change; use startTemporaryNode');
      },
      listQueues: ({ prefix = '' }) => ({
        queues: [...state.queues.values()]
          .filter(({ name }) => name.startsWith(prefix))
          .sort((a, b) => (a.name < b.name ? -1 : 1))
          .map((queue) => toQueueMessage(state, queue)),
      }),
      deleteQueue: ({ name = '' }) => {
        const answer = purge(name, []);
        purge(name, [JobState.FINISHED]);
        state.queues.delete(name);
        this.workflows.forget(name);
        return answer;
      },
      purgeQueue: ({ queue = '', states = [], forgetDedupKeys }) => {
        const { dedup } = this.find(queue);
        for (const [key, { until }] of dedup) {
          if (forgetDedupKeys && until !== Infinity) dedup.delete(key);
        }
        return purge(queue, states);
      },
      pauseQueue: ({ queue = '', duration }) => {
        state.queue(queue).pausedUntil = duration ? state.now + fromDuration(duration) : Infinity;
        return {};
      },
      resumeQueue: ({ queue = '' }) => {
        Object.assign(this.find(queue), { pausedUntil: 0, heldUntil: 0 }).groups.holds.clear();
        return {};
      },
    };
  }

  private add(queue: string, spec: JobSpec): EnqueueResult {
    const earlier = this.state.repeated(queue, spec);
    if (earlier !== undefined) return { jobId: BigInt(earlier), deduplicated: true };
    const { maxJobs = 0n, maxBytes = 0n } = this.state.queue(queue).options;
    const jobs = [...this.state.jobs.values()].filter((job) => job.queue === queue);
    const bytes = jobs.reduce((sum, job) => sum + job.bytes, sizeOf(spec));
    if (maxJobs > 0n && jobs.length >= Number(maxJobs)) {
      return { error: refusal('RESOURCE_EXHAUSTED', 'QUEUE_FULL_JOBS', 'the queue is full') };
    }
    if (maxBytes > 0n && bytes > Number(maxBytes)) {
      return { error: refusal('RESOURCE_EXHAUSTED', 'QUEUE_FULL_BYTES', 'the queue is full') };
    }
    return { jobId: BigInt(this.state.add(queue, spec)) };
  }

  private find(name: string): StoredQueue {
    const queue = this.state.queues.get(name);
    if (queue === undefined) {
      throw fromStatus(refusal('NOT_FOUND', 'QUEUE_NOT_FOUND', `there is no queue ${name}`));
    }
    return queue;
  }
}
