// Finds out when the Work stream of a single queue should move to the queue's leader.

import type { LoopSetup } from './loop_setup';
import type { Node } from '../transport/node';
import type { Nodes } from '../transport/nodes';
import type { Routes } from '../transport/routes';
import type { WorkStream } from './work_stream';
import { performance } from '../model/real_time';

/** The leader is asked for at most so often, and only while jobs come. */
const ASK_MS = 1_000;

export class Follower {
  private asking = false;
  private askAt = 0;

  constructor(
    private readonly routes: Routes,
    readonly queue: string,
  ) {}

  /** Undefined: use the configured endpoints. */
  get leader(): Node | undefined {
    return this.routes.find(this.queue);
  }

  /** Call it several times a second. Sets `follows` when the stream should move. */
  tick(stream: WorkStream): void {
    if (!stream.node.hints.areGiven || !stream.answered || stream.follows) return;
    this.routes.keep(stream.node);
    const { leader } = this;
    stream.follows = leader !== undefined && leader.name !== stream.node.name;
    if (stream.follows || this.asking || !stream.isBusy || performance.now() < this.askAt) return;
    this.asking = true;
    this.askAt = performance.now() + ASK_MS;
    stream.isBusy = false;
    void stream.node.hints.ask(this.queue).then((hint) => {
      this.asking = false;
      if (hint !== undefined) this.routes.learn(this.queue, hint);
    });
  }
}

/** Undefined: the worker stays at the configured endpoints. */
export function followerOf({ routes }: Nodes, setup: LoopSetup): Follower | undefined {
  const [queue, ...others] = setup.queues;
  // The end of such a stream would release the running jobs.
  if (setup.onDisconnect === 'release' || others.length > 0) return undefined;
  return routes && queue !== undefined ? new Follower(routes, queue) : undefined;
}
