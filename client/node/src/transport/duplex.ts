// One gRPC stream on its own session of node:http2. A stream of grpc-js costs more for each
// message, and keeps the process alive even while idle.
//
// It does not read the stream's status, so its user must get the details of an error elsewhere.

import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2';
import { type Socket, connect as connectPlainly } from 'node:net';
import { connect as connectSecurely } from 'node:tls';
import { tlsLikeChannel } from './channel';
import type { Credentials } from './credentials';
import { type Endpoint, toText } from './endpoints';
import { REJECT_WARNINGS, type Rpc } from './rpc';

export interface Target {
  endpoint: Endpoint;
  /** Its token must not change. */
  credentials: Credentials;
  path: string;
  /** Only the server watches it. */
  deadlineMs: number;
  /** The codes of the warnings that fail a message. */
  rejected?: string;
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

/** Of a message: whether it is compressed, and its length. */
const PREFIX_BYTES = 5;
const MESSAGE_BYTES_MAX = 4 << 20;
const NOTHING: Buffer = Buffer.alloc(0);

/** Like the channel, it ignores proxies that the environment names. */
function dial({ endpoint, credentials }: Target): Socket {
  const address = { host: endpoint.host, port: endpoint.port, autoSelectFamily: true };
  if (credentials.tls === undefined) return connectPlainly(address);
  return connectSecurely({ ...address, ...tlsLikeChannel(endpoint, credentials) });
}

/**
 * Once connected, it keeps the process alive only from a `send` until the receiver has its answer.
 * @internal
 */
export class Duplex implements Rpc {
  private readonly socket: Socket;
  private readonly session: ClientHttp2Session;
  private readonly stream: ClientHttp2Stream;
  private hasEnded = false;
  /** The start of a message. */
  private partial = NOTHING;

  /** Throws if the settings for TLS are unusable. */
  constructor(
    target: Target,
    private readonly receiver: Receiver,
  ) {
    const { tls, fixed: authorization } = target.credentials;
    this.socket = dial(target);
    // The URL only gives the scheme. It could not hold an IPv6 address with a zone.
    this.session = connect(`${tls ? 'https' : 'http'}://holdfast.invalid`, {
      createConnection: () => this.socket,
      settings: { enablePush: false },
    });
    this.session.unref();
    this.stream = this.session.request({
      ':method': 'POST',
      ':authority': toText(target.endpoint),
      ':path': target.path,
      'content-type': 'application/grpc',
      te: 'trailers',
      'grpc-timeout': `${target.deadlineMs}m`,
      ...(authorization === undefined ? {} : { authorization }),
      ...(target.rejected ? { [REJECT_WARNINGS]: target.rejected } : {}),
    });
    for (const part of [this.socket, this.session, this.stream]) {
      part.on('error', (error: Error) => this.end(error.message));
      part.on('close', () => this.end('it was closed'));
    }
    this.session.on('goaway', () => this.hasEnded || receiver.close());
    this.stream.on('end', () => this.end('the node has ended it'));
    this.stream.on('data', (bytes: Buffer) => {
      try {
        this.read(this.partial.length === 0 ? bytes : Buffer.concat([this.partial, bytes]));
      } catch (error) {
        this.end(`the answer is damaged: ${String(error)}`);
      }
    });
  }

  send(message: Buffer): void {
    const bytes = Buffer.allocUnsafe(PREFIX_BYTES + message.length);
    bytes[0] = 0;
    bytes.writeUInt32BE(message.length, 1);
    bytes.set(message, PREFIX_BYTES);
    this.session.ref();
    this.stream.write(bytes);
  }

  halfClose(): void {
    if (this.session.connecting) this.cancel();
    else this.stream.end();
  }

  cancel(): void {
    this.session.destroy();
    // The session would wait for a connect or a write, and either keeps the process alive.
    this.socket.destroy();
  }

  private end(why: string): void {
    if (this.hasEnded) return;
    this.hasEnded = true;
    this.cancel();
    this.receiver.ended(why);
  }

  private read(bytes: Buffer): void {
    let at = 0;
    while (at + PREFIX_BYTES <= bytes.length && !this.hasEnded) {
      const length = bytes.readUInt32BE(at + 1);
      if (bytes[at] !== 0 || length > MESSAGE_BYTES_MAX) {
        throw new Error('a message is compressed or too large');
      }
      if (at + PREFIX_BYTES + length > bytes.length) break;
      at += PREFIX_BYTES + length;
      this.receiver.received(bytes.subarray(at - length, at));
      if (!this.receiver.awaitsAnswer) this.session.unref();
    }
    this.partial = at === bytes.length ? NOTHING : bytes.subarray(at);
  }
}
