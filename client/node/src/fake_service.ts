// Answers the calls of a client from the state of the fake, with the errors of the server.

import { fromDuration, toDuration, toTimestamp } from './duration';
import { Unavailable, fromStatus } from './errors';
import { refusal } from './fake_errors';
import { checkRequest } from './fake_rules';
import { FakeSchedules } from './fake_schedules';
import type { Status } from './generated/google/rpc/status';
import { type Job, type JobSpec, JobState, type Lease } from './generated/holdfast/v1/job';
import type { EnqueueResult } from './generated/holdfast/v1/enqueue';
import type { Queue } from './generated/holdfast/v1/queue';
import { ReleaseMode } from './generated/holdfast/v1/settle';
import { sizeOf } from './job_spec';
import type { RequestOf, ResponseOf, UnaryMethod } from './node';
import type { Service } from './nodes';
import { OPTION_TABLE } from './option_table';
import { NEW_CLUSTER_POLICY } from './retry_policy';
import type { FakeState, StoredJob, StoredQueue } from './fake_state';

type Answers = { [M in UnaryMethod]?: (request: RequestOf<M>) => ResponseOf<M> };

interface Results {
  results: { error: Status | undefined }[];
}

const NO_JOB = (): Status => refusal('NOT_FOUND', 'JOB_NOT_FOUND', 'there is no such job');

/** The options whose default is not 0. */
function defaultOptions(): Queue {
  const fields: Record<string, unknown> = {};
  for (const [name, option] of Object.entries(OPTION_TABLE)) {
    if (option.kind === 'duration' && option.defaultMs) fields[name] = toDuration(option.defaultMs);
    if (option.kind === 'count' && option.default) fields[name] = BigInt(option.default);
  }
  return fields;
}

export class FakeService implements Service {
  /** False: every call fails, as without a connection. */
  connected = true;
  readonly schedules: FakeSchedules;
  private readonly answers: Answers;

  constructor(private readonly state: FakeState) {
    this.schedules = new FakeSchedules(state, (queue, spec) => this.add(queue, spec));
    this.answers = {
      ...this.schedules.answers(),
      ...this.jobAnswers(),
      ...this.leaseAnswers(),
      ...this.queueAnswers(),
    };
  }

  call<M extends UnaryMethod>(method: M, request: RequestOf<M>): Promise<ResponseOf<M>> {
    return new Promise((resolve) => {
      if (!this.connected) {
        const options = { reason: 'NODE_UNAVAILABLE', code: 'UNAVAILABLE', retryable: true };
        throw new Unavailable(`${method}: the fake is disconnected`, options);
      }
      const answer = this.answers[method];
      if (answer === undefined) {
        throw new Error(`the fake does not model the call ${method}; use startTemporaryNode`);
      }
      checkRequest(method, request);
      resolve(answer(request));
    });
  }

  close(): void {
    this.connected = false;
  }

  toMessage(job: StoredJob): Job {
    const reserved = job.state === JobState.RESERVED;
    return {
      id: BigInt(job.id),
      queue: job.queue,
      state: job.state,
      priority: job.priority,
      body: Buffer.from(job.spec.body ?? []),
      attributes: { ...job.spec.attributes },
      dedupKey: job.spec.dedupKey ?? '',
      lease: reserved ? { jobId: BigInt(job.id), token: job.token } : undefined,
      leaseExpireTime: reserved ? toTimestamp(job.until) : undefined,
      leaseDuration: toDuration(job.leaseMs),
      createTime: toTimestamp(job.createdAt),
      readyTime: job.state === JobState.DELAYED ? toTimestamp(job.until) : undefined,
      buriedReason: job.buriedReason,
      attempts: job.attempts,
      failures: job.failures,
      failureRecords: [...job.failureRecords],
      leaseRemaining: reserved ? toDuration(job.until - this.state.now) : undefined,
    };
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
      enqueue: ({ queue = '', jobs = [] }) => ({
        results: jobs.map((spec) => this.add(queue, spec)),
      }),
      peek: ({ jobId, next }) => {
        const found =
          next === undefined
            ? state.jobs.get(Number(jobId))
            : state.list(next.queue ?? '', next.state ?? JobState.READY)[0];
        if (found === undefined) throw fromStatus(NO_JOB());
        return { job: this.toMessage(found) };
      },
      listJobs: ({ queue = '', state: wanted = JobState.READY }) => {
        this.find(queue);
        return { jobs: state.list(queue, wanted).map((job) => this.toMessage(job)) };
      },
      kick: ({ queue = '', maxJobs = 0 }) => {
        this.find(queue);
        const buried = state.list(queue, JobState.BURIED);
        const all = buried.length > 0 ? buried : state.list(queue, JobState.DELAYED);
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
      deleteJobs: ({ jobIds, cancelReserved }) =>
        each(jobIds, (job) => {
          if (job.state === JobState.RESERVED && !cancelReserved) {
            return refusal('FAILED_PRECONDITION', 'JOB_RESERVED', 'a worker has the job');
          }
          state.jobs.delete(job.id);
          return undefined;
        }),
    };
  }

  private leaseAnswers(): Answers {
    const { state } = this;
    const each = (leases: Lease[] = [], act: (job: StoredJob) => void): Results => ({
      results: leases.map(({ jobId, token }) => {
        const job = state.jobs.get(Number(jobId));
        if (job === undefined) return { error: NO_JOB() };
        if (job.state !== JobState.RESERVED || job.token !== token) {
          return { error: refusal('FAILED_PRECONDITION', 'LEASE_INVALID', 'the lease has ended') };
        }
        act(job);
        return { error: undefined };
      }),
    });
    return {
      reserve: ({ queues = [], maxJobs, lease }) => {
        const jobs: Job[] = [];
        while (jobs.length < (maxJobs || 1)) {
          const job = state.reserve(queues, fromDuration(lease));
          if (job === undefined) break;
          jobs.push(this.toMessage(job));
        }
        return { jobs };
      },
      delete: ({ leases }) => each(leases, (job) => state.jobs.delete(job.id)),
      release: ({ leases, mode, delay, priority, failure, holdQueue }) =>
        each(leases, (job) => {
          const queue = state.queue(job.queue);
          queue.heldUntil = Math.max(queue.heldUntil, state.now + fromDuration(holdQueue));
          job.priority = priority ?? job.priority;
          const delayMs = delay && fromDuration(delay);
          if (mode === ReleaseMode.FAIL) state.failByWorker(job, failure, delayMs);
          else state.comeBack(job, delayMs ?? 0);
        }),
      touch: ({ leases, lease }) =>
        each(leases, (job) => (job.until = state.now + (fromDuration(lease) || job.leaseMs))),
      bury: ({ leases, priority, failure }) =>
        each(leases, (job) => {
          job.priority = priority ?? job.priority;
          state.buryByWorker(job, failure);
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
      for (const job of jobs) state.jobs.delete(job.id);
      return { deletedJobs: BigInt(jobs.length) };
    };
    return {
      getQueue: ({ name = '' }) => this.describe(this.find(name)),
      updateQueue: ({ queue = {}, updateMask = [] }) => {
        const stored = state.queue(queue.name ?? '');
        const paths = updateMask.map((path) =>
          path.replace(/_(.)/g, (_all, letter: string) => letter.toUpperCase()),
        );
        const changed = Object.entries(queue).filter(([name]) => paths.includes(name));
        stored.options = { ...stored.options, ...Object.fromEntries(changed) };
        return this.describe(stored);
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
          .map((queue) => this.describe(queue)),
      }),
      deleteQueue: ({ name = '' }) => {
        const answer = purge(name, []);
        state.queues.delete(name);
        return answer;
      },
      purgeQueue: ({ queue = '', states = [] }) => purge(queue, states),
      pauseQueue: ({ queue = '', duration }) => {
        state.queue(queue).pausedUntil = duration ? state.now + fromDuration(duration) : Infinity;
        return {};
      },
      resumeQueue: ({ queue = '' }) => {
        Object.assign(this.find(queue), { pausedUntil: 0, heldUntil: 0 });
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
    return { jobId: BigInt(this.state.add(queue, spec, sizeOf(spec))) };
  }

  private find(name: string): StoredQueue {
    const queue = this.state.queues.get(name);
    if (queue === undefined) {
      throw fromStatus(refusal('NOT_FOUND', 'QUEUE_NOT_FOUND', `there is no queue ${name}`));
    }
    return queue;
  }

  private describe(queue: StoredQueue): Queue {
    const { state } = this;
    const jobs = [...state.jobs.values()].filter((job) => job.queue === queue.name);
    const count = (wanted: JobState): bigint =>
      BigInt(jobs.filter((job) => job.state === wanted).length);
    return {
      ...defaultOptions(),
      ...queue.options,
      name: queue.name,
      createTime: toTimestamp(queue.createdAt),
      paused: queue.pausedUntil > state.now,
      holdEndTime: queue.heldUntil > state.now ? toTimestamp(queue.heldUntil) : undefined,
      counts: {
        ready: count(JobState.READY),
        delayed: count(JobState.DELAYED),
        reserved: count(JobState.RESERVED),
        buried: count(JobState.BURIED),
        bytes: BigInt(jobs.reduce((sum, job) => sum + job.bytes, 0)),
        totalEnqueued: BigInt(queue.enqueued),
        totalDeleted: BigInt(queue.enqueued - jobs.length),
        totalTimeouts: BigInt(queue.timeouts),
      },
    };
  }
}
