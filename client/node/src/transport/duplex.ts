// One gRPC stream on its own session of node:http2. Unlike a call of a Channel, it does not keep the
// process alive while it is idle.
//
// It does not read the stream's status, so its user must get the details of an error elsewhere.

import type { ClientHttp2Stream } from 'node:http2';
import type { Credentials } from './credentials';
import { type Link, connector, destroy } from './dial';
import { type Endpoint, toText } from './endpoints';
import { type Metadata, toHeaders } from './headers';
import { MessageReader, withPrefix } from './messages';

export interface Target extends Metadata {
  endpoint: Endpoint;
  credentials: Credentials;
  path: string;
  /** Only the server watches it. */
  deadlineMs: number;
}

export interface Receiver {
  /** Read after each message. */
  readonly awaitsAnswer: boolean;
  /** If it throws, the stream ends. */
  received(message: Buffer): void;
  /** The server is about to close the connection, and wants no further messages. */
  close(): void;
  /** Once, and last. */
  ended(why: string): void;
}

const MESSAGE_BYTES_MAX = 4 << 20;

/**
 * Once connected, it keeps the process alive only from a `send` until the receiver has its answer.
 * @internal
 */
export class Duplex {
  private readonly link: Link;
  private readonly stream: ClientHttp2Stream;
  private hasEnded = false;
  private readonly reader = new MessageReader(MESSAGE_BYTES_MAX);

  /** Throws if the settings for TLS are unusable. */
  constructor(
    target: Target,
    private readonly receiver: Receiver,
  ) {
    const { endpoint, credentials } = target;
    const { socket, session } = (this.link = connector(endpoint, credentials)(endpoint.host));
    session.unref();
    this.stream = session.request({
      ...toHeaders(toText(endpoint), target.path, target),
      'grpc-timeout': `${target.deadlineMs}m`,
    });
    for (const part of [socket, session, this.stream]) {
      part.on('error', (error: Error) => this.end(error.message));
      part.on('close', () => this.end('it was closed'));
    }
    session.on('goaway', () => this.hasEnded || receiver.close());
    this.stream.on('end', () => this.end('the node has ended it'));
    this.stream.on('data', (bytes: Buffer) => {
      try {
        this.read(bytes);
      } catch (error) {
        this.end(`the answer is damaged: ${String(error)}`);
      }
    });
  }

  send(message: Buffer): void {
    this.link.session.ref();
    this.stream.write(withPrefix(message));
  }

  halfClose(): void {
    if (this.link.session.connecting) this.cancel();
    else this.stream.end();
  }

  cancel(): void {
    destroy(this.link);
  }

  private end(why: string): void {
    if (this.hasEnded) return;
    this.hasEnded = true;
    this.cancel();
    this.receiver.ended(why);
  }

  private read(bytes: Buffer): void {
    for (const message of this.reader.read(bytes)) {
      if (this.hasEnded) return;
      this.receiver.received(message);
      if (!this.receiver.awaitsAnswer) this.link.session.unref();
    }
  }
}
