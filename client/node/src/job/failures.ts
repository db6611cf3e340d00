// Why jobs failed: errors as reports for the server, and its records for programs.

import { type AttemptNotes, cut } from './attempt_notes';
import { fromTimestamp } from '../model/duration';
import { describeError } from '../model/error_text';
import {
  FailureCause,
  type FailureRecord as RecordMessage,
  type FailureReport,
} from '../generated/holdfast/v1/job';
import { defaultName } from '../model/identity';
import {
  FAILURE_MESSAGE_BYTES_MAX,
  FAILURE_NAME_BYTES_MAX,
  FAILURE_STACK_BYTES_MAX,
} from '../model/limits';

/** One failed attempt. Text that nobody gave is empty. */
export interface FailureRecord {
  /** Its place among all records that the job ever had, from 1. */
  number: number;
  cause: 'failed' | 'buried' | 'lease_expired' | 'worker_lost' | 'unknown';
  time: Date | undefined;
  attempt: number;
  type: string;
  message: string;
  stack: string;
  /** The worker's `name`, by default HOST:PID. */
  worker: string;
}

const CAUSES: Readonly<Partial<Record<FailureCause, FailureRecord['cause']>>> = {
  [FailureCause.FAILED]: 'failed',
  [FailureCause.BURIED]: 'buried',
  [FailureCause.LEASE_EXPIRED]: 'lease_expired',
  [FailureCause.WORKER_LOST]: 'worker_lost',
};

/** @internal */
export function toFailureRecord(record: RecordMessage): FailureRecord {
  const { number = 0, attempt = 0, type = '', message = '', stack = '', worker = '' } = record;
  const cause = CAUSES[record.cause ?? FailureCause.UNSPECIFIED] ?? 'unknown';
  return { number, cause, time: fromTimestamp(record.time), attempt, type, message, stack, worker };
}

/**
 * Describes anything that can be thrown, within the server's limits. Never throws.
 * @internal
 */
export function toReport(
  error: unknown,
  notes: AttemptNotes | undefined,
  worker = defaultName(),
): FailureReport {
  const { type, message, stack } = describeError(error);
  return {
    type: cut(type, FAILURE_NAME_BYTES_MAX),
    message: cut(message, FAILURE_MESSAGE_BYTES_MAX),
    stack: cut(notes?.appendTo(stack) ?? stack, FAILURE_STACK_BYTES_MAX),
    worker: cut(worker, FAILURE_NAME_BYTES_MAX),
  };
}
