// One gRPC stream on its own connection, with the few frames of HTTP/2 that it needs (RFC 9113).
// A stream of grpc-js costs more for each message, and keeps the process alive even while idle.
//
// It decodes no headers, so it does not know why a stream has ended.

import { type Socket, connect, isIP } from 'node:net';
import { connect as connectSecurely } from 'node:tls';
import type { Credentials } from './credentials';
import { type Endpoint, toText } from './endpoints';
import type { Rpc } from './rpc';

export interface Target {
  endpoint: Endpoint;
  /** Its token must not change. */
  credentials: Credentials;
  path: string;
  /** Only the server watches it. */
  deadlineMs: number;
}

export interface Receiver {
  /** If it throws, the stream ends. */
  received(message: Buffer): void;
  /** Once, and last. */
  ended(why: string): void;
}

const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
const [DATA, HEADERS, RESET, SETTINGS, PING, WINDOW_UPDATE] = [0, 1, 3, 4, 6, 8];
const [END_STREAM, ACK, END_HEADERS, PADDED] = [1, 1, 4, 8];
const INITIAL_WINDOW_SIZE = 4;
const STREAM = 1;
const HEAD_BYTES = 9;
/** Of a message: whether it is compressed, and its length. */
const PREFIX_BYTES = 5;
const FRAME_BYTES_MAX = 16 << 10;
const MESSAGE_BYTES_MAX = 4 << 20;
const DEFAULT_WINDOW = 65_535;
/** 1 GiB, for the whole life of the stream. */
const RECEIVE_WINDOW = [0x40, 0, 0, 0];
const NOTHING: Buffer = Buffer.alloc(0);

function frame(type: number, flags: number, stream: number, payload: ArrayLike<number>): Buffer {
  const bytes = Buffer.allocUnsafe(HEAD_BYTES + payload.length);
  bytes.writeUInt32BE((payload.length << 8) | type);
  bytes[4] = flags;
  bytes.writeUInt32BE(stream, 5);
  bytes.set(payload, HEAD_BYTES);
  return bytes;
}

function joined(first: Buffer, second: Buffer): Buffer {
  return first.length === 0 ? second : Buffer.concat([first, second]);
}

/** A string of HPACK without Huffman coding (RFC 7541, sections 5.1 and 5.2). */
function literal(text: string): number[] {
  const bytes = Buffer.from(text);
  const length = [Math.min(bytes.length, 127)];
  let rest = bytes.length - 127;
  for (; rest >= 128; rest >>= 7) length.push((rest & 127) | 128);
  if (rest >= 0) length.push(rest);
  return [...length, ...bytes];
}

function opening({ endpoint, credentials, path, deadlineMs }: Target): Buffer {
  const headers = {
    ':method': 'POST',
    ':scheme': credentials.tls ? 'https' : 'http',
    ':authority': toText(endpoint),
    ':path': path,
    'content-type': 'application/grpc',
    te: 'trailers',
    'grpc-timeout': `${deadlineMs}m`,
    authorization: credentials.fixed,
  };
  // 0x10 marks a field that no proxy may put into its table.
  const block = Object.entries(headers).flatMap(([name, value]) =>
    value === undefined ? [] : [0x10, ...literal(name), ...literal(value)],
  );
  return Buffer.concat([
    PREFACE,
    frame(SETTINGS, 0, 0, [0, INITIAL_WINDOW_SIZE, ...RECEIVE_WINDOW]),
    frame(WINDOW_UPDATE, 0, 0, RECEIVE_WINDOW),
    frame(HEADERS, END_HEADERS, STREAM, block),
  ]);
}

function dial(target: Target, ready: () => void): Socket {
  const { host, port } = target.endpoint;
  const { tls } = target.credentials;
  const address = { host, port, autoSelectFamily: true };
  if (tls === undefined) return connect(address, ready);
  // TLS forbids an address as the server's name. The certificate is still checked against it.
  const servername = isIP(host) ? undefined : host;
  const checks = { servername, rejectUnauthorized: true, ALPNProtocols: ['h2'] };
  return connectSecurely({ ...address, ...tls, ...checks }, ready);
}

/**
 * Send a message only after one has arrived, and half-close only while no answer is due. It keeps
 * the process alive only from a `send` until the next message.
 * @internal
 */
export class Duplex implements Rpc {
  private readonly socket: Socket;
  private isOpen = false;
  private hasEnded = false;
  /** The start of a frame, and of a message. */
  private partialFrame = NOTHING;
  private partialMessage = NOTHING;
  /** What the server's windows have no room for. */
  private unsent = NOTHING;
  private connectionWindow = DEFAULT_WINDOW;
  /** The stream's window is the sum of these. */
  private initialWindow = DEFAULT_WINDOW;
  private streamCredit = 0;

  constructor(
    target: Target,
    private readonly receiver: Receiver,
  ) {
    this.socket = dial(target, () => {
      this.isOpen = true;
      this.socket.write(opening(target));
    });
    this.socket.setNoDelay().unref();
    this.socket.on('error', (error) => this.end(error.message));
    for (const event of ['end', 'close']) this.socket.on(event, () => this.end('it was closed'));
    this.socket.on('data', (bytes: Buffer) => {
      try {
        this.readFrames(joined(this.partialFrame, bytes));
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
    this.unsent = joined(this.unsent, bytes);
    this.socket.ref();
    this.flush();
  }

  halfClose(): void {
    if (this.isOpen) this.socket.write(frame(DATA, END_STREAM, STREAM, NOTHING));
    else this.cancel();
  }

  cancel(): void {
    this.socket.destroy();
  }

  private end(why: string): void {
    if (this.hasEnded) return;
    this.hasEnded = true;
    this.socket.destroy();
    this.receiver.ended(why);
  }

  private flush(): void {
    while (this.unsent.length > 0) {
      const room = Math.min(this.connectionWindow, this.initialWindow + this.streamCredit);
      const size = Math.min(this.unsent.length, FRAME_BYTES_MAX, room);
      if (size <= 0) return;
      const isAll = size === this.unsent.length;
      this.socket.write(
        frame(DATA, 0, STREAM, isAll ? this.unsent : this.unsent.subarray(0, size)),
      );
      this.unsent = isAll ? NOTHING : this.unsent.subarray(size);
      this.connectionWindow -= size;
      this.streamCredit -= size;
    }
  }

  private readFrames(bytes: Buffer): void {
    let at = 0;
    while (at + HEAD_BYTES <= bytes.length && !this.socket.destroyed) {
      const word = bytes.readUInt32BE(at);
      if (word >>> 8 > FRAME_BYTES_MAX) throw new Error('a frame is too large');
      const end = at + HEAD_BYTES + (word >>> 8);
      if (end > bytes.length) break;
      const payload = bytes.subarray(at + HEAD_BYTES, end);
      this.handle(word & 255, bytes.readUInt8(at + 4), bytes.readUInt32BE(at + 5), payload);
      at = end;
    }
    this.partialFrame = at === bytes.length ? NOTHING : bytes.subarray(at);
    this.flush();
    if (this.socket.writableLength > MESSAGE_BYTES_MAX) this.end('the node does not read');
  }

  /** A GOAWAY needs no action: a stream that has been answered goes on until the node ends it. */
  private handle(type: number, flags: number, stream: number, payload: Buffer): void {
    if (type === DATA) {
      const data =
        flags & PADDED ? payload.subarray(1, payload.length - payload.readUInt8()) : payload;
      this.readMessages(joined(this.partialMessage, data));
    } else if (type === WINDOW_UPDATE) {
      const increment = payload.readUInt32BE() & 0x7fff_ffff;
      if (stream === 0) this.connectionWindow += increment;
      else this.streamCredit += increment;
    } else if (type === SETTINGS && !(flags & ACK)) {
      for (let at = 0; at < payload.length; at += 6) {
        if (payload.readUInt16BE(at) !== INITIAL_WINDOW_SIZE) continue;
        this.initialWindow = payload.readUInt32BE(at + 2);
      }
      this.socket.write(frame(SETTINGS, ACK, 0, NOTHING));
    } else if (type === PING && !(flags & ACK)) {
      this.socket.write(frame(PING, ACK, 0, payload));
    }
    const isLast = (type === DATA || type === HEADERS) && flags & END_STREAM;
    if (isLast || type === RESET) this.end('the node has ended it');
  }

  private readMessages(bytes: Buffer): void {
    let at = 0;
    while (at + PREFIX_BYTES <= bytes.length) {
      const length = bytes.readUInt32BE(at + 1);
      if (bytes[at] !== 0 || length > MESSAGE_BYTES_MAX) {
        throw new Error('a message is compressed or too large');
      }
      if (at + PREFIX_BYTES + length > bytes.length) break;
      at += PREFIX_BYTES + length;
      this.socket.unref();
      this.receiver.received(bytes.subarray(at - length, at));
    }
    this.partialMessage = at === bytes.length ? NOTHING : bytes.subarray(at);
  }
}
