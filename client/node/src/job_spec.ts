// What producers say about a job, and how it is sent.

import { type Codec, toBody } from './codec';
import { type Span, optionalDuration, toTimeMs, toTimestamp } from './duration';
import { JOB_HINTS } from './foreign_options';
import { DedupScope, type JobSpec, OnRepeat } from './generated/holdfast/v1/job';
import { OptionNames } from './options';
import { type TypedAttribute, toTypedMessages, typedBytes } from './typed_attributes';
import { oneOf, optional, show, tagOf, toGroup, toObject, toText, wholeNumber } from './values';

export interface EnqueueOptions {
  /** How long the job waits before it is ready. By default, it is ready at once. */
  delay?: Span;
  /** When the job becomes ready, in place of `delay`. A time in the past means now. */
  runAt?: Date | string;
  /** The smallest number comes first. By default 1024. */
  priority?: number;
  /** How long a worker may hold the job without renewing its lease. By default the queue's, 60 s. */
  lease?: Span;
  /** How long the job is worth doing. By default the queue's. */
  ttl?: Span;
  /** Short texts that go with the job, such as the context of a trace. */
  attributes?: Record<string, string>;
  /** Attributes that are binary, large or have a type. They count towards the body's limit. */
  typedAttributes?: Record<string, TypedAttribute<string | number | bigint | Uint8Array>>;
  /** Jobs with the same key, enqueued within the window, are one job. Null: no key. */
  dedupKey?: string | null | undefined;
  /** By default the queue's, 5 minutes. */
  dedupWindow?: Span;
  /** How long the key counts: for the window (default), while the job waits, or until it is done. */
  dedupScope?: 'window' | 'waiting' | 'done';
  /** `replace`: this job replaces a waiting job with the same key, and gets a new id. */
  onRepeat?: 'keep' | 'replace';
  /** With `replace`: the job is ready at most this long after the first of the enqueues. */
  maxDelay?: Span;
  /** Keeps its record and result this long after it has finished, or longer if its queue does. */
  keepFinished?: Span;
  /** Such as a tenant's id. The groups of a queue take turns. Null: no group. */
  group?: string | number | bigint | null | undefined;
  /** How long the call may take, including retries. By default the client's. */
  timeout?: Span;
}

const JOB_NAME = /^[\p{L}\p{N}_.:/ -]{1,100}$/u;
/** More likely data than a name: a number, a path, a URL, an id or a sentence. */
const VALUE = /^\P{L}|:\/\/|[\da-f]{8}| .* .* /u;
const SCOPES = { window: DedupScope.WINDOW, waiting: DedupScope.WAITING, done: DedupScope.DONE };
const ON_REPEAT = { keep: OnRepeat.KEEP, replace: OnRepeat.REPLACE };

/** @internal */
export const JOB_OPTION_NAMES = [
  'delay',
  'priority',
  'lease',
  'ttl',
  'attributes',
  'typedAttributes',
  'dedupKey',
  'dedupWindow',
  'dedupScope',
  'onRepeat',
  'group',
  'runAt',
  'maxDelay',
  'keepFinished',
] as const;

/** @internal */
export const ENQUEUE_OPTIONS = new OptionNames<EnqueueOptions>(
  'enqueue',
  [...JOB_OPTION_NAMES, 'timeout'],
  JOB_HINTS,
);

/**
 * Refuses BullMQ's `add(name, data)`, which would store the name and drop the data.
 * @internal
 */
export function refuseJobName(data: unknown, options: unknown, more: unknown[]): void {
  if (typeof data !== 'string' || (!options && more[0] === undefined)) return;
  const isObject = tagOf(options) === 'Object';
  const names = isObject ? ENQUEUE_OPTIONS.unknown(options as object) : [];
  // Data often has a field such as `priority`, so known names prove nothing.
  const isData = names.length > (VALUE.test(data) ? 1 : 0) && JOB_NAME.test(data);
  if (isObject && !isData && more[0] === undefined) return;
  const what = names.length > 0 ? `has no option '${names.join("', '")}'` : `got ${show(options)}`;
  throw new TypeError(
    `enqueue ${what}: its arguments are (queue, data, options), and a job has no name; ` +
      'put the name into the data or the attributes',
  );
}

/**
 * A checked copy, without the attributes that are undefined.
 * @internal
 */
export function toAttributes(given: unknown, name = 'attributes'): Record<string, string> {
  if (!given) return {};
  const attributes: Record<string, string> = {};
  for (const [key, value] of Object.entries(toObject(given, name))) {
    if (key === '__proto__') throw new TypeError(`${name}: __proto__ cannot be a name`);
    if (value === undefined) continue;
    attributes[toText(key, name)] =
      typeof value === 'boolean' ? String(value) : toText(value, `${name}.${key}`);
  }
  return attributes;
}

/**
 * Shares nothing with its arguments, so the caller may change them before the job is sent.
 * @internal
 */
export function toJobSpec(data: unknown, options: EnqueueOptions, codec: Codec): JobSpec {
  const runAt = optional(toTimeMs, options.runAt, 'runAt');
  if (runAt !== undefined && options.delay !== undefined) {
    throw new TypeError('runAt: a job can have runAt or delay, but not both');
  }
  // Older servers know only the delay.
  const delay = runAt === undefined ? options.delay : Math.max(0, runAt - Date.now());
  return {
    body: toBody(data, codec),
    priority: optional(wholeNumber, options.priority, 'priority', 0, 2 ** 32 - 1),
    delay: optionalDuration(delay, 'delay'),
    runAt: runAt === undefined ? undefined : toTimestamp(runAt),
    maxDelay: optionalDuration(options.maxDelay, 'maxDelay'),
    keepFinished: optionalDuration(options.keepFinished, 'keepFinished'),
    lease: optionalDuration(options.lease, 'lease'),
    ttl: optionalDuration(options.ttl, 'ttl'),
    attributes: toAttributes(options.attributes),
    typedAttributes: toTypedMessages(options.typedAttributes),
    dedupKey: optional(toText, options.dedupKey, 'dedupKey'),
    dedupWindow: optionalDuration(options.dedupWindow, 'dedupWindow'),
    dedupScope: optional(oneOf<DedupScope>, options.dedupScope, 'dedupScope', SCOPES),
    onRepeat: optional(oneOf<OnRepeat>, options.onRepeat, 'onRepeat', ON_REPEAT),
    group: optional(toGroup, options.group, 'group'),
  };
}

/**
 * A little more than the job takes in a message.
 * @internal
 */
export function sizeOf(spec: JobSpec): number {
  let bytes = 64 + (spec.body?.length ?? 0) + (spec.dedupKey?.length ?? 0) * 3;
  bytes += (spec.group?.length ?? 0) * 3;
  for (const [name, value] of Object.entries(spec.attributes ?? {})) {
    bytes += 16 + (name.length + value.length) * 3;
  }
  for (const one of spec.typedAttributes ?? []) bytes += 24 + typedBytes(one);
  return bytes;
}
