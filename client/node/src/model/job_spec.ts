// What producers say about a job, and how it is sent.

import { type Codec, toBody } from './codec';
import { optionalDuration, toTimeMs, toTimestamp } from './duration';
import { JOB_HINTS } from './foreign_options';
import type { JobSpec } from '../generated/holdfast/v1/job';
import { type EnqueueOptions, JOB_OPTION_NAMES, textLength, toSimpleFields } from './job_fields';
import { OptionNames } from './options';
import { toTypedMessages, typedBytes } from './typed_attributes';
import { optional, show, tagOf, toObject, toText } from './values';

export type { EnqueueOptions };

const JOB_NAME = /^[\p{L}\p{N}_.:/ -]{1,100}$/u;
/** More likely data than a name: a number, a path, a URL, an id or a sentence. */
const VALUE = /^\P{L}|:\/\/|[\da-f]{8}| .* .* /u;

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
  const body = toBody(data, codec);
  const spec = toSimpleFields(options);
  spec.body = body;
  spec.attributes = toAttributes(options.attributes);
  spec.typedAttributes = toTypedMessages(options.typedAttributes);
  if (runAt !== undefined) {
    spec.runAt = toTimestamp(runAt);
    // The server prefers runAt. The delay lets the client reject a time that is too far ahead.
    spec.delay = optionalDuration(Math.max(0, runAt - Date.now()), 'delay');
  }
  return spec;
}

/**
 * A little more than the job takes in a message.
 * @internal
 */
export function sizeOf(spec: JobSpec): number {
  let bytes = 64 + (spec.body?.length ?? 0) + textLength(spec) * 3;
  for (const [name, value] of Object.entries(spec.attributes ?? {})) {
    bytes += 16 + (name.length + value.length) * 3;
  }
  for (const one of spec.typedAttributes ?? []) bytes += 24 + typedBytes(one);
  return bytes;
}
