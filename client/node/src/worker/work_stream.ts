// One Work stream to one node. Writes one message at a time; what happens meanwhile goes into the
// next one.

import type { Metadata, ServiceError } from '@grpc/grpc-js';
import { type HoldfastError, fromServiceError, fromStatus } from '../model/errors';
import type { WorkRequest, WorkResponse } from '../generated/holdfast/v1/work';
import type { Node, WorkCall } from '../transport/node';
import { onResponseEnd } from '../transport/response_end';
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
    readonly watch: StreamWatch,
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
    const { name } = this.node;
    call.on('metadata', (headers: Metadata) => {
      // After an empty error page, grpc-js reports nothing until both directions have ended.
      if (!String(headers.get('content-type')).startsWith('application/grpc')) this.halfClose();
      else onResponseEnd(call, () => this.halfClose());
    });
    call.on('error', (error: ServiceError) => this.end(fromServiceError(error, name)));
    // A node sends its window before it ends a stream without an error.
    call.on('end', () =>
      this.end(this.answered ? undefined : fromStatus({ code: 0 }, undefined, name)),
    );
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

  cancel(error?: HoldfastError): void {
    this.call?.cancel();
    this.end(error);
  }

  private receive(response: WorkResponse): void {
    if (this.over) return;
    this.answered = true;
    this.watch.heard();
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
    this.watch.close();
    this.owner.ended(this, error && this.node.failed(error));
  }
}
