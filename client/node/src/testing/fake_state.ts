// The jobs and queues of the fake, and its clock. Follows the rules of the server: order, leases,
// failures, retry policies, ttl, rates and deduplication.

import { fromDuration, toTimestamp } from '../model/duration';
import type { MemberEnd, OutboxEntry } from './fake_batch';
import { type QueueView, jobsIn } from './fake_groups';
import { FakeHistory } from './fake_history';
import { toLetter } from './fake_letters';
import { notModelled } from './fake_modelled';
import { type StoredJob, type StoredQueue, newJob, newQueue } from './fake_records';
import {
  BuriedReason,
  DedupScope,
  FailureCause,
  type FailureReport,
  type JobEnd,
  JobOutcome,
  type JobSpec,
  JobState,
  OnRepeat,
} from '../generated/holdfast/v1/job';
import { ExpiryAction, GroupFailure } from '../generated/holdfast/v1/queue';

const DEFAULT_DEDUP_MS = 300_000;
const DAY_MS = 86_400_000;
const MEMBER_ENDS = new Map<JobOutcome | undefined, MemberEnd>([
  [JobOutcome.DONE, 'done'],
  [JobOutcome.EXPIRED, 'failed'],
]);

const REMOVALS: unknown[] = [JobOutcome.CANCELLED, JobOutcome.PURGED, JobOutcome.EXPIRED];

function content({ body, attributes = {}, group = '' }: JobSpec): string {
  return JSON.stringify([body?.toString('hex') ?? '', attributes, group]);
}

export class FakeState {
  now = Date.UTC(2030, 0, 1);
  readonly jobs = new Map<number, StoredJob>();
  readonly queues = new Map<string, StoredQueue>();
  readonly outbox: OutboxEntry[] = [];
  readonly history = new FakeHistory();
  /** Jobs whose key has no scope, and that have left as dead letters. */
  readonly lettered = new Set<number>();
  /** Waits that want to hear of the next change. */
  readonly sleepers = new Set<() => void>();
  /** Lets the outbox and the batches go on. */
  runWorkflows = (): void => undefined;
  private lastId = 0;
  private replaced: StoredJob | undefined;
  /** Jobs that were removed after their start. */
  private readonly cutShort = new Set<number>();

  /** Does what follows from a change. */
  deliver(): void {
    this.runWorkflows();
    this.history.trim(this.now, (name) => this.queue(name).options);
    for (const wake of this.sleepers) wake();
  }

  queue(name: string): StoredQueue {
    const known = this.queues.get(name);
    if (known !== undefined) return known;
    const queue = newQueue(name, this.now);
    this.queues.set(name, queue);
    return queue;
  }

  /** Returns the id of the job that keeps this one out. Deletes a job that this one replaces. */
  repeated(queue: string, spec: JobSpec): number | undefined {
    this.replaced = undefined;
    const earlier = this.queue(queue).dedup.get(spec.dedupKey ?? '');
    if (earlier === undefined) return undefined;
    const job = this.jobs.get(earlier.id);
    if (earlier.until <= this.now) return job && this.awaitsSame(job, spec) ? job.id : undefined;
    if (job === undefined && earlier.until === Infinity) return undefined;
    if (this.cutShort.has(earlier.id)) throw notModelled('the guard duplicate_of_cancelled_job');
    if (job !== undefined) job.keepMs = Math.max(job.keepMs, fromDuration(spec.keepFinished));
    const waits = job?.state === JobState.READY || job?.state === JobState.DELAYED;
    if (!waits || spec.onRepeat !== OnRepeat.REPLACE) return earlier.id;
    this.delete(job, { outcome: JobOutcome.REPLACED, successorJobId: BigInt(this.lastId + 1) });
    this.replaced = job;
    return undefined;
  }

  /** Whether a job stops this one although its window has ended. */
  private awaitsSame(job: StoredJob, spec: JobSpec): boolean {
    const queue = this.queue(job.queue);
    const chosen = [job.spec, spec].some((one) => one.dedupScope || one.dedupWindow);
    const window = fromDuration(queue.options.dedupWindow) || DEFAULT_DEDUP_MS;
    if (chosen || window < DEFAULT_DEDUP_MS || spec.onRepeat === OnRepeat.REPLACE) return false;
    const due = ({ state, until }: StoredJob): number =>
      state === JobState.DELAYED ? until : this.now;
    const waits = job.firstStartedAt === undefined && job.expiresAt === Infinity;
    const isEarlier = due(newJob(0, queue, spec, this.now)) < due(job) - 5_000;
    return waits && !isEarlier && content(spec) === content(job.spec);
  }

  /** Follows `repeated`. Returns the id of the new job. */
  add(queueName: string, spec: JobSpec): number {
    const queue = this.queue(queueName);
    const id = ++this.lastId;
    const job = newJob(id, queue, spec, this.now, this.replaced);
    if (job.state === JobState.DELAYED && job.expiresAt <= job.until) {
      throw notModelled('the guard delay_beyond_ttl');
    }
    this.jobs.set(id, job);
    queue.enqueued += 1;
    if (!queue.groups.turns.has(spec.group ?? '')) queue.groups.updateTurns(this.view(queue));
    if (spec.dedupKey) {
      const window = fromDuration(spec.dedupWindow) || fromDuration(queue.options.dedupWindow);
      const timed = (spec.dedupScope ?? DedupScope.WINDOW) === DedupScope.WINDOW;
      const until = timed ? this.now + (window || DEFAULT_DEDUP_MS) : Infinity;
      queue.dedup.set(spec.dedupKey, { id, until });
    }
    return id;
  }

  view({ name, options }: StoredQueue): QueueView {
    const jobs = [...this.jobs.values()].filter((job) => job.queue === name);
    return { options, jobs, now: this.now };
  }

  /** Jobs of one state, in its order. */
  list(queue: string, state: JobState): StoredJob[] {
    const jobs = [...this.jobs.values()].filter((job) => job.queue === queue);
    return jobsIn(state, jobs);
  }

  /** After a change that may let a group go, or make it wait. */
  updateTurns(): void {
    for (const queue of this.queues.values()) queue.groups.updateTurns(this.view(queue));
  }

  /** Leases the next ready jobs of the queues. */
  reserve(names: readonly string[], maxJobs = 1, leaseMs = 0): StoredJob[] {
    const taken: StoredJob[] = [];
    let run: StoredJob[] = [];
    while (taken.length < maxJobs) {
      const queues = names.flatMap((name) => this.queues.get(name) ?? []);
      const open = queues.filter((queue) => this.admits(queue));
      const last = open.find(({ name }) => name === run[0]?.queue);
      let job = last?.groups.nextOfRun(this.view(last), run);
      if (job === undefined) {
        const next = open.flatMap((queue) => queue.groups.updateTurns(this.view(queue)) ?? []);
        job = next.sort((a, b) => a.priority - b.priority || a.id - b.id)[0];
        run = [];
      }
      if (job === undefined) break;
      this.handOut(job, leaseMs);
      taken.push(job);
      run.push(job);
    }
    return taken;
  }

  private admits({ name, options, bucket, pausedUntil, heldUntil }: StoredQueue): boolean {
    const most = Number(options.maxReserved ?? 0n);
    if (most > 0 && this.list(name, JobState.RESERVED).length >= most) return false;
    return (
      Math.max(pausedUntil, heldUntil) <= this.now && !bucket.waitMs(options.maxRate, this.now)
    );
  }

  private handOut(job: StoredJob, leaseMs: number): void {
    if (leaseMs > 0) job.leaseMs = leaseMs;
    job.state = JobState.RESERVED;
    job.until = this.now + job.leaseMs;
    job.token += 1n;
    job.attempts += 1;
    job.firstStartedAt ??= this.now;
    job.startedAt = this.now;
    job.progress = undefined;
    const queue = this.queue(job.queue);
    queue.bucket.take(queue.options.maxRate, this.now);
    queue.groups.handOut(job.group, queue.options, this.now);
    if (job.spec.dedupScope === DedupScope.WAITING) this.freeKey(job);
  }

  /** After its release. A job without a group waits itself. */
  holdGroup(job: StoredJob, ms: number): void {
    const { holds } = this.queue(job.queue).groups;
    const end = this.now + ms;
    const isSooner =
      job.state === JobState.DELAYED ? job.until < end : job.state === JobState.READY;
    if (job.group) holds.set(job.group, Math.max(holds.get(job.group) ?? 0, end));
    else if (isSooner) this.comeBack(job, ms);
  }

  private freeKey({ id, queue, spec: { dedupKey = '' } }: StoredJob): void {
    const { dedup } = this.queue(queue);
    const entry = dedup.get(dedupKey);
    if (entry?.id === id && entry.until === Infinity) dedup.delete(dedupKey);
  }

  /** Frees a key without a scope. */
  private endWindow({ id, queue, spec: { dedupKey = '', dedupScope } }: StoredJob): void {
    const { dedup } = this.queue(queue);
    if (!dedupScope && dedup.get(dedupKey)?.id === id) dedup.delete(dedupKey);
  }

  /** Lets a follow-up take the key of its job, which is done. */
  passKey(job: StoredJob, { queue, spec, joins }: OutboxEntry): void {
    if (queue !== job.queue || spec.dedupKey !== job.spec.dedupKey || joins) return;
    const waits = fromDuration(spec.delay) > 0 || spec.runAt !== undefined;
    if (waits || content(spec) !== content(job.spec)) this.endWindow(job);
  }

  /** After a release or a failure: ready, or after a delay. */
  comeBack(job: StoredJob, delayMs: number): void {
    job.state = delayMs > 0 ? JobState.DELAYED : JobState.READY;
    job.until = delayMs > 0 ? this.now + delayMs : Infinity;
    if (job.expiresAt <= this.now) this.expire(job);
  }

  /** Counts a failure. `delayMs`: unless the retry policy says otherwise. */
  fail(job: StoredJob, delayMs?: number): void {
    job.failures += 1;
    const policy = this.queue(job.queue).options.retryPolicy ?? {};
    if (policy.maxAttempts && job.failures >= policy.maxAttempts) {
      return this.bury(job, BuriedReason.ATTEMPTS_EXHAUSTED);
    }
    const factor = (policy.multiplierPercent || 200) / 100;
    const wait = fromDuration(policy.backoffMin) * factor ** (job.failures - 1);
    this.comeBack(job, delayMs ?? Math.min(wait, fromDuration(policy.backoffMax) || DAY_MS));
  }

  failByWorker(job: StoredJob, report?: FailureReport, delayMs?: number): void {
    this.record(job, FailureCause.FAILED, report);
    this.fail(job, delayMs);
  }

  buryByWorker(job: StoredJob, report?: FailureReport): void {
    if (report !== undefined) this.record(job, FailureCause.BURIED, report);
    this.bury(job, BuriedReason.BY_WORKER);
  }

  /** The job has failed its worker's last attempt. */
  exhaust(job: StoredJob, report?: FailureReport): void {
    job.failures += 1;
    this.record(job, FailureCause.FAILED, report);
    this.bury(job, BuriedReason.ATTEMPTS_EXHAUSTED);
  }

  expireLease(job: StoredJob): void {
    this.queue(job.queue).timeouts += 1;
    const message = 'the worker did not settle or touch the job in time';
    this.record(job, FailureCause.LEASE_EXPIRED, { message });
    this.fail(job);
  }

  /** Keeps the first record and the last four. */
  private record(job: StoredJob, cause: FailureCause, report: FailureReport = {}): void {
    const records = job.failureRecords;
    const number = (records.at(-1)?.number ?? 0) + 1;
    records.push({ ...report, number, cause, time: toTimestamp(this.now), attempt: job.attempts });
    if (records.length > 5) records.splice(1, 1);
  }

  bury(job: StoredJob, reason: BuriedReason): void {
    job.state = JobState.BURIED;
    job.buriedReason = reason;
    this.freeKey(job);
    job.until = this.now;
    job.batch?.leave('failed');
    job.failedIn ??= job.batch;
    job.batch = undefined;
    const { deadLetterQueue: target, groupFailure } = this.queue(job.queue).options;
    if (job.group && groupFailure === GroupFailure.STOP) return;
    if (!target || reason === BuriedReason.BY_WORKER || job.facts?.origin) return;
    this.outbox.push(toLetter(job, target, this.now));
    if (!job.spec.dedupScope) this.lettered.add(job.id);
    this.delete(job, { outcome: JobOutcome.DEAD_LETTER, targetQueue: target });
  }

  delete(job: StoredJob, end: JobEnd = { outcome: JobOutcome.CANCELLED }): void {
    job.batch?.leave(MEMBER_ENDS.get(end.outcome) ?? 'cancelled');
    if (REMOVALS.includes(end.outcome)) {
      if (job.firstStartedAt === undefined) this.endWindow(job);
      else if (!job.spec.dedupScope) this.cutShort.add(job.id);
    }
    this.history.finish(job, end, this.queue(job.queue).options, this.now);
    this.jobs.delete(job.id);
  }

  kick(job: StoredJob): void {
    if (job.state === JobState.BURIED) {
      const isRival = ({ state, spec }: StoredJob): boolean =>
        state !== JobState.BURIED && spec.dedupKey === job.spec.dedupKey;
      if (job.spec.dedupKey && this.view(this.queue(job.queue)).jobs.some(isRival)) {
        throw notModelled('the guard kick_doubles_job');
      }
      if (job.failedIn?.rejoin()) [job.batch, job.failedIn] = [job.failedIn, undefined];
      job.attempts = 0;
      job.failures = 0;
      job.buriedReason = BuriedReason.UNSPECIFIED;
      if (job.expiresAt <= this.now) job.expiresAt = Infinity;
    }
    this.comeBack(job, 0);
  }

  /** Moves the clock. What falls due on the way happens in its order. */
  advance(ms: number): void {
    const target = this.now + ms;
    for (;;) {
      const next = this.nextDue(target);
      if (next === undefined) break;
      this.now = Math.max(this.now, next.at);
      if (next.job.state === JobState.RESERVED) {
        this.expireLease(next.job);
      } else if (next.job.until <= this.now) {
        this.comeBack(next.job, 0);
      } else {
        this.expire(next.job);
      }
      this.deliver();
      const queue = this.queue(next.job.queue);
      queue.groups.updateTurns(this.view(queue));
    }
    this.now = target;
    this.deliver();
    this.updateTurns();
  }

  private nextDue(target: number): { job: StoredJob; at: number } | undefined {
    let next: { job: StoredJob; at: number } | undefined;
    for (const job of this.jobs.values()) {
      if (job.state === JobState.BURIED) continue;
      const at = job.state === JobState.RESERVED ? job.until : Math.min(job.until, job.expiresAt);
      if (at <= target && (next === undefined || at < next.at)) next = { job, at };
    }
    return next;
  }

  private expire(job: StoredJob): void {
    this.queue(job.queue).expired += 1;
    const action = this.queue(job.queue).options.expiryAction;
    if (action === ExpiryAction.DELETE) this.delete(job, { outcome: JobOutcome.EXPIRED });
    else this.bury(job, BuriedReason.EXPIRED);
  }
}
