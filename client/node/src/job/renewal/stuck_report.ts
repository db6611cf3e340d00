// Tells the cluster that a worker's event loop is blocked. The worker's own stream belongs to that
// loop, so the renewal thread opens a second one, which takes no jobs.

import { writeSync } from 'node:fs';
import type { ClientHttp2Stream } from 'node:http2';
import { hasDrain, stuckRequest } from './renewal_wire';
import { performance } from '../../model/real_time';

const REOPEN_MS = 1_000;
/** Keeps the connection from counting as idle. */
const REPEAT_MS = 10_000;
/** A stream without credits gets only a few small responses. */
const RESPONSE_BYTES_MAX = 4_096;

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
  private stream: ClientHttp2Stream | undefined;

  /** `open` starts a Work call, at another node for each try. */
  constructor(
    private readonly subscription: Uint8Array,
    private readonly open: (tries: number) => ClientHttp2Stream,
  ) {}

  addHandler(): void {
    this.handlers += 1;
    this.due = 0;
  }

  /** Sends what is due. */
  tick(): void {
    if (performance.now() < this.due) return;
    this.due = performance.now() + REPEAT_MS;
    if (this.stream !== undefined) return void this.stream.write(stuckRequest(this.handlers));
    const stream = this.open(this.tries++);
    this.stream = stream;
    let responses = Buffer.alloc(0);
    const leave = (): void => {
      if (this.stream === stream) this.end();
    };
    stream.on('data', (chunk: Buffer) => {
      if (responses.length < RESPONSE_BYTES_MAX) responses = Buffer.concat([responses, chunk]);
      if (hasDrain(responses)) leave();
    });
    for (const event of ['error', 'end', 'close']) stream.on(event, leave);
    stream.write(stuckRequest(this.handlers, this.subscription));
  }

  /** Ends the stream. A later tick opens another one. */
  end(): void {
    this.stream?.end();
    this.stream = undefined;
    this.due = performance.now() + REOPEN_MS;
  }
}
