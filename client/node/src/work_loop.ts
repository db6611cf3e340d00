// The inside of a worker: takes jobs, runs handlers, settles verdicts, and ends in order.

import { Arrivals, TICK_MS } from './arrivals';
import { Connection, type Conversation } from './connection';
import { HoldfastError, LeaseLost } from './errors';
import type { Report } from './events';
import {
  CancelReason,
  OnDisconnect,
  type WorkRequest,
  type WorkResponse,
} from './generated/holdfast/v1/work';
import { describe, toDuration } from './duration';
import type { Job as JobMessage } from './generated/holdfast/v1/job';
import { type Handler, runHandler } from './handler';
import { HeldJob } from './held_job';
import { identity } from './identity';
import type { Leases } from './leases';
import type { Nodes } from './nodes';
import type { RetryRules } from './backoff';
import { Settlements, settleAlone } from './settlements';
import type { Verdict } from './verdicts';
import type { WorkStream } from './work_stream';

export interface LoopSetup {
  handler: Handler;
  rules: RetryRules;
  report: Report;
  onOver: () => void;
  name: string | undefined;
  queues: string[];
  concurrency: number;
  prefetch: number;
  leaseMs: number;
  timeoutMs: number;
  stopTimeoutMs: number;
  onDisconnect: 'expire' | 'release';
}

/** A handler has so long to react to its signal. */
const AFTER_TIMEOUT_MS = 30_000;
const AFTER_STOP_MS = 3_000;
/** How long a stop waits for the node to say that no more jobs follow. */
const PUSHING_STOPS_MS = 2_000;
const STREAM_ENDS_MS = 1_000;
const BLOCKED_MS = 2_000;
/** Verdicts without an answer, beyond which no more jobs are taken. */
const UNSETTLED_MAX = 2_000;
const DAY_MS = 86_400_000;

const CANCEL_REASONS: Readonly<Record<CancelReason, string>> = {
  [CancelReason.UNSPECIFIED]: 'its lease has ended',
  [CancelReason.EXPIRED]: 'its lease has expired',
  [CancelReason.DELETED]: 'it was deleted',
  [CancelReason.PURGED]: 'its queue was purged',
  [CancelReason.HOLDER_CLOSED]: 'the node considered this worker disconnected',
};

export class WorkLoop implements Conversation {
  readonly running = new Set<HeldJob>();
  readonly counts = { done: 0, failed: 0, returned: 0, buried: 0, lost: 0 };
  /** Why the worker ended by itself. */
  failure: HoldfastError | undefined;
  readonly connection: Connection;
  private waiting: HeldJob[] = [];
  private readonly settlements = new Settlements();
  private readonly ticker: NodeJS.Timeout;
  private readonly arrivals: Arrivals;
  /** Jobs whose handlers ran since the last tick: one of them may have blocked the event loop. */
  private ran = new Set<HeldJob>();
  private stoppingSince: number | undefined;
  private over = false;
  private readonly report: Report;
  private readonly giveRoom: () => void;

  constructor(
    private readonly nodes: Nodes,
    private readonly leases: Leases,
    private readonly options: LoopSetup,
  ) {
    this.report = options.report;
    this.giveRoom = leases.reserve(options.concurrency + options.prefetch + UNSETTLED_MAX);
    this.connection = new Connection(nodes, this, options.report);
    this.arrivals = new Arrivals(nodes, (job, remainingMs) => this.accept(job, remainingMs));
    // Keeps the process alive, also while there is no server.
    this.ticker = setInterval(() => this.tick(), TICK_MS);
    leases.start().then(
      () => this.connection.connect(),
      (cause: unknown) => this.refused(cannotRenew(cause)),
    );
  }

  /** Takes no more jobs, and ends when the running ones are settled or out of time. */
  stop(): void {
    if (this.stoppingSince !== undefined) return;
    this.stoppingSince = performance.now();
    for (const held of this.waiting.splice(0)) this.settle(held, { kind: 'return' });
    this.connection.flush();
    this.endIfReady();
  }

  compose(stream: WorkStream): WorkRequest | undefined {
    const stopping = this.stoppingSince !== undefined;
    const { concurrency, prefetch, leaseMs } = this.options;
    const { checking } = this.arrivals;
    const held = this.running.size + this.waiting.length + checking + stream.credits;
    const room = Math.min(concurrency + prefetch, UNSETTLED_MAX - this.settlements.size + 1);
    const credits = stopping ? 0 : Math.max(0, room - held);
    stream.credits += credits;
    if (!stream.subscribed) {
      stream.subscribed = true;
      const release = this.options.onDisconnect === 'release';
      const onDisconnect = release ? OnDisconnect.RELEASE : OnDisconnect.EXPIRE;
      const lease = leaseMs > 0 ? toDuration(leaseMs) : undefined;
      const worker = identity(this.options.name);
      return { subscribe: { queues: this.options.queues, credits, lease, onDisconnect, worker } };
    }
    const settlements = this.settlements.take(stream);
    const stopPushing = stopping && !stream.askedToStop;
    stream.askedToStop ||= stopPushing;
    if (settlements.length === 0 && credits === 0 && !stopPushing) return undefined;
    return { settlements, addCredits: credits, stopPushing };
  }

  received(_stream: WorkStream, response: WorkResponse): void {
    this.arrivals.receive(response.jobs ?? []);
    for (const result of response.results ?? []) this.settlements.answered(result);
    for (const { lease, reason } of response.cancelled ?? []) {
      const held = [...this.running, ...this.waiting].find(
        (one) => one.lease.jobId === lease?.jobId && one.lease.token === lease?.token,
      );
      const why = CANCEL_REASONS[reason ?? CancelReason.UNSPECIFIED];
      held?.lost(why, true);
    }
    this.endIfReady();
  }

  left(stream: WorkStream): void {
    this.settlements.left(stream);
  }

  isLate(stream: WorkStream): boolean {
    return this.settlements.isLate(stream);
  }

  refused(error: HoldfastError): void {
    this.failure = error;
    this.report({ kind: 'refused', message: `the worker stopped: ${error.message}`, error });
    this.stop();
  }

  private accept(message: JobMessage, remainingMs: number): void {
    const onLost = (held: HeldJob, why: string): void => this.lost(held, why);
    const held = new HeldJob(message, remainingMs, this.leases, onLost);
    if (this.stoppingSince !== undefined) return this.settle(held, { kind: 'return' });
    this.waiting.push(held);
    // All jobs of a message are known before a handler can block the event loop.
    queueMicrotask(() => this.pump());
  }

  private pump(): void {
    while (this.running.size < this.options.concurrency) {
      const held = this.waiting.shift();
      if (held === undefined) return;
      if (held.isLost) this.settle(held, { kind: 'return' });
      else void this.run(held);
    }
  }

  private async run(held: HeldJob): Promise<void> {
    held.startedAt = performance.now();
    this.running.add(held);
    this.ran.add(held);
    let verdict = await runHandler(this.options.handler, held.job);
    // Who stops because the worker closes has not failed.
    if (held.cancelledBy === 'close' && verdict.kind === 'fail') verdict = { kind: 'return' };
    if (!held.givenUp) await this.conclude(held, verdict);
    this.running.delete(held);
    this.pump();
    this.connection.flush();
    this.endIfReady();
  }

  private async conclude(held: HeldJob, verdict: Verdict): Promise<void> {
    let complete = verdict;
    if (verdict.kind === 'fail' && !held.leaseEnded) {
      complete = await this.options.rules.apply(held.job, verdict);
    }
    if (complete.kind === 'fail' || complete.kind === 'bury') {
      const [kind, fate] = complete.kind === 'bury' ? BURIED : FAILED;
      const message = `${held.job.describe()} ${fate}`;
      this.report({ kind, message, job: held.job, error: complete.error });
    }
    this.settle(held, complete);
  }

  private settle(held: HeldJob, verdict: Verdict): void {
    if (held.leaseEnded) return this.settled(held, verdict, 'lost');
    const settled = (outcome: 'done' | 'lost'): void => this.settled(held, verdict, outcome);
    const unsettled = { lease: held.lease, verdict, settled };
    if (this.over) void settleAlone(this.nodes, unsettled);
    else this.settlements.add(unsettled);
  }

  private settled(held: HeldJob, verdict: Verdict, outcome: 'done' | 'lost'): void {
    held.letGo();
    this.counts[outcome === 'lost' ? 'lost' : COUNTS[verdict.kind]] += 1;
    const { job } = held;
    if (outcome === 'lost') {
      this.reportLost(held, 'its lease had ended before the verdict arrived');
    } else if (verdict.kind === 'done' || verdict.kind === 'return') {
      const kind = COUNTS[verdict.kind];
      this.report({ kind, message: `${job.describe()} is ${kind}`, job });
    }
  }

  private lost(held: HeldJob, why: string): void {
    const error = new LeaseLost(`${held.job.describe()}: ${why}`, {
      reason: 'LEASE_INVALID',
      code: 'FAILED_PRECONDITION',
    });
    held.cancel('lease', error);
    if (this.running.has(held)) this.reportLost(held, why);
  }

  private reportLost(held: HeldJob, why: string): void {
    if (held.lossReported) return;
    held.lossReported = true;
    const message = `${held.job.describe()}: ${why}; another worker may run it`;
    this.report({ kind: 'lease_lost', message, job: held.job });
  }

  private tick(): void {
    const now = performance.now();
    const blockedMs = this.arrivals.tick();
    if (blockedMs > BLOCKED_MS) {
      const jobs = [...this.ran].map(({ job }) => job.describe()).join(', ');
      const message = `a handler blocked the event loop for ${describe(blockedMs)}: ${jobs}`;
      this.report({ kind: 'blocked', message, job: [...this.ran][0]?.job });
    }
    this.ran = new Set(this.running);
    for (const held of this.running) this.limit(held, now);
    this.connection.tick();
    this.endIfReady();
  }

  /** Ends what runs for too long: first by the signal, then by a verdict. */
  private limit(held: HeldJob, now: number): void {
    const { timeoutMs, stopTimeoutMs } = this.options;
    const ranMs = now - held.startedAt;
    if (timeoutMs > 0 && ranMs > timeoutMs && !held.givenUp) {
      const error = new Error(`timed out after ${describe(timeoutMs)}`);
      held.cancel('timeout', error);
      if (ranMs > timeoutMs + AFTER_TIMEOUT_MS) {
        held.givenUp = true;
        void this.conclude(held, { kind: 'fail', error });
      }
    }
    if (this.stoppingSince !== undefined && now - this.stoppingSince > stopTimeoutMs) {
      held.cancel('close', new Error('the worker is closing'));
    }
  }

  private endIfReady(): void {
    if (this.over || this.stoppingSince === undefined) return;
    const ms = performance.now() - this.stoppingSince;
    const { stream } = this.connection;
    const quiet = stream === undefined || stream.pushingStopped || ms > PUSHING_STOPS_MS;
    const settled = this.settlements.size === 0 || this.failure !== undefined;
    const idle = this.running.size === 0 && settled;
    const outOfTime = ms > this.options.stopTimeoutMs + AFTER_STOP_MS;
    if (!(idle && quiet) && !outOfTime) return;
    this.over = true;
    clearInterval(this.ticker);
    for (const unsettled of this.settlements.abandon()) void settleAlone(this.nodes, unsettled);
    // No second copy starts beside a handler that still runs, until its timeout.
    for (const held of this.running) {
      const leftMs = held.startedAt + (this.options.timeoutMs || DAY_MS) - performance.now();
      setTimeout(() => held.letGo(), Math.max(0, leftMs)).unref();
    }
    void this.connection.close(STREAM_ENDS_MS).then(() => {
      this.giveRoom();
      this.options.onOver();
    });
  }
}

function cannotRenew(cause: unknown): HoldfastError {
  const message = `the thread that renews leases did not start: ${String(cause)}`;
  return new HoldfastError(message, { reason: 'INTERNAL_ERROR', code: 'INTERNAL', cause });
}

const FAILED = ['failed', 'failed'] as const;
const BURIED = ['buried', 'failed and was buried'] as const;
const COUNTS = { done: 'done', fail: 'failed', return: 'returned', bury: 'buried' } as const;
