// Starts calls to one node, and connects again when a call needs it. It never repeats a call.

import { performance } from '../model/real_time';
import { type Link, type Trust, connector } from './dial';
import { type Endpoint, toText } from './endpoints';
import { type Metadata, toHeaders } from './headers';
import type { Codec } from './messages';
import { type Listener, Rpc } from './rpc';
import { Session, type SessionOwner } from './session';

const BACKOFF_MS_MIN = 50;
const BACKOFF_MS_MAX = 1_000;

export class Channel implements SessionOwner {
  readonly host: string;
  readonly open: (address: string) => Link;
  /** The server allows one ping in 5 s. A silent node is found within 13 s. */
  pingTicks = 8;
  private readonly authority: string;
  private session: Session;
  /** After a failed dial, calls fail at once for a while. */
  private outage: { details: string; backoffMs: number; until: number } | undefined;

  /** Throws if the TLS settings are unusable. */
  constructor(
    endpoint: Endpoint,
    credentials: Trust,
    readonly holdsProcess = true,
  ) {
    this.host = endpoint.host;
    this.authority = toText(endpoint);
    this.open = connector(endpoint, credentials);
    this.session = new Session(this);
  }

  /** False: it is closed, or would have to connect again. */
  get takesCalls(): boolean {
    return this.session.takesCalls;
  }

  get isConnected(): boolean {
    return this.session.takesCalls && this.session.isDialled;
  }

  /** The name has several addresses. */
  get hasChoice(): boolean {
    return this.session.hasChoice;
  }

  start<T>(
    path: string,
    metadata: Metadata,
    codec: Pick<Codec<T>, 'decode'>,
    listener: Listener<T>,
  ): Rpc {
    const { outage } = this;
    const isDown = outage !== undefined && performance.now() < outage.until;
    if (!isDown && !this.session.takesCalls) this.session = new Session(this);
    const rpc = new Rpc(toHeaders(this.authority, path, metadata), codec, listener, this.session);
    if (isDown) rpc.fail(outage.details);
    else this.session.add(rpc);
    return rpc;
  }

  /** Calls that were sent go on. Start no others. */
  close(): void {
    this.session.retire();
  }

  dialled(details: string | undefined): void {
    const backoffMs = Math.min(
      BACKOFF_MS_MAX,
      this.outage ? 1.5 * this.outage.backoffMs : BACKOFF_MS_MIN,
    );
    const until = performance.now() + backoffMs;
    this.outage = details === undefined ? undefined : { details, backoffMs, until };
  }
}
