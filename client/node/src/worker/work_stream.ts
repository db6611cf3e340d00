// One Work stream to one node. Writes one message at a time; what happens meanwhile goes into the
// next one.

import type { HoldfastError } from '../model/errors';
import { WorkRequest, type WorkResponse } from '../generated/holdfast/v1/work';
import { StatusCode } from '../model/status_code';
import { fromEnding } from '../transport/call_error';
import { toBytes } from '../transport/messages';
import type { Node } from '../transport/node';
import { ReceivedLeases } from './received_leases';
import type { Listener, Rpc } from '../transport/rpc';
import type { StreamWatch } from './stream_watch';

export interface StreamOwner {
  /** The next message; undefined: there is nothing to say. */
  compose(stream: WorkStream): WorkRequest | undefined;
  received(stream: WorkStream, response: WorkResponse): void;
  /** Undefined: the node ended it without an error. */
  ended(stream: WorkStream, error: HoldfastError | undefined): void;
}

export class WorkStream {
  /** Jobs that the node may still push. */
  credits = 0;
  /** The abandoned handlers that the node knows of. */
  abandoned = 0;
  /** The queues that it skips, with spaces between them. */
  skipped = '';
  subscribed = false;
  answered = false;
  askedToStop = false;
  /** The node says that no more jobs follow. */
  pushingStopped = false;
  /** It stops pushing, in order to move to the leader. */
  follows = false;
  /** Jobs have come since the leader was last asked for. */
  isBusy = false;
  /** Names it in a report of its leases. Unset or empty: it cannot be reported. */
  key: Buffer | undefined;
  readonly leases = new ReceivedLeases();
  /** The node has ended it without an error, so all its jobs have arrived. */
  endedInOrder = false;
  private call: Rpc | undefined;
  private readonly opening = new AbortController();
  private writing = false;
  private closing = false;
  private over = false;

  constructor(
    readonly node: Node,
    private readonly owner: StreamOwner,
    readonly watch: StreamWatch,
  ) {}

  /** `queue`: whose leader it follows. Never rejects. */
  async open(queue: string | undefined, waitsForPing: boolean): Promise<void> {
    const listener: Listener<WorkResponse> = {
      waitsForPing,
      message: (response) => this.receive(response),
      ended: (end) => {
        // A node sends its window before it ends a stream without an error.
        this.endedInOrder = end.code === StatusCode.OK && this.answered;
        this.end(this.endedInOrder ? undefined : fromEnding(end, this.node.name));
      },
    };
    try {
      this.call = await this.node.work(queue, listener, this.opening.signal);
    } catch (error) {
      this.end(error as HoldfastError);
      return;
    }
    if (this.over) this.call.cancel();
    else this.flush();
  }

  /** Writes what there is to say, now or after the message that is being written. */
  flush(): void {
    if (this.call === undefined || this.writing || this.over) return;
    const request = this.closing ? undefined : this.owner.compose(this);
    if (request !== undefined) {
      this.write(this.call, request);
    } else if (this.closing) {
      this.closing = false;
      this.writing = true;
      this.call.halfClose();
    }
  }

  /** Says that nothing more follows. The node answers what is open, then ends the stream. */
  halfClose(): void {
    this.closing = true;
    this.flush();
  }

  /** No job arrives after this call, and the owner gets `ended` before it returns. */
  cancel(error?: HoldfastError): void {
    this.call?.cancel();
    this.end(error);
  }

  private write(call: Rpc, request: WorkRequest): void {
    this.writing = true;
    try {
      call.send(toBytes(WorkRequest, request), () => {
        this.writing = false;
        this.flush();
      });
    } catch (error) {
      call.fail(`Request message serialization failed: ${String(error)}`, StatusCode.INTERNAL);
    }
  }

  private receive(response: WorkResponse): void {
    if (this.over) return;
    this.answered = true;
    this.watch.heard();
    this.node.succeeded();
    this.key ??= response.window?.streamKey;
    this.leases.add(response.jobs ?? []);
    for (const { lease, leaseContinues } of response.cancelled ?? []) {
      if (lease && !leaseContinues) this.leases.forget(lease);
    }
    this.credits -= response.jobs?.length ?? 0;
    if (response.jobs?.length) this.isBusy = true;
    if (response.pushingStopped) this.pushingStopped = true;
    this.owner.received(this, response);
  }

  private end(error: HoldfastError | undefined): void {
    if (this.over) return;
    this.over = true;
    this.opening.abort();
    this.watch.close();
    this.owner.ended(this, error && this.node.failed(error));
  }
}
