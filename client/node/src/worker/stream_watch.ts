// Decides when a worker gives up a Work stream that owes it a response. That loses the jobs in
// transit, so a node that still shows signs of life gets more time.
//
// It counts ticks instead of time, because a blocked event loop makes none.

import { TICK_MS } from './arrivals';
import type { Node } from '../transport/node';
import type { Patience } from '../transport/patience';

const LATE_MS = 5_000;
const PROBE_AFTER_MS = 2_000;
/** A long outage must not delay the first subscription after it. */
const UNHEARD_MS_MAX = 8_000;
/** A node may respond to probes although its disk hangs. */
const ALIVE_FACTOR = 3;

export class StreamWatch {
  ageMs = 0;
  private heardAtMs: number | undefined;
  private probe: AbortController | undefined;

  constructor(
    private readonly node: Pick<Node, 'responds'>,
    private readonly patience: Patience,
  ) {}

  heard(): void {
    this.heardAtMs = this.ageMs;
  }

  /** `owedMs`: the age of the oldest request without a response. True: give the stream up. */
  tick(owedMs: number): boolean {
    this.ageMs += TICK_MS;
    const silentMs = Math.min(owedMs, this.ageMs - (this.heardAtMs ?? 0));
    const mostMs = this.heardAtMs === undefined ? UNHEARD_MS_MAX : Infinity;
    const limitMs = Math.min(this.patience.limitMs(LATE_MS), mostMs);
    if (silentMs > limitMs || owedMs > ALIVE_FACTOR * limitMs) {
      this.patience.timedOut(limitMs);
      return true;
    }
    if (silentMs >= PROBE_AFTER_MS && this.probe === undefined) void this.ask(limitMs);
    return false;
  }

  /** An open probe would keep the process alive. */
  close(): void {
    this.probe?.abort();
  }

  private async ask(timeoutMs: number): Promise<void> {
    this.probe = new AbortController();
    if (await this.node.responds(timeoutMs, this.probe.signal)) this.heard();
    this.probe = undefined;
  }
}
