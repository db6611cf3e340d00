// The progress of a job on its way from a handler to the server.
//
//   reserved by the program   job.progress ──▶ Pacer ──▶ Touch
//   in a worker               job.progress ──▶ Relay ──▶ Pacer, on the renewal thread ──▶ Touch
//
// A child process has a further Relay, to its worker.

import { PROGRESS_TEXT_BYTES_MAX } from '../model/limits';
import { show } from '../model/values';
import { pause, performance, setTimeout } from '../model/real_time';

/** What a handler has reported. */
export interface Reported {
  fraction: number | undefined;
  text: string;
}

export interface Reporter {
  /** Does not block. */
  report(progress: Reported): void;
  /**
   * The program is about to make the lease last this long. Progress renews the lease too, and must
   * not cut it short.
   */
  extend(leaseMs: number): Promise<unknown> | undefined;
  /** For another thread or process, which sends the log and may have to report a failure. */
  log?(line: string): void;
}

/** A call of a Reporter, as a message. */
export type Relayed = { progress: Reported } | { leaseMs: number } | { log: string };

/** Sums such as ten times 0.1 miss their goal by less. */
const ROUNDING = 1e-6;
const INTERVAL_MS = 1_000;
const FAILURES_MAX = 20;
const BURST = 10;
const BURST_MS = 100;

export function toReported(fraction: unknown, text: unknown): Reported {
  const isShare = typeof fraction === 'number' && fraction >= -ROUNDING && fraction <= 1 + ROUNDING;
  const isTextAlone = (fraction === undefined || fraction === null) && typeof text === 'string';
  if (!isShare && !isTextAlone) {
    throw new TypeError(
      `progress: ${show(fraction)} is not a number from 0 to 1; write progress(0.4) for 40 %, ` +
        "or progress(null, 'text') for a text alone",
    );
  }
  const words = text ?? '';
  if (typeof words !== 'string') throw new TypeError(`progress: ${show(text)} is not a string`);
  return {
    fraction: isShare ? Math.min(Math.max(fraction, 0), 1) : undefined,
    text: words.slice(0, PROGRESS_TEXT_BYTES_MAX),
  };
}

export function deliver(message: Relayed, to: Reporter | undefined): void {
  if ('progress' in message) to?.report(message.progress);
  else if ('log' in message) to?.log?.(message.log);
  else void to?.extend(message.leaseMs);
}

/** Sends the latest progress of one job, once a second at most. */
export class Pacer implements Reporter {
  private pending: Reported | undefined;
  private busy = false;
  private sending: Promise<boolean> | undefined;
  private extendedUntil = 0;

  /**
   * `leaseMs`: the job's own. `send` gets another length if the lease needs one. It resolves with
   * false if a repeat may help, and never rejects.
   */
  constructor(
    private readonly leaseMs: number,
    private readonly send: (progress: Reported, leaseMs: number | undefined) => Promise<boolean>,
  ) {}

  report(progress: Reported): void {
    this.pending = progress;
    if (!this.busy) void this.run();
  }

  /** Resolves when no touch with the old length is in flight. */
  extend(leaseMs: number): Promise<unknown> | undefined {
    this.extendedUntil = performance.now() + leaseMs;
    return this.sending;
  }

  /** The length that a touch must ask for. Undefined: the job's own is enough. */
  neededLeaseMs(): number | undefined {
    const leftMs = Math.floor(this.extendedUntil - performance.now());
    return leftMs > this.leaseMs ? leftMs : undefined;
  }

  private async run(): Promise<void> {
    this.busy = true;
    for (let failures = 0; this.pending !== undefined;) {
      const progress = this.pending;
      const interval = pause(INTERVAL_MS, { ref: false });
      this.sending = this.send(progress, this.neededLeaseMs());
      failures = (await this.sending) ? 0 : failures + 1;
      if (this.pending === progress && failures % FAILURES_MAX === 0) this.pending = undefined;
      await interval;
    }
    this.busy = false;
  }
}

/**
 * Passes progress to another thread or process, also while the handler blocks the event loop. A
 * flood of reports is thinned out, and its last one follows later.
 */
export class Relay implements Reporter {
  private burstEnds = 0;
  private posted = 0;
  private timer: NodeJS.Timeout | undefined;
  private held: Reported | undefined;

  constructor(private readonly post: (message: Relayed) => void) {}

  report(progress: Reported): void {
    const now = performance.now();
    if (now >= this.burstEnds) [this.burstEnds, this.posted] = [now + BURST_MS, 0];
    this.held = ++this.posted > BURST ? progress : undefined;
    if (this.held === undefined) return this.post({ progress });
    this.timer ??= setTimeout(() => {
      this.timer = undefined;
      if (this.held !== undefined) this.report(this.held);
    }, BURST_MS).unref();
  }

  extend(leaseMs: number): undefined {
    this.post({ leaseMs });
  }

  log(line: string): void {
    this.post({ log: line });
  }
}
