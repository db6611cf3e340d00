// Finds out that the address in use hangs, long before a ping would. While a call is late, it races
// the name's addresses again. A node that is only slow wins that race, because it has a head start.

import { clearTimeout, setImmediate, setTimeout } from '../model/real_time';
import { Dial, type Link, destroy } from './dial';
import type { Rpc } from './rpc';

const LATE_MS = 750;

/** Watches one call at a time. */
export class AddressWatch {
  private watched: Rpc | undefined;
  private timer: NodeJS.Timeout | undefined;
  private race: Dial | undefined;

  constructor(
    private readonly name: { host: string; open: (address: string) => Link },
    private readonly address: string | undefined,
    private readonly onHang: () => void,
  ) {}

  add(rpc: Rpc): void {
    if (this.watched !== undefined || !rpc.listener.isPrompt) return;
    this.watched = rpc;
    this.timer = setTimeout(() => this.check(), LATE_MS).unref();
  }

  /** `open`: the calls that remain. */
  forget(rpc: Rpc, open: ReadonlySet<Rpc>): void {
    if (rpc !== this.watched) return;
    clearTimeout(this.timer);
    this.race?.stop();
    this.watched = this.race = undefined;
    for (const next of open) if (next.listener.isPrompt) return this.add(next);
  }

  private check(): void {
    const done = (result: Link | string): void => {
      if (typeof result === 'string') return;
      // The session is still parsing its first frames. Deno crashes if it is destroyed meanwhile.
      setImmediate(destroy, result);
      if (this.race?.winner !== this.address) this.onHang();
    };
    this.race = new Dial(this.name.host, this.name.open, done, this.address);
  }
}
