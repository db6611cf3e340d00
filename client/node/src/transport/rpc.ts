// One gRPC call, unary or streaming, on a stream of node:http2. It has no deadline.

import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
  constants,
} from 'node:http2';
import type { HoldfastError } from '../model/errors';
import { nextTick, setImmediate } from '../model/real_time';
import { StatusCode } from '../model/status_code';
import { type Ending, ifNotGrpc, statusIn } from './headers';
import { type Codec, MessageReader, withPrefix } from './messages';

/** No method of an Rpc or a Channel calls it before that method returns. */
export interface Listener<T> {
  /** The node responds without waiting for anything, so silence may mean that it hangs. */
  readonly isPrompt?: boolean;
  /** To end the call would cost too much, so it stays at an address that seems to hang. */
  readonly waitsForPing?: boolean;
  headers?(headers: IncomingHttpHeaders): void;
  message(message: T): void;
  /** The server is about to close the connection. The call can still finish. */
  goaway?(): void;
  /** Once, and last. Its code is OK if the node has ended the call without an error. */
  ended(end: Ending): void;
}

/** Gets the end of one attempt. */
export interface Caller<T> {
  answered(response: T): void;
  failed(error: HoldfastError): void;
}

const MESSAGE_BYTES_MAX = 128 << 20;

export class Rpc<T = unknown> {
  private stream: ClientHttp2Stream | undefined;
  /** The writes that wait for the connection. */
  private readonly early: ((stream: ClientHttp2Stream) => void)[] = [];
  private readonly reader = new MessageReader(MESSAGE_BYTES_MAX);
  private status: Ending | undefined;
  private hasEnded = false;
  /** A function, so that a logged worker does not show the token. */
  private readonly headers: () => OutgoingHttpHeaders;

  constructor(
    headers: OutgoingHttpHeaders,
    private readonly codec: Pick<Codec<T>, 'decode'>,
    readonly listener: Listener<T>,
    private readonly owner: { forget(rpc: Rpc): void },
  ) {
    this.headers = () => headers;
  }

  /** The caller bounds the messages that are not yet `written`. */
  send(message: Buffer, written?: () => void): void {
    if (this.fits(message)) this.write((stream) => stream.write(withPrefix(message), written));
  }

  sendLast(message: Buffer): void {
    if (this.fits(message)) this.write((stream) => stream.end(withPrefix(message)));
  }

  halfClose(): void {
    this.write((stream) => stream.end());
  }

  cancel(): void {
    this.fail('Cancelled on client', StatusCode.CANCELLED);
  }

  fail(details: string, code = StatusCode.UNAVAILABLE): void {
    this.end({ code, details });
  }

  /** The owner calls it once, when it is connected. */
  begin(session: ClientHttp2Session): void {
    let stream: ClientHttp2Stream;
    try {
      stream = this.stream = session.request(this.headers());
    } catch (error) {
      return this.fail(`Failed to start HTTP/2 stream: ${String(error)}`);
    }
    const over = (): void => {
      if (this.status !== undefined) this.end(this.status);
      // The events that explain the end may still be on their way.
      else if (!this.hasEnded) setImmediate(() => this.endWithoutStatus(session, stream));
    };
    stream.on('response', (headers) => this.responded(headers));
    stream.on('data', (chunk: Buffer) => this.read(chunk));
    stream.on('trailers', (trailers: IncomingHttpHeaders) => (this.status = statusIn(trailers)));
    stream.on('end', over).on('error', over).on('close', over);
    for (const write of this.early.splice(0)) write(stream);
  }

  private fits({ length }: Buffer): boolean {
    if (length <= MESSAGE_BYTES_MAX) return true;
    const details = `Attempted to send message with a size larger than ${MESSAGE_BYTES_MAX}`;
    this.fail(details, StatusCode.RESOURCE_EXHAUSTED);
    return false;
  }

  private write(write: (stream: ClientHttp2Stream) => void): void {
    if (this.hasEnded) return;
    if (this.stream === undefined) this.early.push(write);
    // A write after a reset would destroy the stream, with the responses that it still holds.
    else if (!this.stream.writableEnded && !this.stream.destroyed) write(this.stream);
  }

  private responded(headers: IncomingHttpHeaders): void {
    const end = statusIn(headers) ?? ifNotGrpc(headers);
    if (end !== undefined) this.end(end);
    else if (!this.hasEnded) this.listener.headers?.(headers);
  }

  private read(chunk: Buffer): void {
    let messages: T[] = [];
    try {
      if (!this.hasEnded) messages = this.reader.read(chunk).map((one) => this.codec.decode(one));
    } catch (error) {
      this.fail(`the answer is damaged: ${String(error)}`, StatusCode.INTERNAL);
    }
    for (const message of messages) if (!this.hasEnded) this.listener.message(message);
  }

  private endWithoutStatus(session: ClientHttp2Session, { rstCode }: ClientHttp2Stream): void {
    if (this.status !== undefined) this.end(this.status);
    else if (rstCode === constants.NGHTTP2_REFUSED_STREAM) this.fail('Stream refused');
    else if (session.destroyed) this.fail('Connection dropped');
    else if (rstCode === constants.NGHTTP2_CANCEL)
      this.fail('Call cancelled', StatusCode.CANCELLED);
    else this.fail(rstCode ? `a reset with code ${rstCode}` : 'no status', StatusCode.INTERNAL);
  }

  private end(ending: Ending): void {
    if (this.hasEnded) return;
    this.hasEnded = true;
    const { stream } = this;
    if (stream !== undefined && !(ending.code === StatusCode.OK && stream.writableFinished)) {
      // A stream that both sides have ended is closed by then, and needs no reset.
      setImmediate(() => stream.destroyed || stream.close(constants.NGHTTP2_CANCEL));
    }
    this.owner.forget(this);
    nextTick(() => this.listener.ended(ending));
  }
}
