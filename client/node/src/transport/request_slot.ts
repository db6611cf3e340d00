// Request ids in which each id releases the earlier ones: NAME/NUMBER, with rising numbers. A shard
// remembers only the last id of such a slot.

import { randomInt, randomUUID } from 'node:crypto';

/**
 * A snapshot may clone a process with its slots. Random digits in each number keep the clones from
 * getting each other's answers, but they can still fail each other's calls. So a slot is dropped at
 * this age. Only the wall clock advances while a snapshot is stored.
 */
const AGE_MS_MAX = 5_000;

/** Never more than this thread had calls at one time. */
const free: RequestSlot[] = [];

/** Serves one call at a time. */
export class RequestSlot {
  private readonly name = randomUUID();
  private calls = 0;
  private readonly createdAt = Date.now();

  static take(): RequestSlot {
    const now = Date.now();
    for (let slot = free.pop(); slot !== undefined; slot = free.pop()) {
      if (Math.abs(now - slot.createdAt) < AGE_MS_MAX) return slot;
    }
    return new RequestSlot();
  }

  nextId(): string {
    return `${this.name}/${++this.calls}${String(randomInt(1e9)).padStart(9, '0')}`;
  }

  /** Call it once, when the slot's id will not be sent again. */
  free(): void {
    free.push(this);
  }
}
