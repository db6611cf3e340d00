// The server's rules for a new job, as in docs/errors-and-limits.md. The library applies them where
// the server would see the job too late: to follow-ups and to the rows of an outbox.

import { fromDuration } from './duration';
import { InvalidField, type Range, between, name, printable } from './field_checks';
import { DedupScope, type JobSpec, OnRepeat } from '../generated/holdfast/v1/job';
import { JOB_OPTION_NAMES, checkRanges } from './job_fields';
import * as limits from './limits';
import { typedBytes } from './typed_attributes';

export const DAY_MS = 86_400_000;
export const LEASE: Range = [1, limits.LEASE_MS_MAX];
export const DELAY: Range = [0, limits.DELAY_MS_MAX];

/** What counts towards the body's limit. */
export function bodyBytes({ body, typedAttributes = [] }: JobSpec): number {
  return typedAttributes.reduce((sum, one) => sum + typedBytes(one), body?.length ?? 0);
}

function checkTypedAttributes(field: string, job: JobSpec, bodyBytesMax: number): void {
  const { attributes = {}, typedAttributes = [] } = job;
  const count = Object.keys(attributes).length + typedAttributes.length;
  between(field, count, 0, limits.ATTRIBUTES_MAX, ' attributes');
  for (const [i, { name = '', type = '' }] of typedAttributes.entries()) {
    between(
      `${field}[${i}].name`,
      Buffer.byteLength(name),
      1,
      limits.TYPED_NAME_BYTES_MAX,
      ' bytes',
    );
    between(
      `${field}[${i}].type`,
      Buffer.byteLength(type),
      1,
      limits.ATTRIBUTE_TYPE_BYTES_MAX,
      ' bytes',
    );
    if (Object.hasOwn(attributes, name))
      throw new InvalidField(`${field}[${i}].name`, 'is used twice');
  }
  between(field, bodyBytes(job), 0, bodyBytesMax, ' bytes with the body');
}

export function attributes(field: string, job: JobSpec, pairsMax: number, bytesMax: number): void {
  const pairs = Object.entries(job.attributes ?? {});
  between(field, pairs.length, 0, pairsMax, ' pairs');
  for (const [key] of pairs)
    between(field, Buffer.byteLength(key), 1, limits.ATTRIBUTE_KEY_BYTES_MAX, ' bytes in a key');
  between(field, Buffer.byteLength(pairs.flat().join('')), 0, bytesMax, ' bytes');
}

export function jobSpec(at: string, job: JobSpec, bodyBytesMax: number): void {
  between(`${at}.body`, job.body?.length ?? 0, 0, bodyBytesMax, ' bytes');
  attributes(`${at}.attributes`, job, limits.ATTRIBUTES_MAX, limits.ATTRIBUTE_BYTES_MAX);
  checkTypedAttributes(`${at}.typed_attributes`, job, bodyBytesMax);
  checkRanges(at, job);
  printable(`${at}.group`, job.group);
  if (fromDuration(job.maxDelay) > 0 && job.onRepeat !== OnRepeat.REPLACE) {
    throw new InvalidField(`${at}.max_delay`, "requires onRepeat: 'replace'");
  }
  const scoped = job.dedupScope === DedupScope.WAITING || job.dedupScope === DedupScope.DONE;
  if (!job.dedupKey && (scoped || job.onRepeat === OnRepeat.REPLACE)) {
    throw new InvalidField(`${at}.${scoped ? 'dedup_scope' : 'on_repeat'}`, 'requires a dedupKey');
  }
  if (scoped && fromDuration(job.dedupWindow) > 0) {
    throw new InvalidField(`${at}.dedup_window`, 'applies only to the scope window');
  }
}

/** The first option that the job sets, apart from the `known` ones. */
export function otherOptionIn(job: JobSpec, known: readonly string[]): string | undefined {
  return JOB_OPTION_NAMES.find((option) => {
    const value: unknown = job[option];
    return !known.includes(option) && (Array.isArray(value) ? value.length > 0 : Boolean(value));
  });
}

/** Throws a TypeError for a job that no server accepts, or a RangeError if it is too large. */
export function checkNewJob(queue: string, job: JobSpec): void {
  if (bodyBytes(job) > limits.BODY_BYTES_MAX) {
    const limit = `no server accepts more than ${limits.BODY_BYTES_MAX >> 20} MiB`;
    throw new RangeError(
      `the job is too large: its body has ${bodyBytes(job)} bytes, and ${limit}`,
    );
  }
  try {
    name('queue', queue);
    jobSpec('job', job, limits.BODY_BYTES_MAX);
  } catch (error) {
    if (!(error instanceof InvalidField)) throw error;
    const field = error.field === 'job.delay' && job.runAt ? 'run_at' : error.field;
    const option = field.replace(/^job\./, '').replace(/_./g, (two) => two.slice(1).toUpperCase());
    throw new TypeError(`${option}: ${error.why}`);
  }
}
