// What producers say about a job, and how it is sent.

import { type Span, optionalDuration } from './duration';
import { DedupScope, type JobSpec, OnRepeat } from './generated/holdfast/v1/job';
import { oneOf, wholeNumber } from './numbers';

export interface EnqueueOptions {
  /** How long the job waits before it is ready. By default, it is ready at once. */
  delay?: Span;
  /** The smallest number comes first. By default 1024. */
  priority?: number;
  /** How long a worker may hold the job without renewing its lease. By default the queue's, 60 s. */
  lease?: Span;
  /** How long the job is worth doing. By default the queue's. */
  ttl?: Span;
  /** Short texts that go with the job, such as the context of a trace. */
  attributes?: Record<string, string>;
  /** Jobs with the same key, enqueued within the window, are one job. */
  dedupKey?: string;
  /** By default the queue's, 5 minutes. */
  dedupWindow?: Span;
  /** How long the key counts: for the window (default), while the job waits, or until it is done. */
  dedupScope?: 'window' | 'waiting' | 'done';
  /** `replace`: this job replaces a waiting job with the same key, and gets a new id. */
  onRepeat?: 'keep' | 'replace';
  /** How long the call may take, including retries. By default the client's. */
  timeout?: Span;
}

const SCOPES = { window: DedupScope.WINDOW, waiting: DedupScope.WAITING, done: DedupScope.DONE };
const ON_REPEAT = { keep: OnRepeat.KEEP, replace: OnRepeat.REPLACE };

/**
 * Bytes are sent as they are, everything else as JSON.
 * @internal
 */
export function toBody(data: unknown): Buffer {
  if (Buffer.isBuffer(data)) return data;
  if (data instanceof Uint8Array) {
    return Buffer.from(data.buffer, data.byteOffset, data.byteLength);
  }
  const text = JSON.stringify(data === undefined ? null : data) as string | undefined;
  if (text === undefined) throw new TypeError(`a ${typeof data} cannot be sent as JSON`);
  return Buffer.from(text);
}

/** @internal */
export function toJobSpec(data: unknown, options: EnqueueOptions): JobSpec {
  const { priority } = options;
  if (priority !== undefined) wholeNumber(priority, 'priority', 0, 2 ** 32 - 1);
  return {
    body: toBody(data),
    priority,
    delay: optionalDuration(options.delay, 'delay'),
    lease: optionalDuration(options.lease, 'lease'),
    ttl: optionalDuration(options.ttl, 'ttl'),
    attributes: options.attributes,
    dedupKey: options.dedupKey,
    dedupWindow: optionalDuration(options.dedupWindow, 'dedupWindow'),
    dedupScope: oneOf(options.dedupScope, 'dedupScope', SCOPES),
    onRepeat: oneOf(options.onRepeat, 'onRepeat', ON_REPEAT),
  };
}

/**
 * A little more than the job takes in a message.
 * @internal
 */
export function sizeOf(spec: JobSpec): number {
  let bytes = 64 + (spec.body?.length ?? 0) + (spec.dedupKey?.length ?? 0) * 3;
  for (const [name, value] of Object.entries(spec.attributes ?? {})) {
    bytes += 16 + (name.length + value.length) * 3;
  }
  return bytes;
}
