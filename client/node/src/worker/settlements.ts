// Verdicts on their way to the cluster. Each is sent again, at whatever node is in use, until there
// is an answer: a lease is valid at every node.
//
//   add ──▶ unsent ──▶ sent on a stream ──result──▶ settled
//             ▲               │
//             └── stream left, or node cannot do it now

import { TICK_MS } from './arrivals';
import { toDuration } from '../model/duration';
import { type HoldfastError, fromStatus } from '../model/errors';
import type { Status } from '../generated/google/rpc/status';
import { type LeaseResult, ReleaseMode } from '../generated/holdfast/v1/settle';
import type { Settlement, SettlementResult } from '../generated/holdfast/v1/work';
import type { FailureReport, Lease, WorkResult } from '../generated/holdfast/v1/job';
import { ITEMS_MAX } from '../model/limits';
import type { Service } from '../transport/nodes';
import { NO_RESULT } from '../model/results';
import type { Suspension, Verdict } from '../model/verdicts';
import type { WorkStream } from './work_stream';
import { performance } from '../model/real_time';

/** A verdict that has no answer yet. */
export interface Unsettled {
  readonly lease: Lease;
  /** Without its error, which may hold the handler's variables. */
  readonly verdict: Exclude<Verdict, Suspension>;
  /** The worker's name, for the records of the job. */
  readonly worker: string;
  readonly failure: FailureReport | undefined;
  /** `lost`: the lease had ended before. */
  settled(outcome: 'done' | 'lost'): void;
}

interface Entry extends Unsettled {
  notBefore: number;
  /** An earlier message may have been executed. */
  perhapsDone: boolean;
}

export type Try = Pick<Settlement, 'completeJob' | 'addSteps'>;
/** The end of a single try on a stream: an error, the job's count of rows, or no answer. */
export type Tried = HoldfastError | number | 'unanswered';

interface Sent {
  entries: Entry[];
  tried?: (end: Tried) => void;
  stream: WorkStream;
  /** Counted in ticks. */
  owedMs: number;
}

const SETTLEMENTS_PER_MESSAGE = 100;
const TRIES_PER_MESSAGE = 50;
/** Proxies commonly allow 1 MiB. */
const RESULT_BYTES_PER_MESSAGE = 800 << 10;
const RETRY_MS = 200;

export class Settlements {
  private unsent: Entry[] = [];
  private toTry: { action: Try; tried: (end: Tried) => void }[] = [];
  private readonly sent = new Map<bigint, Sent>();
  private sequence = 0n;

  /** Verdicts without an answer. */
  get size(): number {
    let size = this.unsent.length;
    for (const { entries } of this.sent.values()) size += entries.length;
    return size;
  }

  get hasUnsent(): boolean {
    return this.unsent.length + this.toTry.length > 0;
  }

  add(unsettled: Unsettled): void {
    const { lease, verdict, worker, failure } = unsettled;
    const settled = unsettled.settled.bind(unsettled);
    this.unsent.push({
      lease,
      verdict,
      worker,
      failure,
      settled,
      notBefore: 0,
      perhapsDone: false,
    });
  }

  /** Sends a small request with the next message, and never repeats it. */
  tryOnce(action: Try): Promise<Tried> {
    return new Promise((tried) => this.toTry.push({ action, tried }));
  }

  /**
   * Takes what can be sent now: all deletions in one settlement, the others one by one. Failures
   * that shared a settlement would also share its room for stacks and logs.
   */
  take(stream: WorkStream): Settlement[] {
    if (!this.hasUnsent) return [];
    const now = performance.now();
    const rest: Entry[] = [];
    const deletions: Entry[] = [];
    const settlements = this.toTry
      .splice(0, TRIES_PER_MESSAGE)
      .map(({ action, tried }): Settlement => ({
        sequence: this.remember([], stream, tried),
        completeJob: action.completeJob,
        addSteps: action.addSteps,
      }));
    let room = RESULT_BYTES_PER_MESSAGE;
    for (const entry of this.unsent) {
      const bytes = resultOf(entry)?.value?.length ?? 0;
      if (entry.notBefore > now || bytes > room) {
        rest.push(entry);
      } else if (entry.verdict.kind === 'done' && deletions.length < ITEMS_MAX) {
        deletions.push(entry);
        room -= bytes;
      } else if (
        entry.verdict.kind !== 'done' &&
        settlements.length < SETTLEMENTS_PER_MESSAGE - 1
      ) {
        settlements.push({ sequence: this.remember([entry], stream), ...actionOf(entry) });
      } else {
        rest.push(entry);
      }
    }
    if (deletions.length > 0) {
      const leases = deletions.map((entry) => entry.lease);
      const results = deletions.some(resultOf)
        ? deletions.map((entry) => resultOf(entry) ?? NO_RESULT)
        : [];
      const sequence = this.remember(deletions, stream);
      settlements.push({ sequence, deleteJobs: { leases, results } });
    }
    this.unsent = rest;
    return settlements;
  }

  /** Returns how long the result was owed. */
  answered(result: SettlementResult): number {
    const sequence = result.sequence ?? 0n;
    const sent = this.sent.get(sequence);
    if (sent === undefined) return 0;
    this.sent.delete(sequence);
    const status = result.error ?? itemError(result.results, 0);
    sent.tried?.(status ? fromStatus(status) : (result.stepCount ?? 0));
    // The map's outgrown tables may refer to `sent` until a full garbage collection.
    sent.entries.splice(0).forEach((entry, i) => {
      this.answer(entry, result.error ?? itemError(result.results, i));
    });
    return sent.owedMs;
  }

  /** What the stream has not answered is to be sent elsewhere. */
  left(stream: WorkStream): void {
    // A call may succeed long before the next stream does.
    for (const { tried } of this.toTry.splice(0)) tried('unanswered');
    for (const [sequence, sent] of this.sent) {
      if (sent.stream !== stream) continue;
      this.sent.delete(sequence);
      sent.tried?.('unanswered');
      for (const entry of sent.entries) this.again(entry, 0, true);
    }
  }

  /** Forgets all and returns it. */
  abandon(): Unsettled[] {
    const open = [...this.unsent, ...[...this.sent.values()].flatMap(({ entries }) => entries)];
    for (const { tried } of [...this.toTry.splice(0), ...this.sent.values()]) tried?.('unanswered');
    this.unsent = [];
    this.sent.clear();
    return open;
  }

  /** Counts a tick. Returns how long the stream has owed its oldest result. */
  owedMs(stream: WorkStream): number {
    let longest = 0;
    for (const sent of this.sent.values()) {
      if (sent.stream === stream) longest = Math.max(longest, (sent.owedMs += TICK_MS));
    }
    return longest;
  }

  private remember(entries: Entry[], stream: WorkStream, tried?: Sent['tried']): bigint {
    this.sequence += 1n;
    this.sent.set(this.sequence, { entries, stream, owedMs: 0, ...(tried && { tried }) });
    return this.sequence;
  }

  private answer(entry: Entry, status: Status | undefined): void {
    if (status === undefined) return entry.settled('done');
    const error: HoldfastError = fromStatus(status);
    if (error.retryable) {
      return this.again(entry, performance.now() + RETRY_MS, !error.outcomeKnown);
    }
    // If the first answer was lost, a deletion finds no job, and the others find no lease.
    const trace = entry.verdict.kind === 'done' ? 'JOB_NOT_FOUND' : 'LEASE_INVALID';
    entry.settled(entry.perhapsDone && error.reason === trace ? 'done' : 'lost');
  }

  private again(entry: Entry, notBefore: number, perhapsDone: boolean): void {
    entry.notBefore = notBefore;
    entry.perhapsDone ||= perhapsDone;
    this.unsent.push(entry);
  }
}

function resultOf({ verdict }: Unsettled): WorkResult | undefined {
  return verdict.kind === 'done' ? verdict.result : undefined;
}

function itemError(results: LeaseResult[] | undefined, i: number): Status | undefined {
  return results?.[i]?.error;
}

function actionOf({ lease, verdict, worker, failure }: Unsettled): Omit<Settlement, 'sequence'> {
  const leases = [lease];
  switch (verdict.kind) {
    case 'done':
      return {
        deleteJobs: { leases, ...(verdict.result && { results: [verdict.result], worker }) },
      };
    case 'bury':
      return { buryJobs: { leases, failure, attemptsExhausted: verdict.isExhausted } };
    case 'fail':
    case 'return': {
      const mode = verdict.kind === 'fail' ? ReleaseMode.FAIL : ReleaseMode.RETURN;
      const delay = verdict.delayMs === undefined ? undefined : toDuration(verdict.delayMs);
      const holdQueue = verdict.holdMs ? toDuration(verdict.holdMs) : undefined;
      const holdGroup = verdict.groupHoldMs ? toDuration(verdict.groupHoldMs) : undefined;
      return { releaseJobs: { leases, mode, delay, failure, holdQueue, holdGroup } };
    }
  }
}

/** After the stream's end: for a handler that returns after the worker was closed. */
export async function settleAlone(nodes: Service, unsettled: Unsettled): Promise<void> {
  const { deleteJobs, releaseJobs, buryJobs } = actionOf(unsettled);
  try {
    if (deleteJobs !== undefined) await nodes.call('delete', deleteJobs);
    else if (releaseJobs !== undefined) await nodes.call('release', releaseJobs);
    else if (buryJobs !== undefined) await nodes.call('bury', buryJobs);
    unsettled.settled('done');
  } catch {
    // The lease ends by itself, and the job is handed out again.
    unsettled.settled('lost');
  }
}
