// Tells the cluster which jobs have arrived on a broken Work stream, so that the others return at
// once. Without a report they wait for their leases, so a failure is only logged with
// NODE_DEBUG=holdfast.

import { debuglog } from 'node:util';
import { HoldfastError } from '../model/errors';
import type { ReportLeasesRequest } from '../generated/holdfast/v1/work';
import type { Nodes } from '../transport/nodes';
import type { WorkStream } from './work_stream';
import { clearTimeout, pause, performance, setTimeout } from '../model/real_time';

/** A further report replaces the oldest. */
const OPEN_MAX = 16;
const REPEAT_MS = 600_000;
/** Both double after each round of the nodes. */
const ATTEMPT_MS_MIN = 2_000;
const PAUSE_MS_MIN = 50;
const ATTEMPT_MS_MAX = 30_000;
const PAUSE_MS_MAX = 10_000;
/** How long a worker's stop waits for its reports. */
const CLOSE_MS = 500;

const debug = debuglog('holdfast');

export class LeaseReports {
  /** Oldest first. */
  private readonly open = new Map<AbortController, Promise<unknown>>();

  constructor(
    private readonly nodes: Nodes,
    private readonly queues: string[],
  ) {}

  /** Reports in the background. REQUIRES: the stream has ended. */
  send({ key, leases: received }: Pick<WorkStream, 'key' | 'leases'>): void {
    if (!key?.length) return;
    const leases = received.list();
    if (leases === undefined) return debug('a broken stream has too many leases for a report');
    const [oldest] = this.open.keys();
    if (oldest !== undefined && this.open.size >= OPEN_MAX) {
      oldest.abort();
      this.open.delete(oldest);
    }
    const stop = new AbortController();
    const ended = this.repeat({ streamKey: key, queues: this.queues, leases }, stop.signal)
      .catch((error: unknown) => debug('could not report the leases of a stream: %s', error))
      .then(() => this.open.delete(stop));
    this.open.set(stop, ended);
  }

  /** Gives up the open reports after a moment, because they would keep the process alive. */
  async close(): Promise<void> {
    const timer = setTimeout(() => this.open.forEach((_, stop) => stop.abort()), CLOSE_MS);
    // A report that waits for a token function does not end with its signal.
    const ends = Array.from(this.open, ([{ signal }, ended]) =>
      Promise.race([ended, new Promise((resolve) => signal.addEventListener('abort', resolve))]),
    );
    await Promise.all(ends);
    clearTimeout(timer);
  }

  /** It does not change the node in use, because one shard without a leader fails the call. */
  private async repeat(request: ReportLeasesRequest, signal: AbortSignal): Promise<void> {
    const deadline = performance.now() + REPEAT_MS;
    for (let factor = 1; ; factor *= 2) {
      for (const node of this.nodes.inTurn()) {
        const limitMs = this.nodes.patience.limitMs(
          Math.min(ATTEMPT_MS_MAX, factor * ATTEMPT_MS_MIN),
        );
        try {
          await node.call('reportLeases', request, limitMs, signal);
          return;
        } catch (error) {
          if (!(error instanceof HoldfastError) || !error.retryable) throw error;
          const backoffMs = Math.min(PAUSE_MS_MAX, factor * PAUSE_MS_MIN);
          const pauseMs = Math.max(error.retryAfterMs, backoffMs * (0.5 + Math.random() / 2));
          if (performance.now() + pauseMs >= deadline) throw error;
          await pause(pauseMs, { signal });
        }
      }
    }
  }
}
