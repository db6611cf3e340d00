// What a job of the fake takes along to its dead letter queue.

import { toDuration, toTimestamp } from '../model/duration';
import type { OutboxEntry } from './fake_batch';
import type { StoredJob } from './fake_records';

export function toLetter(job: StoredJob, queue: string, now: number): OutboxEntry {
  const { spec, group, priority, attempts, failures, failureRecords } = job;
  const origin = {
    queue: job.queue,
    jobId: BigInt(job.id),
    createTime: toTimestamp(job.createdAt),
    leaveTime: toTimestamp(now),
    reason: job.buriedReason,
    attempts,
    failures,
  };
  const { body, attributes, typedAttributes } = spec;
  const lease = toDuration(job.leaseMs);
  return {
    queue,
    spec: { body, attributes, typedAttributes, group, priority, lease },
    facts: { ...job.facts, origin },
    failureRecords,
  };
}
