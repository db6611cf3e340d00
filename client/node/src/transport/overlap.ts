// Sends a copy of a silent call to another node, so that a frozen node costs little time. Both
// have the same request id, and the first response decides.
//
//   one open ──silent──▶ two open ──a response or a lasting error──▶ the other is cancelled
//      ▲  │                 │
//      │  └ an error: over  │
//      └──a temporary error─┘

import { Deadlines } from './deadlines';
import { HoldfastError, REPEATED } from '../model/errors';
import type { Node, StopSignal } from './node';
import { performance } from '../model/real_time';

const PAUSE_MS_MIN = 50;
const PAUSE_MS_MAX = 1_000;

/** One timer serves all calls. */
const copiesDue = new Deadlines<{ sendCopy(): void }>((overlap) => overlap.sendCopy());

export interface Attempts<T> {
  send(node: Node, signal: StopSignal): Promise<T>;
  /** The nodes that may get a copy. */
  others(): Node[];
  /** A copy at `winner` has responded before `first`. */
  overtaken(first: Node, winner: Node): void;
  /** A copy is cancelled, but may still be executed. */
  abandoned(node: Node): void;
}

/** Has one listener. An AbortController for each call would cost too much CPU time. */
class Copy implements StopSignal {
  reason: Error | undefined;
  private listener: (() => void) | undefined;

  constructor(readonly node: Node) {}

  addEventListener(_type: 'abort', listener: () => void): void {
    this.listener = listener;
  }

  removeEventListener(): void {
    this.listener = undefined;
  }

  throwIfAborted(): void {
    if (this.reason !== undefined) throw this.reason;
  }

  abort(): void {
    this.reason = new Error('another copy has ended the call');
    this.listener?.();
  }
}

/** Every node rejects an invalid field alike, but the limit for a body differs between them. */
function withOpenCopy(error: HoldfastError): HoldfastError {
  const { message, reason, code, field, cause } = error;
  if (reason === 'INVALID_FIELD' && error.name !== 'TooLarge') return error;
  const Kind = error.constructor as typeof HoldfastError;
  return new Kind(message, { reason, code, field, cause, outcomeKnown: false });
}

class Overlap<T> {
  private open: Copy[] = [];
  private latest: Node;
  private pauseMs = PAUSE_MS_MIN;

  constructor(
    private readonly first: Node,
    private readonly attempts: Attempts<T>,
    private readonly resolve: (response: T) => void,
    private readonly reject: (error: unknown) => void,
  ) {
    this.latest = first;
    this.send(first);
  }

  /** The nodes take turns. REQUIRES: one copy is open. */
  sendCopy(): void {
    const nodes = this.attempts.others();
    const next = nodes.indexOf(this.latest) + 1;
    const node = [...nodes.slice(next), ...nodes.slice(0, next)].find(
      ({ name }) => name !== this.open[0]?.node.name,
    );
    if (node !== undefined) this.send((this.latest = node));
  }

  private send(node: Node): void {
    const copy = new Copy(node);
    this.open.push(copy);
    this.attempts.send(node, copy).then(
      (response) => this.answered(copy, response),
      (error: unknown) => this.failed(copy, error),
    );
  }

  private answered(copy: Copy, response: T): void {
    if (copy.reason !== undefined) return;
    this.end(copy);
    if (copy.node !== this.first) this.attempts.overtaken(this.first, copy.node);
    this.resolve(response);
  }

  private failed(copy: Copy, error: unknown): void {
    if (copy.reason !== undefined) return;
    const isLast = this.open.length === 1;
    const isOwn = error instanceof HoldfastError;
    if (isLast || !isOwn || !error.retryable) {
      this.end(copy);
      return this.reject(isOwn && !isLast ? withOpenCopy(error) : error);
    }
    this.open = this.open.filter((other) => other !== copy);
    // A further copy would only meet the same limit.
    const isAtLimit = error.code === 'RESOURCE_EXHAUSTED' && error.reason !== 'DISK_FULL';
    if (isAtLimit || !REPEATED.has(error.reason)) return;
    copiesDue.add(this, performance.now() + Math.max(this.pauseMs, error.retryAfterMs));
    this.pauseMs = Math.min(PAUSE_MS_MAX, 2 * this.pauseMs);
  }

  private end(deciding: Copy): void {
    copiesDue.delete(this);
    for (const copy of this.open) {
      if (copy === deciding) continue;
      copy.abort();
      this.attempts.abandoned(copy.node);
    }
  }
}

/**
 * Sends to `first`, and after `silenceMs` also to another node. No copy is open when it settles.
 * It rejects with a lasting error, or with that of the last open copy.
 */
export function overlap<T>(first: Node, silenceMs: number, attempts: Attempts<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    copiesDue.add(new Overlap(first, attempts, resolve, reject), performance.now() + silenceMs);
  });
}
