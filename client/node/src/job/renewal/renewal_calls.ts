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
/** A connection that has been silent for this long is replaced, unless the cluster is slow. */
const SILENCE_MS_MIN = 250;
const BYTES = { decode: (bytes: Uint8Array) => bytes as Buffer };

interface Connection {
  channel: Channel;
  /** When the first call after the last response was sent. */
  waitingSince: number;
}

/** Nodes have the numbers of their endpoints, which wrap around. */
export class RenewalCalls {
  /** Learns only from responses, because a renewal stays open while the next node is tried. */
  readonly patience = new Patience();
  private readonly connections = new Map<number, Connection>();
  /** Doubles with each replacement, so that an outage causes few connections. */
  private silenceMs = SILENCE_MS_MIN;

  constructor(private readonly data: ThreadData) {}

  work(node: number, listener: Listener<Buffer>): Rpc {
    const { authorization } = this.data;
    const { channel } = this.connectionTo(node);
    return channel.start(`${SERVICE}Work`, { authorization }, BYTES, listener);
  }

  /** `done` gets the response, or undefined after any error. */
  call(node: number, method: string, request: Buffer, done: (response?: Buffer) => void): void {
    const sent = performance.now();
    const deadlineMs = Math.ceil(this.patience.limitMs(DEADLINE_MS));
    const metadata = { authorization: this.data.authorization, deadlineMs };
    const connection = this.connectionTo(node);
    const { channel } = connection;
    connection.waitingSince = Math.min(connection.waitingSince, sent);
    let response: Buffer | undefined;
    const rpc = channel.start(SERVICE + method, metadata, BYTES, {
      message: (bytes) => (response = bytes),
      ended: (end) => {
        clearTimeout(timer);
        connection.waitingSince = Infinity;
        if (response !== undefined) {
          this.patience.answered(performance.now() - sent);
          this.silenceMs = SILENCE_MS_MIN;
        }
        // This connection may lead to a proxy that has no route. Its other calls can still finish.
        if (response === undefined && detailsIn(end) === undefined) channel.close();
        done(response);
      },
    });
    const timer = setTimeout(() => rpc.cancel(), deadlineMs);
    rpc.sendLast(request);
  }

  /** Pings would find a hung node too late for a short lease, and its name may have others. */
  private closeIfSilent({ channel, waitingSince }: Connection): void {
    const limitMs = this.patience.limitMs(this.silenceMs);
    if (!channel.isConnected || performance.now() < waitingSince + limitMs) return;
    channel.close();
    this.silenceMs = Math.min(2 * this.silenceMs, DEADLINE_MS);
  }

  private connectionTo(node: number): Connection {
    const { endpoints, tls } = this.data;
    const at = node % endpoints.length;
    const old = this.connections.get(at);
    if (old !== undefined) this.closeIfSilent(old);
    if (old?.channel.takesCalls) return old;
    // A Buffer arrives in a thread as a plain Uint8Array.
    const [ca, cert, key] = [tls?.ca, tls?.cert, tls?.key].map((pem) => pem && Buffer.from(pem));
    const trust = { tls: tls && { ...tls, ca, cert, key } };
    const channel = new Channel(endpoints[at] as Endpoint, trust);
    const connection = { channel, waitingSince: Infinity };
    this.connections.set(at, connection);
    return connection;
  }
}
