// The slots of a worker whose handler gets many jobs.
//
//   collected ──full, or maxWait──▶ in a call ──▶ has its verdict ──its turn in the run──▶ settled
//       ▲                               │
//       └────────── to run alone ───────┘ only if a retry cannot do that: see `spare`

import { AsyncResource } from 'node:async_hooks';
import type { Policy } from './backoff';
import { COLLECTED_MAX, Collector, decodeFailure } from './collector';
import { TIMER_MS_MAX } from '../model/duration';
import { verdictAfter } from '../job/handler';
import type { HeldJob } from './held_job';
import type { LoopSetup, ManyJobs } from './loop_setup';
import { RunningJobs } from './running_jobs';
import { type Ending, SharedCall } from './shared_call';
import { Sharing } from './sharing';
import type { Loop, Slots } from './slots';
import type { Verdict } from '../model/verdicts';
import { reportLost } from './work_reports';
import { clearTimeout, performance, setTimeout } from '../model/real_time';

/** Unused credits cannot be taken back, and each job that they bring may need a whole slot. */
function creditsMax({ concurrency, prefetch }: LoopSetup, { maxJobs }: ManyJobs): number {
  return Math.max(2 * maxJobs, concurrency) + prefetch;
}

/** The most jobs that such a worker holds in calls, in collections, and for their follow-ups. */
export function sharedJobsMax(options: LoopSetup, calls: ManyJobs): number {
  const collected = Math.min(options.queues.length * calls.maxJobs, COLLECTED_MAX);
  return 2 * options.concurrency * calls.maxJobs + collected + creditsMax(options, calls);
}

export class SharedSlots implements Slots {
  readonly running: RunningJobs<SharedCall>;
  private readonly sharing: Sharing;
  private readonly collector: Collector;
  /** A job keeps its verdict here while earlier jobs of its run are settled. */
  private readonly verdicts = new WeakMap<HeldJob, Verdict>();
  /** Jobs whose verdicts wait for the queue's retry policy. */
  private concluding = 0;
  /** Each call starts from the context that created the worker. */
  private readonly context = new AsyncResource('holdfast.worker');
  private timer: NodeJS.Timeout | undefined;
  private pumpDue = false;
  private stopped = false;

  constructor(
    private readonly loop: Loop,
    private readonly calls: ManyJobs,
  ) {
    this.running = new RunningJobs(loop.options, loop.options.report);
    const { rules, host } = loop.options;
    this.sharing = new Sharing(rules, calls.maxJobs, host.warningLog.log, (queue) => {
      this.collector.regroup(queue);
      this.pumpSoon();
    });
    this.collector = new Collector(calls, loop.runs, this.sharing);
  }

  get jobs(): HeldJob[] {
    return [...[...this.running.active].flatMap((call) => call.jobs), ...this.collector.jobs];
  }

  get isIdle(): boolean {
    return this.running.active.size + this.concluding === 0;
  }

  connected(): void {
    if (!this.stopped) for (const queue of this.loop.options.queues) this.sharing.refresh(queue);
  }

  arrived(held: HeldJob): void {
    this.sharing.refresh(held.job.queue);
    held.arrivedAt = performance.now();
    this.pumpSoon();
  }

  add(held: HeldJob): void {
    const verdict = this.verdicts.get(held);
    if (verdict !== undefined) void this.conclude(held, verdict);
    else if (this.stopped || held.isLost || held.cancelRequested) this.loop.giveBack(held);
    else this.collector.add(held);
    this.pumpSoon();
  }

  countFailure(held: HeldJob): boolean {
    const verdict = this.verdicts.get(held);
    if (verdict?.kind !== 'fail' || held.wasCancelled) return false;
    void this.conclude(held, verdict);
    return true;
  }

  cancelled(held: HeldJob): void {
    if (this.collector.delete(held)) this.loop.giveBack(held);
    else if (held.wasCancelled) this.loop.runs.drop(held);
    for (const call of this.running.active) call.cancelIfEmpty();
    this.pumpSoon();
  }

  /** A job in a call keeps its place in its run until it is settled. */
  lost(held: HeldJob, why: string): void {
    if (held.startedAt < Infinity && !held.decided) reportLost(this.loop.options.report, held, why);
    this.cancelled(held);
  }

  /** A call takes the credits of `maxJobs` jobs, however few it has. */
  room(others: number, most: number): number {
    const { options } = this.loop;
    const free = (options.concurrency - this.running.active.size) * this.calls.maxJobs;
    const room = free + options.prefetch - this.collector.load - this.concluding - others;
    return Math.min(room, creditsMax(options, this.calls), most);
  }

  pump(): void {
    clearTimeout(this.timer);
    while (this.running.active.size < this.loop.options.concurrency) {
      const jobs = this.collector.take();
      if (jobs === undefined) {
        const leftMs = Math.ceil(this.collector.dueAt - performance.now());
        if (leftMs < TIMER_MS_MAX) this.timer = setTimeout(() => this.pump(), Math.max(1, leftMs));
        break;
      }
      // Only a job that is alone can be unfit to run.
      const [first] = jobs;
      const unreadable = decodeFailure(first, this.calls);
      const spent = this.loop.options.rules.failureIfSpent(first.job);
      if (first.wasTaken) this.loop.giveBack(first);
      else if (spent && jobs.length === 1) void this.conclude(first, spent);
      else if (unreadable) void this.conclude(first, verdictAfter(unreadable.error, first.job));
      else void this.run(new SharedCall(jobs));
    }
    this.loop.changed();
  }

  tick(blockedMs: number): void {
    for (const queue of this.collector.queues) this.sharing.refresh(queue);
    for (const call of this.running.tick(blockedMs)) {
      void this.end(call, { error: call.cancellation.reason });
    }
  }

  stop(): void {
    this.stopped = true;
    clearTimeout(this.timer);
    for (const held of this.collector.jobs) {
      if (this.collector.delete(held)) this.loop.giveBack(held);
    }
  }

  /** All jobs of a message are known before a call starts. */
  private pumpSoon(): void {
    if (this.pumpDue) return;
    this.pumpDue = true;
    queueMicrotask(() => {
      this.pumpDue = false;
      this.pump();
    });
  }

  private async run(call: SharedCall): Promise<void> {
    this.running.add(call);
    const ending = await this.context.runInAsyncScope(() => call.run(this.calls));
    if (!call.decided) {
      if (call.jobs[0].wasTaken) this.running.reportStuck(call, 'it has returned, but too late');
      await this.end(call, ending);
    }
    this.running.delete(call);
    this.pump();
  }

  private async end(call: SharedCall, ending: Ending): Promise<void> {
    const { options, runs } = this.loop;
    const verdicts = call.decide(ending);
    this.returnLeftOut(verdicts);
    const hit =
      'error' in ending
        ? [...verdicts].filter(
            ([held, { kind }]) => kind !== 'return' && !held.job.failure && !held.wasTaken,
          )
        : [];
    if ('value' in ending) this.sharing.succeeded(call.jobs);
    else if (hit.length > 0) this.sharing.failed(call.job.queue);
    if (hit.length > 0 && call.jobs.length > 1) {
      this.concluding += call.jobs.length;
      const policy = await this.sharing.read(call.job.queue);
      this.concluding -= call.jobs.length;
      const spared = hit.map(([held, verdict]) => ({
        held,
        milder: this.spare(held, verdict, policy),
      }));
      // A run stays together, because an earlier job's failure would send the later ones back.
      const behind = spared.filter(({ held, milder }) => !milder && runs.isBehind(held));
      const groups = new Set(behind.map(({ held }) => held.job.group));
      for (const { held, milder } of spared) {
        if (milder === undefined || groups.has(held.job.group)) held.restartAlone();
        else verdicts.set(held, milder);
      }
    }
    for (const [held, verdict] of verdicts) if (held.decided) this.verdicts.set(held, verdict);
    if ('error' in ending && call.jobs.some((held) => !held.decided)) {
      // If each job succeeds alone, no failure record shows this error.
      const message = `the call for ${call.describe()} failed; its jobs run again alone`;
      options.report({ kind: 'call_failed', message, queue: call.job.queue, error: ending.error });
    }
    for (const held of runs.afterCall(call.jobs, (one) => this.justLeaves(one))) this.add(held);
  }

  /**
   * Keeps the verdict of a whole call from ending a job, because another job may have caused it.
   * Undefined: the job runs again alone, in the same attempt.
   */
  private spare(held: HeldJob, verdict: Verdict, policy: Policy | undefined): Verdict | undefined {
    const { job, ttlLeftMs } = held;
    // A job is on its last attempt here only if the policy has changed during the call.
    if (!policy || policy.isHidden || job.failures + 1 >= policy.attemptsMax) return undefined;
    // Later jobs would pass it in a backoff.
    if (verdict.kind === 'fail' && policy.runsGoOn && job.group)
      verdict = { ...verdict, delayMs: verdict.delayMs ?? 0 };
    if (ttlLeftMs < Infinity) {
      const { rules } = this.loop.options;
      const delayMs =
        verdict.kind === 'fail' ? (verdict.delayMs ?? rules.backoffMs(job, policy)) : 0;
      // The margin covers the jitter, the release and the next hand-out.
      if (ttlLeftMs < 2 * delayMs + 1_000) return undefined;
    }
    if (verdict.kind === 'fail') return verdict;
    if (policy.attemptsMax === Infinity) return undefined;
    this.sharing.suspect(held);
    const [name, cause] = verdict.kind === 'bury' ? ['Bury', verdict.error] : ['Skip'];
    const message = `a call with several jobs ended with ${name}, so each is retried alone`;
    return { kind: 'fail', error: new Error(message, { cause }), delayMs: 0 };
  }

  /** A handler stops a group at its failed job, even if that is cancelled or of another run. */
  private returnLeftOut(verdicts: Map<HeldJob, Verdict>): void {
    const stopped = new Set<string | undefined>();
    for (const [held, { kind }] of verdicts) {
      const { group, failure } = held.job;
      if (stopped.has(group) && this.loop.runs.isBehind(held))
        verdicts.set(held, { kind: 'return' });
      else if (failure && kind !== 'done') stopped.add(group);
    }
  }

  /** The job is over and adds nothing, so the next one of its run need not wait for the server. */
  private justLeaves(held: HeldJob): boolean {
    const kind = this.verdicts.get(held)?.kind;
    if (kind === undefined || held.wasCancelled) return kind !== undefined;
    return kind === 'done' && held.job.followUps.length === 0 && !held.isLost && !held.wasTaken;
  }

  private async conclude(held: HeldJob, verdict: Verdict): Promise<void> {
    // The job outlives its error while the settlement waits.
    this.verdicts.delete(held);
    held.job.failure = undefined;
    this.concluding += 1;
    await this.loop.conclude(held, verdict);
    this.concluding -= 1;
    this.pumpSoon();
  }
}
