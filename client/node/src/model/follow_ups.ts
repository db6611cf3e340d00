// Jobs that are added when another job, or a batch, ends.

import { JOB_HINTS } from './foreign_options';
import type { FollowUp as FollowUpMessage, WorkResult } from '../generated/holdfast/v1/job';
import { type Encoder, encodeItem } from './item';
import { JOB_OPTION_NAMES } from './job_fields';
import { type EnqueueOptions, refuseJobName, sizeOf } from './job_spec';
import { FOLLOW_UPS_MAX } from './limits';
import { OptionNames } from './options';
import { NO_RESULT, lostResult } from './results';
import { optional, toFlag, toObject, toText } from './values';

export interface FollowUpOptions extends Omit<EnqueueOptions, 'timeout'> {
  /** The new job joins the batch of the job that ends, if it has one. It needs the same queue. */
  joinBatch?: boolean;
}

/** A job for a batch's `onSuccess` or `onEnd`, or for `complete`. */
export interface FollowUp extends FollowUpOptions {
  queue: string;
  data?: unknown;
}
/** Every server takes a message of 16 MiB. */
const BYTES_MAX = 15 << 20;
/** Beside the largest job, a message has room for twice this. */
const SPARE_BYTES = 32 << 10;
/** The bytes of a follow-up and of those before it, so a list can be cut or copied. */
const totals = new WeakMap<FollowUpMessage, number>();
const OPTIONS = new OptionNames<FollowUpOptions>(
  'followUp',
  [...JOB_OPTION_NAMES, 'joinBatch'],
  JOB_HINTS,
);

/** @internal */
export function encodeFollowUp(
  queue: string,
  data: unknown,
  options: FollowUpOptions | undefined,
  encoder: Encoder,
): FollowUpMessage {
  const { joinBatch, ...shared } = OPTIONS.read(options);
  refuseJobName(data, { ...options, joinBatch: undefined }, []);
  const name = toText(queue, 'queue');
  return {
    queue: name,
    job: encodeItem(name, data, shared, encoder).spec,
    joinBatch: optional(toFlag, joinBatch, 'joinBatch'),
  };
}

/** @internal */
export function toFollowUp(given: FollowUp, name: string, encoder: Encoder): FollowUpMessage {
  const { queue, data, ...options } = toObject(given, name);
  return encodeFollowUp(toText(queue, `${name}.queue`), data, options, encoder);
}

/**
 * Throws a RangeError if one Complete could not carry them all.
 * @internal
 */
export function append(followUps: FollowUpMessage[], next: FollowUpMessage): void {
  if (followUps.length >= FOLLOW_UPS_MAX) {
    throw new RangeError(`a job can have at most ${FOLLOW_UPS_MAX} follow-ups; use a batch`);
  }
  const before = totals.get(followUps.at(-1) ?? next) ?? 0;
  const bytes = before + sizeOf(next.job ?? {}) + (next.queue?.length ?? 0);
  // A single job may be as large as the server allows.
  if (followUps.length > 0 && bytes > BYTES_MAX) {
    throw new RangeError(`the follow-ups of a job can have at most ${BYTES_MAX >> 20} MiB in all`);
  }
  totals.set(next, bytes);
  followUps.push(next);
}

/**
 * The result as one Complete can carry it with these follow-ups.
 * @internal
 */
export function resultBeside(
  followUps: FollowUpMessage[],
  result: WorkResult,
): WorkResult | undefined {
  if (result.format === NO_RESULT.format) return undefined;
  const isFull = sizeOf(followUps[0]?.job ?? {}) > BYTES_MAX;
  if (!isFull || (result.value?.length ?? 0) <= SPARE_BYTES) return result;
  return lostResult("the result does not fit into one message with the job's follow-up");
}
