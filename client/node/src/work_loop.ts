// The inside of a worker: takes jobs, runs handlers, settles verdicts, and ends in order.

import { AsyncResource } from 'node:async_hooks';
import { Arrivals, TICK_MS } from './arrivals';
import { Completions } from './completions';
import { Connection, type Conversation } from './connection';
import type { HoldfastError } from './errors';
import type { Report } from './events';
import { followerOf } from './follower';
import type { WorkRequest, WorkResponse } from './generated/holdfast/v1/work';
import type { Job as JobMessage, WorkResult } from './generated/holdfast/v1/job';
import { isNoChild, runHandler } from './handler';
import { HeldJob, type Holder, notify } from './held_job';
import type { Leases } from './leases';
import type { LoopSetup } from './loop_setup';
import type { Nodes } from './nodes';
import { ABANDONED_MAX, RunningJobs } from './running_jobs';
import { Runs } from './runs';
import { Settlements, settleAlone } from './settlements';
import { healthNews, ownerOf, skipNews, subscribeMessage } from './subscription';
import type { Verdict } from './verdicts';
import type { WorkStream } from './work_stream';
import {
  COUNTS,
  failed,
  leaseLost,
  reportFailure,
  reportLost,
  reportSettled,
} from './work_reports';

/** A handler has so long to react to its signal. */
const AFTER_STOP_MS = 3_000;
/** How long a stop waits for the node to say that no more jobs follow. */
const PUSHING_STOPS_MS = 2_000;
const STREAM_ENDS_MS = 1_000;
/** Verdicts without an answer, beyond which no more jobs are taken. */
const UNSETTLED_MAX = 2_000;

export class WorkLoop implements Conversation {
  readonly running: RunningJobs;
  readonly completions: Completions;
  readonly counts = { done: 0, failed: 0, returned: 0, buried: 0, lost: 0 };
  /** Why the worker ended by itself. */
  failure: HoldfastError | undefined;
  readonly connection: Connection;
  private waiting: HeldJob[] = [];
  private readonly runs: Runs;
  private readonly settlements = new Settlements();
  private readonly ticker: NodeJS.Timeout;
  private readonly arrivals: Arrivals;
  private readonly holder: Holder;
  /** Each job starts from the context that created the worker, whichever event starts the job. */
  private readonly context = new AsyncResource('holdfast.worker');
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
    this.giveRoom = leases.reserve(options.concurrency + options.prefetch + UNSETTLED_MAX);
    this.running = new RunningJobs(options, options.report);
    const mayWait = (): boolean => !this.over && !this.isStopOverdue;
    this.completions = new Completions(nodes, options, mayWait, () => this.connection.flush());
    const giveBack = (held: HeldJob): void => this.settle(held, { kind: 'return' });
    this.runs = new Runs(nodes, (held) => this.admit(held), giveBack);
    const onLost = (held: HeldJob, why: string): void => this.lost(held, why);
    const onCancel = (held: HeldJob): void => this.cancelled(held);
    this.holder = { leases, owner: leases.newOwner(), encoder: options.encoder, onLost, onCancel };
    this.watchForBlocks('keep');
    this.connection = new Connection(nodes, this, options.report, followerOf(nodes, options));
    this.arrivals = new Arrivals(nodes, (job, remainingMs) => this.accept(job, remainingMs));
    // Keeps the process alive, also while there is no server.
    this.ticker = setInterval(() => this.tick(), TICK_MS);
    Promise.all([leases.start(), options.pool?.grow(1)]).then(
      () => this.connection.connect(),
      (cause: unknown) => this.refused(failed('it could not start', 'WORKER_NOT_STARTED', cause)),
    );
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
    this.runs.stop();
    for (const held of this.waiting.splice(0)) this.settle(held, { kind: 'return' });
    this.connection.flush();
    this.endIfReady();
  }

  compose(stream: WorkStream): WorkRequest | undefined {
    const stopping = this.stoppingSince !== undefined;
    const { concurrency, prefetch } = this.options;
    const { jobs, skipped } = this.completions.load(this.runs, stream);
    const held = this.running.active.size + this.waiting.length + this.arrivals.checking + jobs;
    const room = Math.min(concurrency + prefetch, UNSETTLED_MAX - this.settlements.size + 1);
    const credits = stopping ? 0 : Math.max(0, room - held - stream.credits);
    stream.credits += credits;
    const health = healthNews(stream, this.running);
    if (!stream.subscribed) {
      stream.subscribed = true;
      return { subscribe: subscribeMessage(this.options, credits), health };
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
    for (const result of response.results ?? []) this.settlements.answered(result);
    for (const notice of response.cancelled ?? []) {
      const jobs = [...this.running.active, ...this.waiting, ...this.runs.waiting];
      notify(notice.leaseContinues ? [...jobs, ...this.completions.jobs] : jobs, notice);
    }
    // The end of a run may have left jobs to give back, and the window may allow a skip.
    if (this.settlements.hasUnsent || response.window !== undefined) this.connection.flush();
    this.endIfReady();
  }

  left(stream: WorkStream): void {
    this.settlements.left(stream);
  }

  isLate(stream: WorkStream): boolean {
    return this.settlements.isLate(stream);
  }

  refused(error: HoldfastError): void {
    if (this.over) return;
    this.failure = error;
    this.report({ kind: 'refused', message: `the worker stopped: ${error.message}`, error });
    this.stop();
  }

  private accept(message: JobMessage, remainingMs: number): void {
    const held = new HeldJob(message, remainingMs, this.holder);
    if (this.stoppingSince !== undefined) return this.settle(held, { kind: 'return' });
    this.runs.add(held, message);
    if (message.cancelRequested) held.requestCancel();
  }

  private admit(held: HeldJob): void {
    this.waiting.push(held);
    // All jobs of a message are known before a handler can block the event loop.
    queueMicrotask(() => this.pump());
  }

  private pump(): void {
    while (this.running.active.size < this.options.concurrency) {
      const held = this.waiting.shift();
      if (held === undefined) return;
      if (held.isLost || held.wasTaken) this.settle(held, { kind: 'return' });
      else void this.run(held);
    }
  }

  private async run(held: HeldJob): Promise<void> {
    const { pool, handler } = this.options;
    this.running.add(held);
    // The start of a child does not count toward the timeout. If it fails, the pool tries again.
    if (pool !== undefined) await pool.grow(this.running.active.size).catch(() => undefined);
    held.start();
    let verdict = await this.context.runInAsyncScope(() => runHandler(handler, held.job));
    if (verdict.kind === 'fail' && isNoChild(verdict.error)) {
      const message = `${held.job.describe()} is given back: ${verdict.error.message}`;
      this.report({ kind: 'no_child', message, job: held.job });
      verdict = { kind: 'return' };
    }
    if (!held.decided) {
      if (held.wasTaken) this.running.reportStuck(held, 'it has returned, but too late');
      await this.conclude(held, verdict);
    }
    this.running.delete(held);
    this.pump();
    this.connection.flush();
    this.endIfReady();
  }

  private async conclude(held: HeldJob, verdict: Verdict): Promise<void> {
    held.decide();
    let complete = verdict;
    if (held.cancelRequested) {
      complete = { kind: 'return' };
    } else if (held.wasTaken) {
      complete = { kind: 'fail', error: this.running.timeoutError() };
    } else if (verdict.kind === 'fail' && !held.leaseEnded) {
      complete = await this.options.rules.apply(held.job, verdict);
    }
    reportFailure(this.report, held, complete);
    this.settle(held, complete);
  }

  private settle(held: HeldJob, verdict: Verdict): void {
    if (held.wasTaken)
      return this.settled(held, verdict, verdict.kind === 'done' ? 'lost' : 'done');
    if (held.leaseEnded) return this.settled(held, verdict, 'lost');
    if (verdict.kind === 'done' && held.job.followUps.length > 0)
      return void this.complete(held, verdict.result);
    const settled = (outcome: 'done' | 'lost'): void => this.settled(held, verdict, outcome);
    const unsettled = { lease: held.lease, verdict, worker: this.options.name, settled };
    if (this.over) void settleAlone(this.nodes, unsettled);
    else this.settlements.add(unsettled);
  }

  private async complete(held: HeldJob, result: WorkResult | undefined): Promise<void> {
    const end = await this.completions.send(held, result);
    if (typeof end === 'string') this.settled(held, { kind: 'done' }, end);
    else await this.conclude(held, end);
    this.completions.jobs.delete(held);
    this.connection.flush();
    this.endIfReady();
  }

  private get isStopOverdue(): boolean {
    return performance.now() - (this.stoppingSince ?? Infinity) > this.options.stopTimeoutMs;
  }

  private settled(held: HeldJob, verdict: Verdict, outcome: 'done' | 'lost'): void {
    held.letGo();
    this.counts[outcome === 'lost' || held.cancelRequested ? 'lost' : COUNTS[verdict.kind]] += 1;
    reportSettled(this.report, held, verdict, outcome);
    this.runs.end(held, verdict.kind === 'done' && outcome === 'done');
  }

  /** The cluster keeps the job's place in its group and its batch until the job is settled. */
  private cancelled(held: HeldJob): void {
    held.cancel('lease', leaseLost(held, 'it was deleted'));
    const place = this.waiting.indexOf(held);
    if (place < 0) this.runs.drop(held);
    else for (const one of this.waiting.splice(place, 1)) this.settle(one, { kind: 'return' });
    this.connection.flush();
  }

  private lost(held: HeldJob, why: string): void {
    held.cancel('lease', leaseLost(held, why));
    if (this.running.active.has(held)) reportLost(this.report, held, why);
    this.runs.end(held, false);
  }

  private tick(): void {
    this.leases.table.beat();
    for (const held of this.running.tick(this.arrivals.tick())) {
      void this.conclude(held, { kind: 'fail', error: held.job.signal.reason });
    }
    if (this.stoppingSince === undefined) {
      if (this.running.abandoned.size < ABANDONED_MAX) this.pump();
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
    const idle = this.running.active.size === 0 && (unsettled === 0 || this.failure !== undefined);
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
