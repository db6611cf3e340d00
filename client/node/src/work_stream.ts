// One Work stream to one node. Writes one message at a time; what happens meanwhile goes into the
// next one.

import type { ServiceError } from '@grpc/grpc-js';
import type { HoldfastError } from './errors';
import type { WorkRequest, WorkResponse } from './generated/holdfast/v1/work';
import type { Node, WorkCall } from './node';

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
  /** The node can skip queues. */
  canSkip = false;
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
  private call: WorkCall | undefined;
  private writing = false;
  private closing = false;
  private over = false;

  constructor(
    readonly node: Node,
    private readonly owner: StreamOwner,
  ) {}

  /** `queue`: whose leader it follows. `rejected`: the warnings that fail the subscription. */
  async open(queue: string | undefined, rejected: string): Promise<void> {
    const call = await this.node.work(queue, rejected);
    if (this.over) {
      call.on('error', () => undefined);
      call.cancel();
      return;
    }
    this.call = call;
    call.on('data', (response: WorkResponse) => this.receive(response));
    call.on('error', (error: ServiceError) => {
      if (!this.over) this.end(this.node.failed(error));
    });
    call.on('end', () => this.end(undefined));
    this.flush();
  }

  /** Writes what there is to say, now or after the message that is being written. */
  flush(): void {
    if (this.call === undefined || this.writing || this.over) return;
    const request = this.closing ? undefined : this.owner.compose(this);
    if (request !== undefined) {
      this.writing = true;
      this.call.write(request, () => {
        this.writing = false;
        this.flush();
      });
    } else if (this.closing) {
      this.closing = false;
      this.writing = true;
      this.call.end();
    }
  }

  /** Says that nothing more follows. The node answers what is open, then ends the stream. */
  halfClose(): void {
    this.closing = true;
    this.flush();
  }

  cancel(): void {
    this.call?.cancel();
    this.end(undefined);
  }

  private receive(response: WorkResponse): void {
    if (this.over) return;
    this.answered = true;
    this.node.succeeded();
    if (response.window?.skipsQueues) this.canSkip = true;
    this.credits -= response.jobs?.length ?? 0;
    if (response.jobs?.length) this.isBusy = true;
    if (response.pushingStopped) this.pushingStopped = true;
    this.owner.received(this, response);
  }

  private end(error: HoldfastError | undefined): void {
    if (this.over) return;
    this.over = true;
    this.owner.ended(this, error);
  }
}
