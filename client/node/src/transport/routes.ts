// The leaders that nodes have named, and a connection to each. proto/README.md has the protocol.
//
//   named ──▶ checked in the background ──same cluster──▶ in use ──a call fails──▶ avoided for 30 s
//                          └─────────── no answer, or another cluster ───────────────▲
//
// No call waits for a check, so a wrong address delays nothing.
//
// Bounds: 10,000 keys and 32 nodes. A node that has not been used for a minute is dropped.

import { type Endpoint, toText } from './endpoints';
import type { Hint } from './hints';
import type { Node } from './node';
import { performance } from '../model/real_time';

const KEYS_MAX = 10_000;
const NODES_MAX = 32;
const AVOID_MS = 30_000;
const IDLE_MS = 60_000;
const SWEEP_MS = 1_000;

interface Leader {
  node: Node;
  usable: boolean;
  keepUntil: number;
}

export class Routes {
  /** 0: no node has given a hint. */
  shards = 0;
  /** By key. */
  private readonly addresses = new Map<string, string>();
  /** By address. */
  private readonly leaders = new Map<string, Leader>();
  private nextSweep = 0;
  private closed = false;

  constructor(private readonly connect: (endpoint: Endpoint) => Node) {}

  /** Undefined: use the configured endpoints. `busyMs`: how long the caller may need the node. */
  find(key: string | undefined, busyMs = 0): Node | undefined {
    this.sweep();
    const leader = this.leaders.get(this.addresses.get(key ?? '') ?? '');
    if (!leader?.usable) return undefined;
    this.keep(leader.node, busyMs);
    return leader.node;
  }

  /** Keeps the connection of a result of `find` open. */
  keep(node: Node, busyMs = 0): void {
    const leader = this.leaders.get(node.name);
    if (leader?.node !== node || !leader.usable) return;
    leader.keepUntil = Math.max(leader.keepUntil, performance.now() + busyMs + IDLE_MS);
  }

  learn(key: string | undefined, { leader: endpoint, cluster, shards }: Hint): void {
    if (!key || endpoint === undefined || this.closed) return;
    this.sweep();
    this.shards = shards;
    const address = toText(endpoint);
    if (this.addresses.size >= KEYS_MAX) this.addresses.clear();
    this.addresses.set(key, address);
    if (this.leaders.has(address) || this.leaders.size >= NODES_MAX) return;
    const node = this.connect(endpoint);
    const leader = { node, usable: false, keepUntil: performance.now() + AVOID_MS };
    this.leaders.set(address, leader);
    void node.hints.ask(key).then((hint) => {
      leader.usable = hint?.cluster === cluster;
      if (!leader.usable) node.close();
    });
  }

  /** A call or stream has failed at this result of `find`. */
  avoid(node: Node): void {
    const leader = this.leaders.get(node.name);
    if (leader?.node !== node) return;
    leader.usable = false;
    leader.keepUntil = performance.now() + AVOID_MS;
  }

  close(): void {
    this.closed = true;
    for (const { node } of this.leaders.values()) node.close();
    this.leaders.clear();
  }

  private sweep(): void {
    const now = performance.now();
    if (now < this.nextSweep) return;
    this.nextSweep = now + SWEEP_MS;
    for (const [address, { node, keepUntil }] of this.leaders) {
      if (keepUntil > now) continue;
      this.leaders.delete(address);
      node.close();
    }
  }
}
