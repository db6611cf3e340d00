// The server's rules for a new job, as in docs/errors-and-limits.md. The library applies them where
// the server would see the job too late: to follow-ups and to the rows of an outbox.

import { fromDuration } from './duration';
import {
  InvalidField,
  type Range,
  between,
  groupLength,
  name,
  printable,
  span,
} from './field_checks';
import { DedupScope, type JobSpec, OnRepeat } from './generated/holdfast/v1/job';
import { typedBytes } from './typed_attributes';

export const DAY_MS = 86_400_000;
export const LEASE: Range = [1, 30 * DAY_MS];
export const DELAY: Range = [0, 3650 * DAY_MS];
const TTL: Range = [1, 3650 * DAY_MS];
const DEDUP_WINDOW: Range = [0, 30 * DAY_MS];
/** The most that `--max-body-bytes` allows. */
const BODY_BYTES_MAX = 64 << 20;

/** What counts towards the body's limit. */
export function bodyBytes({ body, typedAttributes = [] }: JobSpec): number {
  return typedAttributes.reduce((sum, one) => sum + typedBytes(one), body?.length ?? 0);
}

function checkTypedAttributes(field: string, job: JobSpec, bodyBytesMax: number): void {
  const { attributes = {}, typedAttributes = [] } = job;
  between(field, Object.keys(attributes).length + typedAttributes.length, 0, 32, ' attributes');
  for (const [i, { name = '', type = '' }] of typedAttributes.entries()) {
    between(`${field}[${i}].name`, Buffer.byteLength(name), 1, 256, ' bytes');
    between(`${field}[${i}].type`, Buffer.byteLength(type), 1, 256, ' bytes');
    if (Object.hasOwn(attributes, name))
      throw new InvalidField(`${field}[${i}].name`, 'is used twice');
  }
  between(field, bodyBytes(job), 0, bodyBytesMax, ' bytes with the body');
}

export function attributes(field: string, job: JobSpec, pairsMax: number, bytesMax: number): void {
  const pairs = Object.entries(job.attributes ?? {});
  between(field, pairs.length, 0, pairsMax, ' pairs');
  for (const [key] of pairs) between(field, Buffer.byteLength(key), 1, 255, ' bytes in a key');
  between(field, Buffer.byteLength(pairs.flat().join('')), 0, bytesMax, ' bytes');
}

export function jobSpec(at: string, job: JobSpec, bodyBytesMax: number): void {
  between(`${at}.body`, job.body?.length ?? 0, 0, bodyBytesMax, ' bytes');
  attributes(`${at}.attributes`, job, 32, 16 << 10);
  checkTypedAttributes(`${at}.typed_attributes`, job, bodyBytesMax);
  between(`${at}.dedup_key`, Buffer.byteLength(job.dedupKey ?? ''), 0, 255, ' bytes');
  groupLength(`${at}.group`, job.group);
  printable(`${at}.group`, job.group);
  span(`${at}.delay`, job.delay, DELAY);
  span(`${at}.lease`, job.lease, LEASE);
  span(`${at}.ttl`, job.ttl, TTL);
  span(`${at}.dedup_window`, job.dedupWindow, DEDUP_WINDOW);
  span(`${at}.keep_finished`, job.keepFinished, [0, 90 * DAY_MS]);
  span(`${at}.max_delay`, job.maxDelay, DELAY);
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

/** Throws a TypeError for a job that no server accepts, or a RangeError if it is too large. */
export function checkNewJob(queue: string, job: JobSpec): void {
  if (bodyBytes(job) > BODY_BYTES_MAX) {
    const limit = `no server accepts more than ${BODY_BYTES_MAX >> 20} MiB`;
    throw new RangeError(
      `the job is too large: its body has ${bodyBytes(job)} bytes, and ${limit}`,
    );
  }
  try {
    name('queue', queue);
    jobSpec('job', job, BODY_BYTES_MAX);
  } catch (error) {
    if (!(error instanceof InvalidField)) throw error;
    const field = error.field === 'job.delay' && job.runAt ? 'run_at' : error.field;
    const option = field.replace(/^job\./, '').replace(/_./g, (two) => two.slice(1).toUpperCase());
    throw new TypeError(`${option}: ${error.why}`);
  }
}
