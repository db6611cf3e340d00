// Tells the cluster that a worker's event loop is blocked. The worker's own stream belongs to that
// loop, so the renewal thread opens a second one, which takes no jobs.

import { writeSync } from 'node:fs';
import type { Listener, Rpc } from '../../transport/rpc';
import { hasDrain, stuckRequest } from './renewal_wire';
import { performance } from '../../model/real_time';

const REOPEN_MS = 1_000;
/** Keeps a proxy from closing the stream as idle. */
const REPEAT_MS = 10_000;

/** The console of a thread writes through the main thread, which is blocked. */
export function log(line: string): void {
  try {
    writeSync(2, `holdfast: ${line}\n`);
  } catch {
    // Standard error is closed or full.
  }
}

export class StuckReport {
  private handlers = 0;
  private tries = 0;
  private due = 0;
  private stream: Rpc | undefined;

  /** `open` starts a Work call, at another node for each try. */
  constructor(
    private readonly subscription: Uint8Array,
    private readonly open: (tries: number, listener: Listener<Buffer>) => Rpc,
  ) {}

  addHandler(): void {
    this.handlers += 1;
    this.due = 0;
  }

  /** Sends what is due. */
  tick(): void {
    if (performance.now() < this.due) return;
    this.due = performance.now() + REPEAT_MS;
    if (this.stream !== undefined) return this.stream.send(stuckRequest(this.handlers));
    const leave = (): void => {
      if (this.stream === stream) this.end();
    };
    const stream = (this.stream = this.open(this.tries++, {
      message: (response) => hasDrain(response) && leave(),
      ended: leave,
    }));
    stream.send(stuckRequest(this.handlers, this.subscription));
  }

  /** Ends the stream. A later tick opens another one. */
  end(): void {
    this.stream?.halfClose();
    this.stream = undefined;
    this.due = performance.now() + REOPEN_MS;
  }
}
