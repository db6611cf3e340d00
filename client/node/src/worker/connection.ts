// A worker's way to the cluster: one Work stream in use, at a node that answers.
//
//   connect ──▶ in use ──drain──▶ retired: only answers what is open
//      ▲           │
//      └── pause ──┴── ended, silent
//
// The next node is connected to at once; after all were tried there is a pause of 50 ms to 1 s.
//
// The stream of a single queue moves to the leader that a node names. It stops pushing first, so
// the next one keeps the order and the number of the jobs.

import { type HoldfastError, isForeign, noAnswer } from '../model/errors';
import type { Report } from '../job/events';
import type { Follower } from './follower';
import type { WorkRequest, WorkResponse } from '../generated/holdfast/v1/work';
import type { Lease } from '../generated/holdfast/v1/job';
import type { LeaseReports } from './lease_reports';
import type { Nodes } from '../transport/nodes';
import { StreamWatch } from './stream_watch';
import { type StreamOwner, WorkStream } from './work_stream';
import { clearTimeout, nextTick, performance, setTimeout } from '../model/real_time';

export interface Conversation {
  /** False: the end of a stream releases its jobs, so the worker is slow to leave one. */
  readonly keepsJobs: boolean;
  compose(stream: WorkStream): WorkRequest | undefined;
  received(stream: WorkStream, response: WorkResponse): void;
  /** Results that the stream owes will not come. */
  left(stream: WorkStream): void;
  /** Counts a tick. Returns how long the stream has owed its oldest result. */
  owedMs(stream: WorkStream): number;
  /** Connecting again cannot help. */
  refused(error: HoldfastError): void;
}

/** All other errors pass. A foreign status never has one of these codes. */
const FINAL_CODES = new Set([
  'INVALID_ARGUMENT',
  'UNAUTHENTICATED',
  'PERMISSION_DENIED',
  'UNIMPLEMENTED',
]);
const FOREIGN_LOG_MS = 60_000;
const PAUSE_MS_MIN = 50;
const PAUSE_MS_MAX = 1_000;

export class Connection implements StreamOwner {
  private inUse: WorkStream | undefined;
  private readonly retired = new Set<WorkStream>();
  private failures = 0;
  private told = false;
  private toldForeignAt = -Infinity;
  private timer: NodeJS.Timeout | undefined;
  private flushDue = false;
  private closed = false;
  private emptied: (() => void) | undefined;

  constructor(
    private readonly nodes: Nodes,
    private readonly conversation: Conversation,
    private readonly report: Report,
    private readonly follower: Follower | undefined,
    private readonly leaseReports: LeaseReports,
  ) {}

  /** The stream in use, once its node has answered. */
  get stream(): WorkStream | undefined {
    return this.inUse?.answered ? this.inUse : undefined;
  }

  connect(): void {
    this.timer = undefined;
    if (this.closed || this.inUse !== undefined) return;
    const node = this.follower?.leader ?? this.nodes.current;
    const others = this.conversation.keepsJobs
      ? this.nodes.inTurn().filter(({ name }) => name !== node.name)
      : [];
    const stream = new WorkStream(node, this, new StreamWatch(node, this.nodes.patience, others));
    this.inUse = stream;
    void stream.open(this.follower?.queue, !this.conversation.keepsJobs);
  }

  /** Handlers that end in the same turn share a message, and their next jobs share a sync. */
  flush(): void {
    if (this.flushDue) return;
    this.flushDue = true;
    nextTick(() => {
      this.flushDue = false;
      this.inUse?.flush();
    });
  }

  /** Every 250 ms: leaves a node that does not answer. */
  tick(): void {
    // Pings do not find a silent node behind a proxy, and a retired stream may still owe results.
    for (const retired of this.retired) this.cancelIfLate(retired);
    const stream = this.inUse;
    if (stream === undefined) return;
    this.follower?.tick(stream);
    this.cancelIfLate(stream);
    stream.flush();
  }

  /** Leaves the lease out of reports. REQUIRES: a node has said that it has ended. */
  forget(lease: Lease): void {
    this.inUse?.leases.forget(lease);
    for (const retired of this.retired) retired.leases.forget(lease);
  }

  /** Ends all streams: those that do not end by themselves within `patienceMs`, by force. */
  async close(patienceMs: number): Promise<void> {
    this.closed = true;
    clearTimeout(this.timer);
    if (this.stream === undefined) this.inUse?.cancel();
    const streams = [...this.retired, ...(this.inUse ? [this.inUse] : [])];
    this.inUse?.halfClose();
    if (streams.length > 0) await this.untilEmpty(patienceMs);
    for (const stream of streams) stream.cancel();
    await this.leaseReports.close();
  }

  compose(stream: WorkStream): WorkRequest | undefined {
    return stream === this.inUse ? this.conversation.compose(stream) : undefined;
  }

  received(stream: WorkStream, response: WorkResponse): void {
    this.nodes.warnings.received('work', response);
    // The window comes first, and once.
    if (stream === this.inUse && response.window !== undefined) {
      this.failures = 0;
      this.told = false;
      this.toldForeignAt = -Infinity;
      const { name } = stream.node;
      this.report({ kind: 'connected', message: `${name} sends jobs`, node: name });
    }
    this.conversation.received(stream, response);
    if (stream !== this.inUse || this.closed) return;
    if (response.drain !== undefined) this.moveFrom(stream);
    else if (stream.follows && response.pushingStopped) this.retire(stream);
  }

  ended(stream: WorkStream, error: HoldfastError | undefined): void {
    this.retired.delete(stream);
    this.conversation.left(stream);
    if (stream === this.inUse) {
      this.inUse = undefined;
      this.nodes.moveFrom(stream.node);
      // The server ends a stream when its token expires. The next stream may have a fresh one.
      const expired = stream.answered && error?.code === 'UNAUTHENTICATED';
      if (error?.reason === 'WARNING_REJECTED') this.conversation.refused(error);
      // After an error at a named leader, the configured endpoints decide whether it counts.
      else if (stream.node.isHinted) this.connect();
      else if (error && FINAL_CODES.has(error.code) && !expired) this.conversation.refused(error);
      else if (!this.closed) this.connectAgain(stream, error);
    }
    if (!stream.endedInOrder) this.leaseReports.send(stream);
    if (this.inUse === undefined && this.retired.size === 0) this.emptied?.();
  }

  private untilEmpty(patienceMs: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, patienceMs);
      this.emptied = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }

  private cancelIfLate(stream: WorkStream): void {
    const { node, watch } = stream;
    const mayLeave = stream !== this.inUse || this.nodes.canLeave(node);
    const resultsMs = mayLeave ? this.conversation.owedMs(stream) : 0;
    const owedMs = stream.answered ? resultsMs : watch.ageMs;
    if (watch.tick(owedMs)) stream.cancel(noAnswer(node.name, Math.max(owedMs, watch.unheardMs)));
  }

  private connectAgain(stream: WorkStream, error: HoldfastError | undefined): void {
    this.failures += 1;
    if (error !== undefined) this.tell(stream.node.name, error);
    const rounds = Math.floor(this.failures / this.nodes.size);
    const wait = rounds === 0 ? 0 : Math.min(PAUSE_MS_MAX, PAUSE_MS_MIN * 2 ** Math.min(rounds, 9));
    this.timer = setTimeout(() => this.connect(), wait * (0.5 + Math.random() / 2));
  }

  /** Reports the first error of an outage, and a foreign response once a minute. */
  private tell(node: string, error: HoldfastError): void {
    let message = `lost the connection to ${node}: ${error.message}; connecting again`;
    if (isForeign(error) && performance.now() > this.toldForeignAt + FOREIGN_LOG_MS) {
      this.toldForeignAt = performance.now();
      message = `${error.message} The worker keeps trying.`;
    } else if (this.told) {
      return;
    }
    this.told = true;
    this.report({ kind: 'disconnected', message, node, error });
  }

  /** The node is about to stop. The only node keeps the stream for the jobs in hand. */
  private moveFrom(stream: WorkStream): void {
    if (!this.nodes.canLeave(stream.node)) return;
    const { name } = stream.node;
    const next = this.nodes.moveFrom(stream.node);
    const message = `${name} is about to stop; moving to ${next.name}`;
    this.report({ kind: 'drain', message, node: name });
    this.retire(stream);
  }

  private retire(stream: WorkStream): void {
    this.inUse = undefined;
    this.retired.add(stream);
    this.connect();
    stream.halfClose();
  }
}
