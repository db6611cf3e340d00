// The inside of a worker: takes jobs, runs handlers, settles verdicts, and ends in order.

import { Arrivals, TICK_MS } from './arrivals';
import { needsComplete } from './completion';
import { Completions } from './completions';
import { Connection, type Conversation } from './connection';
import type { HoldfastError } from '../model/errors';
import type { Report } from '../job/events';
import { toReport } from '../job/failures';
import { followerOf } from './follower';
import type { WorkRequest, WorkResponse } from '../generated/holdfast/v1/work';
import type { Job as JobMessage } from '../generated/holdfast/v1/job';
import { HeldJob, type Holder, notify } from './held_job';
import { LeaseReports } from './lease_reports';
import type { Leases } from '../job/renewal/leases';
import type { LoopSetup } from './loop_setup';
import type { Nodes } from '../transport/nodes';
import { PrefetchCheck } from './prefetch_check';
import { ABANDONED_MAX, type RunningJobs } from './running_jobs';
import { RowCache } from './row_cache';
import { Runs } from './runs';
import { Settlements, type Tried, type Try, settleAlone } from './settlements';
import { SharedSlots, sharedJobsMax } from './shared_slots';
import { SingleSlots } from './single_slots';
import type { Loop, Slots } from './slots';
import { healthNews, ownerOf, skipNews, subscribeMessage } from './subscription';
import type { Verdict } from '../model/verdicts';
import type { WorkStream } from './work_stream';
import { COUNTS, NO_COUNTS, failed, leaseLost, reportFailure, reportSettled } from './work_reports';
import { clearInterval, performance, setInterval } from '../model/real_time';
import { serveFakeTimers } from '../transport/fake_timers';

/** A handler has so long to react to its signal. */
const AFTER_STOP_MS = 3_000;
/** How long a stop waits for the node to say that no more jobs follow. */
const PUSHING_STOPS_MS = 2_000;
const STREAM_ENDS_MS = 1_000;
/** Verdicts without an answer, beyond which no more jobs are taken. */
const UNSETTLED_MAX = 2_000;

export class WorkLoop implements Conversation, Loop {
  readonly running: RunningJobs;
  readonly completions: Completions;
  readonly counts = { ...NO_COUNTS };
  /** Why the worker ended by itself. */
  failure: HoldfastError | undefined;
  readonly connection: Connection;
  readonly runs: Runs;
  private readonly slots: Slots;
  private readonly settlements = new Settlements();
  private readonly ticker: NodeJS.Timeout;
  private readonly arrivals: Arrivals;
  private readonly holder: Holder;
  private stoppingSince: number | undefined;
  private over = false;
  private readonly report: Report;
  private readonly giveRoom: () => void;

  constructor(
    private readonly nodes: Nodes,
    private readonly leases: Leases,
    readonly options: LoopSetup,
  ) {
    this.report = options.report;
    const { calls, concurrency, prefetch } = options;
    const isSingle = calls.maxJobs === undefined;
    const jobsMax = isSingle ? concurrency + prefetch : sharedJobsMax(options, calls);
    this.giveRoom = leases.reserve(jobsMax + UNSETTLED_MAX);
    this.runs = new Runs(
      nodes,
      (held) => this.slots.add(held),
      (held) => this.slots.countFailure?.(held) || this.giveBack(held),
      () => this.slots.pump(),
    );
    this.slots = isSingle
      ? new SingleSlots(this, calls, new PrefetchCheck(nodes))
      : new SharedSlots(this, calls);
    this.running = this.slots.running;
    const mayWait = (): boolean => !this.over && !this.isStopOverdue;
    this.completions = new Completions(
      nodes,
      options,
      mayWait,
      () => this.connection.flush(),
      (action) => this.tryOnStream(action),
    );
    const onLost = (held: HeldJob, why: string): void => this.lost(held, why);
    const onCancel = (held: HeldJob): void => this.cancelled(held);
    this.holder = {
      leases,
      owner: leases.newOwner(),
      host: options.host,
      onLost,
      onCancel,
      service: nodes,
      rules: options.rules,
      rowCache: new RowCache(),
      addSteps: (held, change) => this.completions.addSteps(held, change),
    };
    this.watchForBlocks('keep');
    const leaseReports = new LeaseReports(nodes, options.queues);
    const follower = followerOf(nodes, options);
    this.connection = new Connection(nodes, this, options.report, follower, leaseReports);
    this.arrivals = new Arrivals(nodes, (job, remainingMs) => this.accept(job, remainingMs));
    // Keeps the process alive, also while there is no server.
    this.ticker = setInterval(() => this.tick(), TICK_MS);
    Promise.all([leases.start(), options.pool?.grow(1)]).then(
      () => this.connection.connect(),
      (cause: unknown) => this.refused(failed('it could not start', 'WORKER_NOT_STARTED', cause)),
    );
  }

  get keepsJobs(): boolean {
    return this.options.onDisconnect === 'expire';
  }

  /** Says what the renewal thread does with the process if a handler never ends its block. */
  watchForBlocks(process: 'keep' | 'kill'): void {
    if (this.options.timeoutMs === 0 || this.over) return;
    this.leases.setOwner(this.holder.owner, ownerOf(this.options, this.running, process));
  }

  /** Takes no more jobs, and ends when the running ones are settled or out of time. */
  stop(): void {
    if (this.stoppingSince !== undefined) return;
    this.stoppingSince = performance.now();
    this.options.pool?.expectSignals();
    this.runs.stop();
    this.slots.stop();
    this.changed();
  }

  giveBack(held: HeldJob): void {
    this.settle(held, { kind: 'return' });
  }

  async conclude(held: HeldJob, verdict: Verdict): Promise<void> {
    held.decide();
    let complete = verdict;
    if (held.burial !== undefined) {
      complete = held.burial;
    } else if (held.cancelRequested) {
      complete = { kind: 'return' };
    } else if (held.wasTaken) {
      complete = { kind: 'fail', error: this.running.timeoutError() };
    } else if (verdict.kind === 'done' && held.wasLostInRun) {
      complete = { kind: 'return' }; // Its Skip may have left the job to another worker.
    } else if (verdict.kind === 'fail' && !held.leaseEnded) {
      complete = await this.options.rules.apply(
        held.job,
        verdict,
        () => !(this.over || this.failure || held.isLost),
      );
    }
    reportFailure(this.report, held, complete);
    this.settle(held, complete);
  }

  changed(): void {
    this.connection.flush();
    this.endIfReady();
  }

  compose(stream: WorkStream): WorkRequest | undefined {
    const stopping = this.stoppingSince !== undefined;
    const { jobs, skipped } = this.completions.load(this.runs);
    const most = UNSETTLED_MAX - this.settlements.size + 1;
    const room = this.slots.room(this.arrivals.checking + jobs, most);
    // Before the first response a stream has no key, so a job that is lost on it would be stranded.
    const credits = stopping || !stream.answered ? 0 : Math.max(0, room - stream.credits);
    stream.credits += credits;
    const health = healthNews(stream, this.running);
    if (!stream.subscribed) {
      stream.subscribed = true;
      const knowsWaits = this.options.calls.maxJobs === undefined;
      const abilities = { knowsWaits, reportsLeases: this.keepsJobs };
      return {
        subscribe: { ...subscribeMessage(this.options), ...abilities },
        health,
      };
    }
    const settlements = this.settlements.take(stream);
    const stopPushing = (stopping || stream.follows) && !stream.askedToStop;
    stream.askedToStop ||= stopPushing;
    const skip = skipNews(stream, skipped);
    if (settlements.length + credits === 0 && !stopPushing && !health && !skip) return undefined;
    return { settlements, addCredits: credits, stopPushing, health, skip };
  }

  received(_stream: WorkStream, response: WorkResponse): void {
    this.arrivals.receive(response.jobs ?? []);
    for (const result of response.results ?? [])
      this.nodes.patience.answered(this.settlements.answered(result));
    if (response.window) this.slots.connected?.();
    const jobs = response.cancelled?.length ? [...this.slots.jobs, ...this.runs.waiting] : [];
    for (const notice of response.cancelled ?? []) {
      notify(notice.leaseContinues ? [...jobs, ...this.completions.jobs] : jobs, notice);
    }
    // The end of a run may have left jobs to give back, and the window allows credits.
    // Shared calls have so many verdicts in flight that each result may free credits.
    const isShared = this.options.calls.maxJobs !== undefined;
    if (this.settlements.hasUnsent || response.window || isShared) this.connection.flush();
    this.endIfReady();
  }

  left(stream: WorkStream): void {
    this.settlements.left(stream);
  }

  owedMs(stream: WorkStream): number {
    return this.settlements.owedMs(stream);
  }

  refused(error: HoldfastError): void {
    if (this.over) return;
    this.failure = error;
    this.options.onRefused(error);
    this.stop();
  }

  private accept(message: JobMessage, remainingMs: number): void {
    const held = new HeldJob(message, remainingMs, this.holder);
    if (this.stoppingSince !== undefined) return this.giveBack(held);
    this.slots.arrived?.(held);
    this.runs.add(held);
    if (message.cancelRequested) held.requestCancel();
  }

  private settle(held: HeldJob, verdict: Verdict): void {
    if (held.burial !== undefined) return this.settled(held, verdict, 'done');
    if (held.wasTaken)
      return this.settled(held, verdict, verdict.kind === 'done' ? 'lost' : 'done');
    // The server accepts finished work until it hands the job out again.
    if (held.leaseEnded && verdict.kind !== 'done') return this.settled(held, verdict, 'lost');
    if (verdict.kind === 'suspend' || needsComplete(held.job, verdict))
      return void this.complete(held, verdict);
    const worker = this.options.name;
    const failure =
      'error' in verdict ? toReport(verdict.error, held.job.notes, worker) : undefined;
    const bare = 'error' in verdict ? { ...verdict, error: undefined } : verdict;
    const settled = (outcome: 'done' | 'lost'): void => this.settled(held, bare, outcome);
    const unsettled = { lease: held.lease, verdict: bare, worker, failure, settled };
    if (this.over) void settleAlone(this.nodes, unsettled);
    else this.settlements.add(unsettled);
  }

  private async complete(held: HeldJob, verdict: Verdict): Promise<void> {
    const end = await this.completions.send(held, verdict);
    if (typeof end !== 'string' && end.kind === 'bury') held.burial = end;
    if (end === 'replay') this.settled(held, { kind: 'suspend' }, 'done');
    else if (typeof end === 'string') this.settled(held, verdict, end);
    else await this.conclude(held, end);
    this.completions.jobs.delete(held);
    this.changed();
  }

  private tryOnStream(action: Try): Promise<Tried> | undefined {
    const { stream } = this.connection;
    if (this.over || !stream) return undefined;
    this.connection.flush();
    return this.settlements.tryOnce(action);
  }

  private get isStopOverdue(): boolean {
    return performance.now() - (this.stoppingSince ?? Infinity) > this.options.stopTimeoutMs;
  }

  private settled(held: HeldJob, verdict: Verdict, outcome: 'done' | 'lost'): void {
    held.letGo();
    // Nobody has confirmed a release by the renewal thread, or a suspension that was given up.
    const inDoubt =
      held.wasTaken || (verdict.kind === 'suspend' && !this.completions.mayRepeat(held));
    if (held.leaseEnded || (outcome === 'done' && !inDoubt)) this.connection.forget(held.lease);
    this.counts[outcome === 'lost' || held.cancelRequested ? 'lost' : COUNTS[verdict.kind]] += 1;
    reportSettled(this.report, held, verdict, outcome);
    // In a shared call, the jobs behind a cancelled one have run already.
    const isPassed = held.wasCancelled && this.options.calls.maxJobs !== undefined;
    this.runs.end(held, isPassed || (verdict.kind === 'done' && outcome === 'done'));
  }

  /** The cluster keeps the job's place in its group and its batch until the job is settled. */
  private cancelled(held: HeldJob): void {
    held.cancel('lease', leaseLost(held, 'it was deleted'));
    this.slots.cancelled(held);
    this.connection.flush();
  }

  private lost(held: HeldJob, why: string): void {
    held.cancel('lease', leaseLost(held, why));
    this.slots.lost(held, why);
  }

  private tick(): void {
    serveFakeTimers();
    this.leases.table.beat();
    this.slots.tick(this.arrivals.tick());
    if (this.stoppingSince === undefined) {
      if (this.running.abandoned.size < ABANDONED_MAX) this.slots.pump();
      else this.refused(failed(`${ABANDONED_MAX} handlers are stuck`, 'WORKER_STUCK'));
    } else if (this.isStopOverdue) {
      for (const held of this.running.active)
        held.cancel('close', new Error('the worker is closing'));
    }
    this.connection.tick();
    this.endIfReady();
  }

  private endIfReady(): void {
    if (this.over || this.stoppingSince === undefined) return;
    const ms = performance.now() - this.stoppingSince;
    const { stream } = this.connection;
    const quiet = stream === undefined || stream.pushingStopped || ms > PUSHING_STOPS_MS;
    const unsettled = this.settlements.size + this.completions.jobs.size;
    const idle = this.slots.isIdle && (unsettled === 0 || this.failure !== undefined);
    const outOfTime = ms > this.options.stopTimeoutMs + AFTER_STOP_MS;
    if (!(idle && quiet) && !outOfTime) return;
    this.watchForBlocks('keep');
    this.over = true;
    clearInterval(this.ticker);
    for (const unsettled of this.settlements.abandon()) void settleAlone(this.nodes, unsettled);
    // The thread goes on watching, because a handler that blocks also keeps timers from firing.
    void this.running.close().then(() => this.leases.setOwner(this.holder.owner, undefined));
    void Promise.all([this.connection.close(STREAM_ENDS_MS), this.options.pool?.close()]).then(
      () => {
        this.giveRoom();
        this.options.onOver();
      },
    );
  }
}
