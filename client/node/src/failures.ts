// Why jobs failed: errors as reports for the server, and its records for programs.

import { hostname } from 'node:os';
import { inspect, types } from 'node:util';
import { fromTimestamp } from './duration';
import {
  FailureCause,
  type FailureRecord as RecordMessage,
  type FailureReport,
} from './generated/holdfast/v1/job';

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
  /** HOST:PID. */
  worker: string;
}

const CAUSES: Readonly<Partial<Record<FailureCause, FailureRecord['cause']>>> = {
  [FailureCause.FAILED]: 'failed',
  [FailureCause.BURIED]: 'buried',
  [FailureCause.LEASE_EXPIRED]: 'lease_expired',
  [FailureCause.WORKER_LOST]: 'worker_lost',
};
const CHAINED_ERRORS_MAX = 5;

/** @internal */
export function toFailureRecord(record: RecordMessage): FailureRecord {
  const { number = 0, attempt = 0, type = '', message = '', stack = '', worker = '' } = record;
  const cause = CAUSES[record.cause ?? FailureCause.UNSPECIFIED] ?? 'unknown';
  return { number, cause, time: fromTimestamp(record.time), attempt, type, message, stack, worker };
}

/** The whole characters that fit into so many bytes of UTF-8. */
function cut(text: unknown, bytesMax: number): string {
  const bytes = Buffer.allocUnsafe(bytesMax);
  return bytes.toString('utf8', 0, bytes.write(String(text)));
}

function isError(value: unknown): value is Error {
  return value instanceof Error || types.isNativeError(value);
}

/** Leaves out an error's other properties, which often hold requests with their credentials. */
function stackOf(error: Error): string {
  const stacks: string[] = [];
  for (let at: unknown = error; isError(at) && stacks.length < CHAINED_ERRORS_MAX; at = at.cause) {
    stacks.push(at.stack ?? at.message);
  }
  return stacks.join('\nCaused by: ');
}

/**
 * Describes anything that can be thrown, within the server's limits. Never throws.
 * @internal
 */
export function toReport(error: unknown): FailureReport {
  const worker = cut(`${hostname()}:${process.pid}`, 255);
  try {
    if (!isError(error)) {
      const text = typeof error === 'string' ? error : inspect(error, { depth: 0 });
      return { message: cut(text, 1024), worker };
    }
    return {
      type: cut(error.name === 'Error' ? error.constructor.name : error.name, 255),
      message: cut(error.message, 1024),
      stack: cut(stackOf(error), 8192),
      worker,
    };
  } catch {
    return { message: 'the error could not be printed', worker };
  }
}
