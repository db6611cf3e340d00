// Keeps the rows of a worker's long workflows between their runs, so that it reads only new ones.

import type { Step } from '../generated/holdfast/v1/job';

const BYTES_MAX = 32 << 20;
/** About what a decoded row takes without its result and its stack. */
const ROW_BYTES = 1_000;

function bytesOf({ result, failure }: Step): number {
  return ROW_BYTES + (result?.value?.length ?? 0) + (failure?.stack?.length ?? 0);
}

/**
 * Joins cached rows to newer ones that begin at `offset`. Undefined: they do not share a row, for
 * example because the job has restarted, or the cluster was restored.
 */
export function extend(
  cached: readonly Step[],
  newer: readonly Step[],
  offset: number,
): Step[] | undefined {
  const [last, again] = [cached.at(-1), newer[cached.length - 1 - offset]];
  if (!last?.logMicros || last.logMicros !== again?.logMicros) return undefined;
  if (last.kind !== again.kind || last.name !== again.name) return undefined;
  return cached.concat(newer.slice(cached.length - offset));
}

export class RowCache {
  /** By job id, oldest first. */
  private readonly entries = new Map<number, { rows: readonly Step[]; bytes: number }>();
  private bytes = 0;

  /** Removes the entry. The rows may be outdated, so pass them to `extend`. */
  take(id: number): readonly Step[] {
    const { rows = [], bytes = 0 } = this.entries.get(id) ?? {};
    this.entries.delete(id);
    this.bytes -= bytes;
    return rows;
  }

  /** REQUIRES: the last row was read from the server. */
  put(id: number, rows: readonly Step[]): void {
    this.take(id);
    const bytes = rows.reduce((sum, row) => sum + bytesOf(row), 0);
    if (bytes > BYTES_MAX) return;
    this.entries.set(id, { rows, bytes });
    this.bytes += bytes;
    for (const oldest of this.entries.keys()) {
      if (this.bytes <= BYTES_MAX) break;
      this.take(oldest);
    }
  }
}
