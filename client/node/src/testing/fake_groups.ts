// The groups of one queue of the fake: their turns, and why they wait. docs/groups.md has the rules.
// The jobs without a group have the name ''.

import { toTimestamp } from '../model/duration';
import { FakeBucket } from './fake_bucket';
import type { StoredJob } from './fake_records';
import { JobState } from '../generated/holdfast/v1/job';
import { GroupFailure, GroupWait, type JobGroup, type Queue } from '../generated/holdfast/v1/queue';

/** A queue at one moment. */
export interface QueueView {
  options: Queue;
  jobs: StoredJob[];
  now: number;
}

const RUN_JOBS_MAX = 100;

function byPlace(a: StoredJob, b: StoredJob): number {
  return a.priority - b.priority || a.id - b.id;
}

/** In the order of the state. */
export function jobsIn(state: JobState, jobs: StoredJob[]): StoredJob[] {
  const found = jobs.filter((job) => job.state === state);
  return found.sort(
    state === JobState.READY ? byPlace : (a, b) => a.until - b.until || a.id - b.id,
  );
}

function byGroup(jobs: StoredJob[]): Map<string, StoredJob[]> {
  const groups = new Map<string, StoredJob[]>();
  for (const job of jobs) {
    const own = groups.get(job.group) ?? [];
    own.push(job);
    groups.set(job.group, own);
  }
  return groups;
}

function heldBy(wait: GroupWait, job: StoredJob): JobGroup {
  const waitEndTime = wait === GroupWait.BURIED ? undefined : toTimestamp(job.until);
  return { wait, holdingJobId: BigInt(job.id), waitEndTime };
}

export class FakeGroups {
  /** When each hold ends. */
  readonly holds = new Map<string, number>();
  /** The groups that may hand out a job, the next one first. */
  readonly turns = new Set<string>();
  private readonly buckets = new Map<string, FakeBucket>();

  /** A group that may go joins at the end. Returns the job whose turn it is. */
  updateTurns(queue: QueueView): StoredJob | undefined {
    const first = new Map<string, StoredJob>();
    for (const [name, jobs] of byGroup(queue.jobs)) {
      const [job] = jobsIn(JobState.READY, jobs);
      if (job !== undefined && !this.waitOf(name, { ...queue, jobs })) first.set(name, job);
    }
    for (const name of this.turns) if (!first.has(name)) this.turns.delete(name);
    for (const name of first.keys()) this.turns.add(name);
    const inTurn = [...this.turns].flatMap((name) => first.get(name) ?? []);
    return inTurn.sort((a, b) => a.priority - b.priority)[0];
  }

  /** `run`: the jobs that this turn has handed out. */
  nextOfRun(queue: QueueView, run: StoredJob[]): StoredJob | undefined {
    const [head] = run;
    if (!head?.group || !queue.options.groupRuns) return undefined;
    const jobs = queue.jobs.filter(({ group }) => group === head.group);
    const [job] = jobsIn(JobState.READY, jobs);
    if (job?.priority !== head.priority) return undefined;
    return this.waitOf(head.group, { ...queue, jobs }, run) ? undefined : job;
  }

  handOut(name: string, options: Queue, now: number): void {
    this.turns.delete(name);
    if (name === '' || !options.groupMaxRate?.jobs) return;
    const bucket = this.buckets.get(name) ?? new FakeBucket();
    bucket.take(options.groupMaxRate, now);
    this.buckets.set(name, bucket);
  }

  /** The groups that exist, by name. */
  describe(queue: QueueView): JobGroup[] {
    const groups = byGroup(queue.jobs);
    const rate = queue.options.groupMaxRate;
    const names = new Set(groups.keys());
    for (const [name, end] of this.holds) if (end > queue.now) names.add(name);
    for (const [name, bucket] of this.buckets) {
      if (bucket.waitMs(rate, queue.now, rate?.burst || 1) > 0) names.add(name);
    }
    names.delete('');
    const sorted = [...names].sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
    return sorted.map((name) => {
      const jobs = groups.get(name) ?? [];
      const count = (state: JobState): bigint => BigInt(jobsIn(state, jobs).length);
      const [first] = jobsIn(JobState.READY, jobs);
      return {
        name,
        ready: count(JobState.READY),
        delayed: count(JobState.DELAYED),
        reserved: count(JobState.RESERVED),
        buried: count(JobState.BURIED),
        oldestJobId: first && BigInt(first.id),
        oldestJobCreateTime: first && toTimestamp(first.createdAt),
        ...this.waitOf(name, { ...queue, jobs }),
      };
    });
  }

  /** The view has only the group's jobs. */
  private waitOf(name: string, view: QueueView, run: StoredJob[] = []): JobGroup | undefined {
    if (name === '') return undefined;
    const { options, jobs, now } = view;
    const stops = options.groupFailure === GroupFailure.STOP;
    const [buried] = jobsIn(JobState.BURIED, jobs);
    if (stops && buried) return heldBy(GroupWait.BURIED, buried);
    const retry = jobsIn(JobState.DELAYED, jobs).find(({ token }) => token > 0n);
    const waits = stops || options.groupFailure === GroupFailure.WAIT;
    if (waits && retry) return heldBy(GroupWait.RETRY, retry);
    const holdEnd = this.holds.get(name) ?? 0;
    if (holdEnd > now) return { wait: GroupWait.HOLD, waitEndTime: toTimestamp(holdEnd) };
    const [first] = jobsIn(JobState.READY, jobs);
    if (first === undefined) return undefined;
    const reserved = jobsIn(JobState.RESERVED, jobs);
    const limit = Number(options.groupMaxReserved ?? 0) || Infinity;
    if (reserved[0] && reserved.length >= limit) return heldBy(GroupWait.LIMIT, reserved[0]);
    const earlier = reserved.some((job) => byPlace(job, first) < 0 && !run.includes(job));
    if (reserved[0] && options.groupRuns && (earlier || reserved.length >= RUN_JOBS_MAX)) {
      return heldBy(GroupWait.RUN, reserved[0]);
    }
    const rateMs = this.buckets.get(name)?.waitMs(options.groupMaxRate, now);
    return rateMs ? { wait: GroupWait.RATE, waitEndTime: toTimestamp(now + rateMs) } : undefined;
  }
}
