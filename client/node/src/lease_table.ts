// The leases to renew, in memory that the renewal thread reads. Writing one takes no message, and
// works while a handler blocks the event loop.
//
//   word 0            how many slots have ever been used
//   then, per slot    stamp | job id | token | due | ends | length
//
// The stamp is odd while the slot is in use, and rises with every change: a reader that sees the
// same odd stamp before and after has read a whole slot. Times are microseconds of
// process.hrtime, which all threads share.

export const WORDS_PER_SLOT = 6;
/** Enough for 500 workers with default options. Slots that are never used take no memory. */
export const SLOTS_MAX = 1 << 20;

export interface HeldLease {
  readonly slot: number;
  readonly stamp: bigint;
}

function nowMicros(): bigint {
  return process.hrtime.bigint() / 1_000n;
}

function micros(ms: number): bigint {
  return BigInt(Math.round(ms * 1_000));
}

export class LeaseTable {
  readonly memory = new SharedArrayBuffer((1 + SLOTS_MAX * WORDS_PER_SLOT) * 8);
  private readonly words = new BigUint64Array(this.memory);
  private readonly free: number[] = [];
  private used = 0;

  /**
   * Has the lease renewed until `remove`. `remainingMs`: how long it lasts now; `lengthMs`: how
   * long after a renewal. REQUIRES: fewer than SLOTS_MAX leases.
   */
  add(jobId: bigint, token: bigint, remainingMs: number, lengthMs: number): HeldLease {
    const slot = this.free.pop() ?? this.used++;
    if (slot >= SLOTS_MAX) throw new RangeError(`more than ${SLOTS_MAX} leases`);
    const at = 1 + slot * WORDS_PER_SLOT;
    const now = nowMicros();
    const stamp = (this.words[at] ?? 0n) + 1n;
    this.words[at + 1] = jobId;
    this.words[at + 2] = token;
    this.words[at + 3] = now + micros(remainingMs / 3);
    this.words[at + 4] = now + micros(remainingMs);
    this.words[at + 5] = micros(lengthMs);
    Atomics.store(this.words, at, stamp);
    Atomics.store(this.words, 0, BigInt(this.used));
    return { slot, stamp };
  }

  remove({ slot, stamp }: HeldLease): void {
    const at = 1 + slot * WORDS_PER_SLOT;
    if (this.words[at] !== stamp) return;
    Atomics.store(this.words, at, stamp + 1n);
    this.free.push(slot);
  }
}
