// A shortcut for enqueues that follow each other closely: a message on an open stream costs far
// less than a call. It takes one small message at a time, so nothing waits behind another.
//
//   none ──ten enqueues in a row──▶ opening ──window──▶ free ◀──▶ in use
//     ▲                                                  │
//     └─────────── idle, silent, old or ended ───────────┘

import type { Channel } from './channel';
import { type HoldfastError, Unavailable, fromStatus } from '../model/errors';
import {
  type EnqueueRequest,
  type EnqueueResponse,
  EnqueueStreamRequest,
  EnqueueStreamResponse,
} from '../generated/holdfast/v1/enqueue';
import { sizeOf } from '../model/job_spec';
import type { Ending, Metadata } from './headers';
import { toBytes } from './messages';
import { pathOf } from './methods';
import type { Caller, Listener, Rpc } from './rpc';
import { clearTimeout, performance, setTimeout } from '../model/real_time';

export const IDLE_MS = 5_000;
/**
 * Shorter than the lifetime of any request id. A node that wakes from a pause would otherwise
 * execute a message whose repeat is forgotten: unlike a call, it does so even after a reset.
 */
export const DEADLINE_MS = 25_000;
/** A busy stream closes at this age, ahead of its deadline. */
const AGE_MS_MAX = 20_000;
const END_MS = 1_000;
/** Silence is counted in ticks, because a block of the event loop makes only one. */
const TICK_MS = 250;
const SILENT_TICKS = 3;
/** The first tick may come at once, so a message waits between two and three ticks' time. */
export const SILENCE_MS_MAX = SILENT_TICKS * TICK_MS;
const BYTES_MAX = 64 << 10;
/** So many enqueues, each within GAP_MS of the last, are worth a connection. */
const ENQUEUES_MIN = 10;
const GAP_MS = 2_000;
const REOPEN_MS = 5_000;

/** Decides when a node gets a stream. */
export class Demand {
  private inRow = 0;
  private lastAt = -Infinity;
  private restUntil = -Infinity;

  count(): void {
    const now = performance.now();
    this.inRow = now - this.lastAt <= GAP_MS ? this.inRow + 1 : 1;
    this.lastAt = now;
  }

  /** True: the caller opens a stream now. */
  opens(): boolean {
    if (this.inRow < ENQUEUES_MIN || this.lastAt < this.restUntil) return false;
    this.restUntil = this.lastAt + REOPEN_MS;
    return true;
  }
}

/** It does not keep the process alive. */
function later(run: () => void, ms: number): NodeJS.Timeout {
  return setTimeout(run, ms).unref();
}

/**
 * The error of an attempt whose message may have been executed.
 * @internal
 */
export function unanswered(why: string): HoldfastError {
  const facts = { reason: 'OUTCOME_UNKNOWN', code: 'UNAVAILABLE', outcomeKnown: false };
  const message = `the stream ended before the answer: ${why}`;
  return new Unavailable(message, { ...facts, retryable: true });
}

/** @internal */
export class EnqueueStream implements Listener<EnqueueStreamResponse> {
  /** It takes no more messages. */
  over = false;
  private readonly rpc: Rpc;
  private hasWindow = false;
  private caller: Caller<EnqueueResponse> | undefined;
  private onSilence: (() => void) | undefined;
  /** Since the last message was sent. */
  private ticks = 0;
  private isTicking = false;
  private idle: NodeJS.Timeout;
  private answeredAt = -Infinity;
  private readonly closeAt = performance.now() + AGE_MS_MAX;

  /** It closes the channel when it ends. */
  constructor(
    private readonly channel: Channel,
    metadata: Metadata,
  ) {
    const limited = { ...metadata, deadlineMs: DEADLINE_MS };
    this.rpc = channel.start(pathOf('enqueueStream'), limited, EnqueueStreamResponse, this);
    this.idle = later(() => this.check(), IDLE_MS);
  }

  takes({ jobs = [], batch, requestSequence }: EnqueueRequest): boolean {
    // A stream's message has no field for it.
    if (requestSequence) return false;
    // The age is checked here, because a process may have been frozen with its timers.
    if (performance.now() >= this.closeAt) this.close();
    if (!this.hasWindow || this.over || this.caller !== undefined || batch) return false;
    return jobs.reduce((bytes, job) => bytes + sizeOf(job), 0) <= BYTES_MAX;
  }

  /**
   * Only if it `takes` the request. Returns what gives it up. Without an answer in time, the
   * stream ends and calls `onSilence` instead of the caller.
   */
  send(
    request: EnqueueRequest,
    caller: Caller<EnqueueResponse>,
    onSilence: () => void,
  ): () => void {
    this.rpc.send(toBytes(EnqueueStreamRequest, request));
    this.caller = caller;
    this.onSilence = onSilence;
    this.ticks = 0;
    if (!this.isTicking) this.tickLater();
    return () => this.abort();
  }

  /** A message that is under way still gets its answer. */
  close(): void {
    if (this.over) return;
    this.over = true;
    if (this.caller === undefined) this.finish();
  }

  /** An answer leaves the timer running, which is cheaper than a timer for each message. */
  private tickLater(): void {
    this.isTicking = true;
    later(() => this.tick(), TICK_MS);
  }

  private tick(): void {
    this.isTicking = false;
    if (this.caller === undefined) return;
    if (++this.ticks < SILENT_TICKS) return this.tickLater();
    this.abort();
    this.onSilence?.();
  }

  private check(): void {
    const idleMs = this.caller === undefined ? performance.now() - this.answeredAt : 0;
    if (idleMs >= IDLE_MS) return this.close();
    this.idle = later(() => this.check(), Math.ceil(IDLE_MS - idleMs));
  }

  private finish(): void {
    clearTimeout(this.idle);
    this.rpc.halfClose();
    this.channel.close();
    this.idle = later(() => this.rpc.cancel(), END_MS);
  }

  goaway(): void {
    this.close();
  }

  message({ window, acknowledgements: [answer] = [] }: EnqueueStreamResponse): void {
    this.hasWindow ||= window !== undefined;
    const { caller } = this;
    if (answer === undefined || caller === undefined) return;
    this.caller = undefined;
    this.answeredAt = performance.now();
    if (this.over) this.finish();
    if (answer.error === undefined) return caller.answered(answer);
    try {
      caller.failed(fromStatus(answer.error));
    } catch (error) {
      caller.failed(unanswered(`the answer is damaged: ${String(error)}`));
    }
  }

  /** The end of a stream says nothing about its message. The repeat is a call of its own. */
  ended({ details }: Ending): void {
    const { caller } = this;
    this.abort();
    caller?.failed(unanswered(details || 'the node has ended it'));
  }

  private abort(): void {
    this.over = true;
    this.caller = undefined;
    clearTimeout(this.idle);
    this.rpc.cancel();
    this.channel.close();
  }
}
