// The leases to renew, in memory that the renewal thread reads. Writing one takes no message, and
// works while a handler blocks the event loop.
//
//   word 0            how many slots have ever been used
//   word 1            the heartbeat: when the main thread last ran
//   then, per slot    stamp | job id | token | due | ends | length | owner | started | taken
//
// `started` is 0 unless the job's handler runs. The thread writes only `taken`: the stamp of a lease
// that it has ended.
//
// The stamp is odd while the slot is in use, and rises with every change: a reader that sees the
// same odd stamp before and after has read a whole slot. Times are microseconds of the main
// thread's process.hrtime.

import { hrtime } from '../../model/real_time';

export const USED = 0;
export const HEARTBEAT = 1;
export const FIRST_SLOT = 2;
export const OWNER = 6;
export const STARTED = 7;
export const TAKEN = 8;
export const WORDS_PER_SLOT = 9;
/** Enough for 500 workers with default options. Slots that are never used take no memory. */
export const SLOTS_MAX = 1 << 20;

export interface HeldLease {
  readonly slot: number;
  readonly stamp: bigint;
}

function nowMicros(): bigint {
  return hrtime.bigint() / 1_000n;
}

/**
 * The table's clock for another thread. In Bun, a thread's own clock starts with that thread.
 * No heartbeat can be in the future, so the freshest one that was seen gives the difference.
 */
export function clockOf(words: BigUint64Array): () => bigint {
  let behind = 0n;
  return () => {
    const heartbeat = Atomics.load(words, HEARTBEAT);
    const own = nowMicros();
    if (heartbeat > own + behind) behind = heartbeat - own;
    return own + behind;
  };
}

export function micros(ms: number): bigint {
  return BigInt(Math.round(ms * 1_000));
}

export class LeaseTable {
  readonly memory = new SharedArrayBuffer((FIRST_SLOT + SLOTS_MAX * WORDS_PER_SLOT) * 8);
  private readonly words = new BigUint64Array(this.memory);
  private readonly free: number[] = [];
  private used = 0;

  /**
   * Has the lease renewed until `remove`. `remainingMs`: how long it lasts now; `lengthMs`: how
   * long after a renewal. REQUIRES: fewer than SLOTS_MAX leases.
   */
  add(
    jobId: bigint,
    token: bigint,
    remainingMs: number,
    lengthMs: number,
    owner: number,
  ): HeldLease {
    const slot = this.free.pop() ?? this.used++;
    if (slot >= SLOTS_MAX) throw new RangeError(`more than ${SLOTS_MAX} leases`);
    const at = FIRST_SLOT + slot * WORDS_PER_SLOT;
    const now = nowMicros();
    const stamp = (this.words[at] ?? 0n) + 1n;
    this.words[at + 1] = jobId;
    this.words[at + 2] = token;
    this.words[at + 3] = now + micros(remainingMs / 3);
    this.words[at + 4] = now + micros(remainingMs);
    this.words[at + 5] = micros(lengthMs);
    this.words[at + OWNER] = BigInt(owner);
    this.words[at + STARTED] = 0n;
    Atomics.store(this.words, HEARTBEAT, now);
    Atomics.store(this.words, at, stamp);
    Atomics.store(this.words, USED, BigInt(this.used));
    return { slot, stamp };
  }

  /** Tells the thread that the event loop runs. */
  beat(): void {
    Atomics.store(this.words, HEARTBEAT, nowMicros());
  }

  setRunning({ slot, stamp }: HeldLease, running: boolean): void {
    const at = FIRST_SLOT + slot * WORDS_PER_SLOT;
    if (this.words[at] !== stamp) return;
    const now = nowMicros();
    Atomics.store(this.words, HEARTBEAT, now);
    Atomics.store(this.words, at + STARTED, running ? now : 0n);
  }

  /** Whether the thread has ended the lease while the event loop was blocked. */
  wasTaken({ slot, stamp }: HeldLease): boolean {
    return Atomics.load(this.words, FIRST_SLOT + slot * WORDS_PER_SLOT + TAKEN) === stamp;
  }

  remove({ slot, stamp }: HeldLease): void {
    const at = FIRST_SLOT + slot * WORDS_PER_SLOT;
    if (this.words[at] !== stamp) return;
    Atomics.store(this.words, at, stamp + 1n);
    this.free.push(slot);
  }
}
