// Messages as gRPC puts them into a stream: a flag for compression, a 32-bit length, and the bytes.

import { BinaryWriter } from '@bufbuild/protobuf/wire';

export interface Codec<T> {
  encode(message: T, writer?: BinaryWriter): { finish(): Uint8Array };
  decode(bytes: Uint8Array): T;
}

const PREFIX_BYTES = 5;
/** A writer keeps its buffer, so one that has written more than this is dropped. */
const SPARE_BYTES_MAX = 64 << 10;
/** To allocate and grow a buffer costs more than to encode a small message. */
let spareWriter: BinaryWriter | undefined;

export function toBytes<T>(codec: Codec<T>, message: T): Buffer {
  const writer = spareWriter ?? new BinaryWriter();
  // If `encode` throws, the writer holds half a message.
  spareWriter = undefined;
  const bytes = codec.encode(message, writer).finish();
  if (bytes.length <= SPARE_BYTES_MAX) spareWriter = writer;
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

export function withPrefix(message: Buffer): Buffer {
  const bytes = Buffer.allocUnsafe(PREFIX_BYTES + message.length);
  bytes[0] = 0;
  bytes.writeUInt32BE(message.length, 1);
  bytes.set(message, PREFIX_BYTES);
  return bytes;
}

/** Joins the chunks of a response into messages. */
export class MessageReader {
  private chunks: Buffer[] = [];
  private size = 0;
  private needed = PREFIX_BYTES;

  constructor(private readonly bytesMax: number) {}

  /** Returns the messages that `chunk` completes. Throws for a wrong prefix. */
  read(chunk: Buffer): Buffer[] {
    const messages: Buffer[] = [];
    this.chunks.push(chunk);
    this.size += chunk.length;
    if (this.size < this.needed) return messages;
    // A copy, because a job's body would otherwise keep the socket's whole buffer in memory.
    const bytes = Buffer.concat(this.chunks, this.size);
    let at = 0;
    for (;;) {
      this.needed = PREFIX_BYTES + (this.size < PREFIX_BYTES ? 0 : this.lengthAt(bytes, at));
      if (this.size < this.needed) break;
      messages.push(bytes.subarray(at + PREFIX_BYTES, at + this.needed));
      at += this.needed;
      this.size -= this.needed;
    }
    this.chunks = this.size === 0 ? [] : [bytes.subarray(at)];
    return messages;
  }

  private lengthAt(bytes: Buffer, at: number): number {
    const length = bytes.readUInt32BE(at + 1);
    if (bytes[at] === 0 && length <= this.bytesMax) return length;
    throw new Error('a message is compressed or too large');
  }
}
