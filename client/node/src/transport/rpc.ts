// Calls on the channel of grpc-js itself. Its client adds interceptors, an emitter and a stack trace
// to each call, and hands over an answer only after the trailers.

import { BinaryWriter } from '@bufbuild/protobuf/wire';
import { type ChannelInterface, Metadata, type ServiceError, status } from '@grpc/grpc-js';
import { type HoldfastError, fromServiceError } from '../model/errors';

export interface Codec<T> {
  encode(message: T, writer?: BinaryWriter): { finish(): Uint8Array };
  decode(bytes: Uint8Array): T;
}

export interface Listener<T> {
  headers?(headers: Metadata): void;
  message(message: T): void;
  /** Once, and last. Its code is OK if the node has ended the call without an error. */
  ended(end: Ending): void;
}

/** Gets the end of one attempt. */
export interface Caller<T> {
  answered(response: T): void;
  failed(error: HoldfastError): void;
}

export type Ending = Pick<ServiceError, 'code' | 'details' | 'metadata'>;

export interface Rpc {
  send(bytes: Buffer): void;
  halfClose(): void;
  cancel(): void;
}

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

export function fromEnding({ code, details, metadata }: Ending, endpoint: string): HoldfastError {
  const error = new Error(`${code} ${status[code]}: ${details}`);
  return fromServiceError(Object.assign(error, { code, details, metadata }), endpoint);
}

/** Starts a call without a deadline. */
export function startRpc<T>(
  channel: ChannelInterface,
  path: string,
  metadata: Metadata,
  codec: Pick<Codec<T>, 'decode'>,
  listener: Listener<T>,
): Rpc {
  const call = channel.createCall(path, Infinity, null, null, undefined);
  call.start(metadata, {
    onReceiveMetadata: (headers) => listener.headers?.(headers),
    onReceiveMessage: (bytes: Buffer) => {
      let message: T;
      try {
        message = codec.decode(bytes);
      } catch (error) {
        return call.cancelWithStatus(status.INTERNAL, `the answer is damaged: ${String(error)}`);
      }
      listener.message(message);
      call.startRead();
    },
    onReceiveStatus: (end) => listener.ended(end),
  });
  call.startRead();
  return {
    send: (bytes) => call.sendMessageWithContext({}, bytes),
    halfClose: () => call.halfClose(),
    cancel: () => call.cancelWithStatus(status.CANCELLED, 'Cancelled on client'),
  };
}

export const REJECT_WARNINGS = 'holdfast-reject-warnings';

/**
 * `authorization`: the value of that header. `queue`: asks for its hint in the response.
 * `rejected`: the codes of the warnings that fail the call.
 */
export function toMetadata(authorization: string | undefined, queue = '', rejected = ''): Metadata {
  const metadata = new Metadata();
  if (authorization !== undefined) metadata.set('authorization', authorization);
  if (/^[!-~]{1,200}$/.test(queue)) metadata.set('holdfast-queue', queue);
  if (rejected !== '') metadata.set(REJECT_WARNINGS, rejected);
  return metadata;
}
