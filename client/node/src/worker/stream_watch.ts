// Decides when a worker gives up a Work stream. It leaves a frozen node quickly: one that ignores a
// probe while another node responds. A node that only owes a response gets more time, and still
// more if it shows signs of life.
//
// It counts ticks instead of time, because a blocked event loop makes none.

import { TICK_MS } from './arrivals';
import type { Node } from '../transport/node';
import type { Patience } from '../transport/patience';
import { performance } from '../model/real_time';

const LATE_MS = 5_000;
/** Without other nodes to compare, only a stream that owes a response is probed. */
const PROBE_OWING_AFTER_MS = 2_000;
const PROBE_AFTER_MS = 1_000;
const FROZEN_AFTER_MS = 750;
/** Half of that time, so that no node of an evenly slow cluster seems frozen. */
const QUICK_MS = FROZEN_AFTER_MS / 2;
/** A long outage must not delay the first subscription after it. */
const UNHEARD_MS_MAX = 8_000;
/** A node may respond to probes although its disk hangs. */
const ALIVE_FACTOR = 3;

type Probed = Pick<Node, 'responds' | 'hasSeveralAddresses'>;

/** A probe of the stream's node, and those of other nodes meanwhile. */
interface Round {
  readonly atMs: number;
  readonly stop: AbortController;
  hasFailed: boolean;
  otherIsQuick: boolean;
}

export class StreamWatch {
  ageMs = 0;
  private heardAtMs: number | undefined;
  private round: Round | undefined;
  private turn = 0;

  /** `others`: the nodes to compare with. Without them, a frozen node gets as long as a slow one. */
  constructor(
    private readonly node: Probed,
    private readonly patience: Patience,
    private readonly others: readonly Probed[] = [],
  ) {}

  get unheardMs(): number {
    return this.ageMs - (this.heardAtMs ?? 0);
  }

  heard(): void {
    this.heardAtMs = this.ageMs;
    this.close();
  }

  /** `owedMs`: the age of the oldest request without a response. True: give the stream up. */
  tick(owedMs: number): boolean {
    this.ageMs += TICK_MS;
    const { unheardMs } = this;
    const silentMs = Math.min(owedMs, unheardMs);
    const mostMs = this.heardAtMs === undefined ? UNHEARD_MS_MAX : Infinity;
    const limitMs = Math.min(this.patience.limitMs(LATE_MS), mostMs);
    if (silentMs > limitMs || owedMs > ALIVE_FACTOR * limitMs) {
      this.patience.timedOut(limitMs);
      return true;
    }
    if (this.round !== undefined) return this.isFrozen(this.round, limitMs);
    // A silent probe also makes the connection try the other addresses of its name.
    const hasChoice = this.others.length > 0 || this.node.hasSeveralAddresses;
    const isDue = hasChoice ? unheardMs >= PROBE_AFTER_MS : silentMs >= PROBE_OWING_AFTER_MS;
    if (isDue) void this.ask(limitMs);
    return false;
  }

  /** Cancels the open probes, which would keep the process alive. */
  close(): void {
    this.round?.stop.abort();
    this.round = undefined;
  }

  private isFrozen(round: Round, limitMs: number): boolean {
    const ms = this.ageMs - round.atMs;
    if (ms < FROZEN_AFTER_MS) {
      if (!round.otherIsQuick) void this.askOther(round, limitMs);
      return false;
    }
    if (round.otherIsQuick) return true;
    if (round.hasFailed) this.close();
    return false;
  }

  private async ask(timeoutMs: number): Promise<void> {
    const stop = new AbortController();
    const round: Round = { atMs: this.ageMs, stop, hasFailed: false, otherIsQuick: false };
    this.round = round;
    if (await this.node.responds(timeoutMs, stop.signal)) this.heard();
    else round.hasFailed = true;
  }

  private async askOther(round: Round, timeoutMs: number): Promise<void> {
    const other = this.others[this.turn++ % this.others.length];
    const sent = performance.now();
    if (await other?.responds(timeoutMs, round.stop.signal)) {
      round.otherIsQuick ||= performance.now() - sent <= QUICK_MS;
    }
  }
}
