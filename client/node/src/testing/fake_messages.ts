// The fake's jobs and queues as the server's messages.

import { toDuration, toTimestamp } from '../model/duration';
import { attributeFields } from './fake_attributes';
import { bytesOf, keepMsOf } from './fake_history';
import type { StoredJob, StoredQueue } from './fake_records';
import type { FakeState } from './fake_state';
import { type Job, JobState } from '../generated/holdfast/v1/job';
import { GroupWait, type Queue } from '../generated/holdfast/v1/queue';
import { fromField } from '../client/option_kinds';
import { OPTION_TABLE } from '../client/option_table';

/** The options that are unset or 0, and whose default is not 0. */
function defaultOptions(options: Queue): Queue {
  const fields: Record<string, unknown> = {};
  for (const [name, option] of Object.entries(OPTION_TABLE)) {
    if (fromField(option, options[name as keyof Queue]) !== 0) continue;
    if (option.kind === 'duration' && option.defaultMs) fields[name] = toDuration(option.defaultMs);
    if (option.kind === 'count' && option.default) fields[name] = BigInt(option.default);
  }
  return fields;
}

export function toJobMessage(state: FakeState, job: StoredJob): Job {
  const reserved = job.state === JobState.RESERVED;
  const keepsRecord = keepMsOf(job, state.queues.get(job.queue)?.options ?? {}) > 0;
  const { firstStartedAt, startedAt, failedIn } = job;
  return {
    id: BigInt(job.id),
    queue: job.queue,
    state: job.state,
    priority: job.priority,
    body: Buffer.from(job.spec.body ?? []),
    ...attributeFields(job.spec),
    dedupKey: job.spec.dedupKey ?? '',
    group: job.group,
    lease: reserved ? { jobId: BigInt(job.id), token: job.token } : undefined,
    leaseExpireTime: reserved ? toTimestamp(job.until) : undefined,
    leaseDuration: toDuration(job.leaseMs),
    createTime: toTimestamp(job.createdAt),
    readyTime: job.state === JobState.DELAYED ? toTimestamp(job.until) : undefined,
    buriedReason: job.buriedReason,
    attempts: job.attempts,
    failures: job.failures,
    failureRecords: [...job.failureRecords],
    leaseRemaining: reserved ? toDuration(job.until - state.now) : undefined,
    batch: job.batch?.name ?? (failedIn && failedIn.goneAt > state.now ? failedIn.name : undefined),
    keepsRecord,
    firstStartTime: keepsRecord && firstStartedAt ? toTimestamp(firstStartedAt) : undefined,
    startTime: (keepsRecord || reserved) && startedAt ? toTimestamp(startedAt) : undefined,
    progress: job.progress,
    end: job.end,
    ...job.facts,
  };
}

export function toQueueMessage(state: FakeState, queue: StoredQueue): Queue {
  const view = state.view(queue);
  const { jobs } = view;
  const records = state.history.of(queue.name);
  const groups = queue.groups.describe(view);
  const waiting = groups.filter(({ ready, wait }) => ready && wait);
  const count = (wanted: JobState): bigint =>
    BigInt(jobs.filter((job) => job.state === wanted).length);
  return {
    ...queue.options,
    ...defaultOptions(queue.options),
    name: queue.name,
    revision: queue.revision,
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
      totalExpired: BigInt(queue.expired),
      finished: BigInt(records.length),
      finishedBytes: BigInt(bytesOf(records)),
      groups: BigInt(groups.length),
      waitingGroups: BigInt(waiting.length),
      stoppedGroups: BigInt(waiting.filter(({ wait }) => wait === GroupWait.BURIED).length),
    },
  };
}
