// One connection to a node, and the calls on it.
//
//   dialling ──▶ open ──GOAWAY, idle or retired──▶ its calls finish ──▶ closed
//       └──────────┴──────────an error, or silence: its calls fail────────▲
//
// Calls wait until the node has sent its settings. So after a failed dial, none has been sent.
// Waits are counted in ticks, because a block of the event loop makes only one. A ping is also due
// by the clock, because a firewall may have forgotten the connection of a frozen process.

import {
  clearInterval,
  performance,
  setImmediate,
  setInterval,
  setTimeout,
} from '../model/real_time';
import { AddressWatch } from './address_watch';
import { Dial, type Link, destroy, onLoss } from './dial';
import type { Rpc } from './rpc';

export interface SessionOwner {
  readonly host: string;
  readonly open: (address: string) => Link;
  /** Whether open calls keep the process alive. An idle session never does. */
  readonly holdsProcess: boolean;
  /** The time between pings. It doubles when a server complains about them. */
  pingTicks: number;
  dialled(failure: string | undefined): void;
}

const TICK_MS = 1_000;
const DIAL_TICKS = 20;
const PONG_TICKS = 5;
/** A client that nobody has closed gives up its connection after half an hour. */
const IDLE_TICKS = 1_800;
/** HTTP/2 has 2^30 ids for a client's streams. */
const CALLS_MAX = 1e9;

export class Session {
  private readonly calls = new Set<Rpc>();
  private readonly dial: Dial;
  private readonly ticker = setInterval(() => this.tick(), TICK_MS).unref();
  private link: Link | undefined;
  /** Only if the name has several addresses. */
  private watch: AddressWatch | undefined;
  private isRetired = false;
  private callCount = 0;
  /** Since the dial began or ended, or since the last pong. */
  private ticks = 0;
  private heardAt = 0;
  private idleTicks = 0;

  constructor(private readonly owner: SessionOwner) {
    this.dial = new Dial(owner.host, owner.open, (result) => this.dialled(result));
  }

  get takesCalls(): boolean {
    return !this.isRetired && !this.link?.session.closed && !this.link?.session.destroyed;
  }

  get isDialled(): boolean {
    return this.link !== undefined;
  }

  get hasChoice(): boolean {
    return this.dial.hasChoice;
  }

  add(rpc: Rpc): void {
    this.idleTicks = 0;
    if (this.calls.add(rpc).size === 1 && this.owner.holdsProcess) this.ticker.ref();
    this.watch?.add(rpc);
    if (this.link !== undefined) rpc.begin(this.link.session);
    if (++this.callCount === CALLS_MAX) this.retire();
  }

  forget(rpc: Rpc): void {
    if (!this.calls.delete(rpc)) return;
    this.watch?.forget(rpc, this.calls);
    if (this.calls.size > 0) return;
    this.ticker.unref();
    if (this.isRetired) this.close();
  }

  /** It closes after its last call, because a proxy may drop all streams at our GOAWAY. */
  retire(): void {
    this.isRetired = true;
    if (this.link === undefined) this.fail('No connection established before the channel closed');
    else if (this.calls.size === 0) this.close();
  }

  private dialled(result: Link | string): void {
    this.owner.dialled(typeof result === 'string' ? result : undefined);
    if (typeof result === 'string') return this.fail(result);
    const { session } = (this.link = result);
    this.heard();
    onLoss(result, (why) => this.fail(`Connection dropped: ${why}`));
    session.on('goaway', (_code, _lastStream, reason?: Buffer) => {
      if (String(reason) === 'too_many_pings') this.owner.pingTicks *= 2;
      // Node calls `close` next, and a closed session cannot ping. Behind a proxy that rotates its
      // connections, a healthy Work stream would then seem silent.
      session.close = () => undefined;
      this.retire();
      for (const rpc of this.calls) rpc.listener.goaway?.();
    });
    if (this.hasChoice)
      this.watch = new AddressWatch(this.owner, this.dial.winner, () => this.leave());
    for (const rpc of this.calls) {
      this.watch?.add(rpc);
      rpc.begin(session);
    }
  }

  private leave(): void {
    // A node that is stopping refuses connections, but still finishes its calls.
    if (this.isRetired) return;
    this.retire();
    for (const rpc of this.calls) {
      if (!rpc.listener.waitsForPing) rpc.fail('Connection dropped: its address hangs');
    }
  }

  private heard(): void {
    this.ticks = 0;
    this.heardAt = performance.now();
  }

  private tick(): void {
    const { link, owner } = this;
    const isPingDue = link && performance.now() >= this.heardAt + owner.pingTicks * TICK_MS;
    this.ticks = Math.max(this.ticks + 1, isPingDue ? owner.pingTicks : 0);
    if (link === undefined) {
      if (this.ticks >= DIAL_TICKS) this.dialled(`No connection established in ${DIAL_TICKS} s`);
    } else if (this.calls.size === 0 && ++this.idleTicks >= IDLE_TICKS) {
      this.retire();
    } else if (this.ticks >= owner.pingTicks + PONG_TICKS) {
      this.fail('Connection dropped: no response to a ping');
    } else if (this.ticks === owner.pingTicks && !link.session.destroyed) {
      link.session.ping((error) => error ?? this.heard());
    }
  }

  private fail(details: string): void {
    this.isRetired = true;
    clearInterval(this.ticker);
    this.dial.stop();
    for (const rpc of this.calls) rpc.fail(details);
    if (this.link !== undefined) destroy(this.link);
  }

  private close(): void {
    const { link } = this;
    clearInterval(this.ticker);
    if (link === undefined) return;
    // The resets of cancelled calls go first. A silent node would never finish the close.
    setImmediate(() => {
      Reflect.deleteProperty(link.session, 'close');
      link.session.close();
    });
    setTimeout(() => destroy(link), TICK_MS).unref();
  }
}
