// The connections of the renewal thread, one to each node, and its calls on them.

import { Channel } from '../../transport/channel';
import type { Endpoint } from '../../transport/endpoints';
import { detailsIn } from '../../transport/headers';
import { Patience } from '../../transport/patience';
import type { Listener, Rpc } from '../../transport/rpc';
import type { ThreadData } from './renewal_messages';
import { clearTimeout, performance, setTimeout } from '../../model/real_time';

const SERVICE = '/holdfast.v1.Holdfast/';
const DEADLINE_MS = 10_000;
const BYTES = { decode: (bytes: Uint8Array) => bytes as Buffer };

/** Nodes have the numbers of their endpoints, which wrap around. */
export class RenewalCalls {
  /** Learns only from responses, because a renewal stays open while the next node is tried. */
  readonly patience = new Patience();
  private readonly channels = new Map<number, Channel>();

  constructor(private readonly data: ThreadData) {}

  work(node: number, listener: Listener<Buffer>): Rpc {
    const { authorization } = this.data;
    return this.channelOf(node).start(`${SERVICE}Work`, { authorization }, BYTES, listener);
  }

  /** `done` gets the response, or undefined after any error. */
  call(node: number, method: string, request: Buffer, done: (response?: Buffer) => void): void {
    const sent = performance.now();
    const deadlineMs = Math.ceil(this.patience.limitMs(DEADLINE_MS));
    const metadata = { authorization: this.data.authorization, deadlineMs };
    const channel = this.channelOf(node);
    let response: Buffer | undefined;
    const rpc = channel.start(SERVICE + method, metadata, BYTES, {
      message: (bytes) => (response = bytes),
      ended: (end) => {
        clearTimeout(timer);
        if (response !== undefined) this.patience.answered(performance.now() - sent);
        // This connection may lead to a proxy that has no route. Its other calls can still finish.
        else if (detailsIn(end) === undefined) channel.close();
        done(response);
      },
    });
    const timer = setTimeout(() => rpc.cancel(), deadlineMs);
    rpc.sendLast(request);
  }

  private channelOf(node: number): Channel {
    const { endpoints, tls } = this.data;
    const at = node % endpoints.length;
    let channel = this.channels.get(at);
    if (channel?.takesCalls) return channel;
    // A Buffer arrives in a thread as a plain Uint8Array.
    const [ca, cert, key] = [tls?.ca, tls?.cert, tls?.key].map((pem) => pem && Buffer.from(pem));
    channel = new Channel(endpoints[at] as Endpoint, { tls: tls && { ...tls, ca, cert, key } });
    this.channels.set(at, channel);
    return channel;
  }
}
