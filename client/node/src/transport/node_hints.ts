// Gets the hints of one node: from its responses, and by asking.

import type { IncomingHttpHeaders } from 'node:http2';
import type { Channel } from './channel';
import type { Credentials } from './credentials';
import { Deadlines } from './deadlines';
import { type Hint, readHint } from './hints';
import type { Routes } from './routes';
import type { Metadata } from './headers';
import { performance } from '../model/real_time';

const ASK_MS = 5_000;
/** A stream carries no hints, so a queue makes a call after both this time and so many messages. */
const RECHECK_MS = 1_000;
const RECHECK_MESSAGES = 10;
const QUEUES_MAX = 1_000;
export const NODE_INFO = '/holdfast.v1.Admin/GetNodeInfo';
/** Only the headers of its response matter. */
const UNREAD = { decode: () => undefined };

export class NodeHints {
  /** One of the node's responses has had a hint. */
  areGiven = false;
  /** By queue: how long it may use the stream. */
  private readonly admissions = new Map<string, { until: number; messages: number }>();
  /** Cancels the open calls of `ask`, which would keep the process alive. */
  private readonly asking = new Set<() => void>();
  private readonly deadlines = new Deadlines<() => void>((cancel) => cancel());
  private closed = false;

  /** `routes`: undefined if the client ignores hints. */
  constructor(
    private readonly routes: Routes | undefined,
    private readonly credentials: Credentials,
    private readonly channel: () => Channel,
  ) {}

  heard(headers: IncomingHttpHeaders, key: (shards: number) => string | undefined): void {
    const hint = this.routes && readHint(headers);
    if (hint === undefined) return;
    this.areGiven = true;
    this.routes?.learn(key(hint.shards), hint);
  }

  /** Whether this enqueue should be a call, whose response can have a hint. */
  isDue(queue: string): boolean {
    if (this.routes === undefined) return false;
    const now = performance.now();
    const admission = this.admissions.get(queue);
    if (admission !== undefined && (admission.messages-- > 0 || now < admission.until))
      return false;
    if (this.admissions.size >= QUEUES_MAX) this.admissions.clear();
    this.admissions.set(queue, { until: now + RECHECK_MS, messages: RECHECK_MESSAGES });
    return true;
  }

  /** Undefined: the node does not answer within 5 s, or gives no hints. Never rejects. */
  async ask(queue: string): Promise<Hint | undefined> {
    try {
      const metadata = { authorization: await this.credentials.authorization(), queue };
      return this.closed ? undefined : await this.send(metadata);
    } catch {
      return undefined;
    }
  }

  close(): void {
    this.closed = true;
    for (const cancel of this.asking) cancel();
  }

  private send(metadata: Metadata): Promise<Hint | undefined> {
    return new Promise((resolve) => {
      const cancel = (): void => rpc.cancel();
      const rpc = this.channel().start(NODE_INFO, metadata, UNREAD, {
        headers: (headers) => resolve(readHint(headers)),
        message: () => undefined,
        ended: () => {
          this.asking.delete(cancel);
          this.deadlines.delete(cancel);
          resolve(undefined);
        },
      });
      this.deadlines.add(cancel, performance.now() + ASK_MS);
      this.asking.add(cancel);
      rpc.sendLast(Buffer.alloc(0));
    });
  }
}
