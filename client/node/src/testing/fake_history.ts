// The records of the fake's finished jobs, and the progress of its jobs. docs/history.md has the rules.

import { fromDuration, toTimestamp } from '../model/duration';
import { hasAttribute } from './fake_attributes';
import type { StoredJob } from './fake_records';
import {
  type JobEnd,
  type JobFilter,
  JobOutcome,
  type JobProgress,
  JobState,
  ResultFormat,
} from '../generated/holdfast/v1/job';
import type { Queue } from '../generated/holdfast/v1/queue';

const JOBS_MAX = 1_000_000;
const BYTES_MAX = 2 ** 30;
const REPORTS_MAX = 1_000;

export function keepMsOf(job: StoredJob, options: Queue): number {
  return Math.max(job.keepMs, fromDuration(options.keepFinished));
}

export function bytesOf(records: StoredJob[]): number {
  return records.reduce((sum, job) => sum + job.bytes + (job.end?.result?.value?.length ?? 0), 0);
}

export function matches({ spec, end, failureRecords }: StoredJob, filter: JobFilter = {}): boolean {
  const { group, outcome, attributes = {}, bodyContains = '', errorContains } = filter;
  const { type, message } = failureRecords.at(-1) ?? {};
  return (
    (!group || spec.group === group) &&
    (!outcome || end?.outcome === outcome) &&
    Object.entries(attributes).every(([name, value]) => hasAttribute(spec, name, value)) &&
    Buffer.from(spec.body ?? []).includes(bodyContains) &&
    (!errorContains || [type, message].some((text) => text?.includes(errorContains)))
  );
}

export class FakeHistory {
  /** In the order of their ends. */
  readonly records = new Map<number, StoredJob>();
  /** That of the latest progress of any job. */
  version = 0n;

  of(queue: string): StoredJob[] {
    return [...this.records.values()].filter((job) => job.queue === queue);
  }

  report(job: StoredJob, { fraction, text = '' }: JobProgress, now: number): void {
    job.progress = {
      fraction: fraction && Math.round(fraction * 1e6) / 1e6,
      text: new TextDecoder().decode(Buffer.from(text).subarray(0, 1024), { stream: true }),
      time: toTimestamp(now),
      version: ++this.version,
    };
    if ((job.reports ??= []).push(job.progress) > REPORTS_MAX) job.reports.shift();
  }

  /** The job has left its queue. Keeps its record, if it has one. */
  finish(job: StoredJob, end: JobEnd, options: Queue, now: number): void {
    const keepMs = end.outcome === JobOutcome.PURGED ? 0 : keepMsOf(job, options);
    job.state = JobState.FINISHED;
    job.progress = undefined;
    job.until = now + keepMs;
    job.end = { outcome: end.outcome, time: toTimestamp(now), successorJobId: end.successorJobId };
    if (keepMs === 0) return;
    const result = end.result?.format === ResultFormat.NONE ? undefined : end.result;
    job.end = { ...end, ...job.end, result, expireTime: toTimestamp(job.until) };
    this.records.set(job.id, job);
  }

  /** Removes the records that have expired, and the oldest ones beyond a queue's limits. */
  trim(now: number, optionsOf: (queue: string) => Queue): void {
    const used = new Map<string, { jobs: number; bytes: number }>();
    for (const job of [...this.records.values()].reverse()) {
      const { keepFinishedMaxJobs, keepFinishedMaxBytes } = optionsOf(job.queue);
      let { jobs, bytes } = used.get(job.queue) ?? { jobs: 0, bytes: 0 };
      if (job.until > now) [jobs, bytes] = [jobs + 1, bytes + bytesOf([job])];
      used.set(job.queue, { jobs, bytes });
      const isOver =
        jobs > (keepFinishedMaxJobs || JOBS_MAX) || bytes > (keepFinishedMaxBytes || BYTES_MAX);
      if (isOver || job.until <= now) this.records.delete(job.id);
    }
  }
}
