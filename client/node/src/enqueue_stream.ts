// A shortcut for enqueues that follow each other closely: a message on an open stream costs far
// less than a call. It takes one small message at a time, so nothing waits behind another.
//
//   none ──two enqueues in a row──▶ opening ──window──▶ free ◀──▶ in use
//     ▲                                                  │
//     └─────────────── idle, old or ended ───────────────┘

import { Unavailable, fromStatus } from './errors';
import {
  type EnqueueRequest,
  type EnqueueResponse,
  EnqueueStreamRequest,
  type EnqueueStreamResponse,
} from './generated/holdfast/v1/enqueue';
import { sizeOf } from './job_spec';
import { type Caller, type Ending, type Listener, type Rpc, toBytes, toServiceError } from './rpc';

/** An open stream keeps the process alive. */
export const IDLE_MS = 250;
/**
 * Shorter than the lifetime of any request id. A node that wakes from a pause would otherwise
 * execute a message whose repeat is forgotten: unlike a call, it does so even after a reset.
 */
export const DEADLINE_MS = 25_000;
/** A busy stream closes at this age, ahead of its deadline. */
const AGE_MS_MAX = 20_000;
const END_MS = 1_000;
const BYTES_MAX = 64 << 10;

export class EnqueueStream implements Listener<EnqueueStreamResponse> {
  /** It takes no more messages. */
  over = false;
  private readonly rpc: Rpc;
  private hasWindow = false;
  private caller: Caller<EnqueueResponse> | undefined;
  private idle: NodeJS.Timeout;
  private answeredAt = -Infinity;
  private readonly closeAt = performance.now() + AGE_MS_MAX;

  constructor(start: (listener: Listener<EnqueueStreamResponse>) => Rpc) {
    this.rpc = start(this);
    this.idle = setTimeout(() => this.closeIfIdle(), IDLE_MS);
  }

  takes({ jobs = [], batch, requestSequence }: EnqueueRequest): boolean {
    // A stream's message has no field for it.
    if (requestSequence) return false;
    if (!this.hasWindow || this.over || this.caller !== undefined || batch) return false;
    return jobs.reduce((bytes, job) => bytes + sizeOf(job), 0) <= BYTES_MAX;
  }

  /** Only if it `takes` the request. Returns what gives it up. */
  send(request: EnqueueRequest, caller: Caller<EnqueueResponse>): () => void {
    this.rpc.send(toBytes(EnqueueStreamRequest, request));
    this.caller = caller;
    return () => {
      this.over = true;
      this.rpc.cancel();
    };
  }

  /** A message that is under way still gets its answer. */
  close(): void {
    if (this.over) return;
    this.over = true;
    if (this.caller === undefined) this.finish();
  }

  /** The timer runs on while messages come and go, which is cheaper than a timer for each. */
  private closeIfIdle(): void {
    const idleMs = this.caller === undefined ? performance.now() - this.answeredAt : 0;
    if (idleMs >= IDLE_MS) this.close();
    else this.idle = setTimeout(() => this.closeIfIdle(), Math.ceil(IDLE_MS - idleMs));
  }

  private finish(): void {
    clearTimeout(this.idle);
    this.rpc.halfClose();
    this.idle = setTimeout(() => this.rpc.cancel(), END_MS).unref();
  }

  message({ window, acknowledgements: [answer] = [] }: EnqueueStreamResponse): void {
    this.hasWindow ||= window !== undefined;
    const { caller } = this;
    if (answer === undefined || caller === undefined) return;
    this.caller = undefined;
    this.answeredAt = performance.now();
    this.over ||= this.answeredAt >= this.closeAt;
    if (this.over) this.finish();
    if (answer.error === undefined) caller.answered(answer);
    else caller.failed(fromStatus(answer.error));
  }

  /** The end of a stream says nothing about its message. The repeat is a call of its own. */
  ended(end: Ending): void {
    this.over = true;
    clearTimeout(this.idle);
    const facts = { reason: 'OUTCOME_UNKNOWN', code: 'UNAVAILABLE', outcomeKnown: false };
    const message = `the stream ended before the answer: ${end.details}`;
    this.caller?.failed(
      new Unavailable(message, { ...facts, retryable: true, cause: toServiceError(end) }),
    );
  }
}
