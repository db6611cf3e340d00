// The lease that a program passes to a call: a Job, or its id and token.

import { toReport } from './failures';
import type { FailureReport } from '../generated/holdfast/v1/job';
import { defaultName } from '../model/identity';
import type { Job } from './job';
import { show, toUint64 } from '../model/values';

/** The right to work on a job: a Job is one. */
export interface Lease {
  id: number;
  token: bigint;
}

/** A token that was stored elsewhere may come back as a number or as its digits. */
function toToken(token: unknown): bigint {
  const exact =
    typeof token === 'bigint' || typeof token === 'string' || Number.isSafeInteger(token);
  const digits = exact ? String(token) : '';
  if (/^\d{1,20}$/.test(digits) && BigInt(digits) < 2n ** 64n) return BigInt(digits);
  throw new TypeError(`token: ${show(token)} is not the token of a lease`);
}

/** @internal */
export function leasesOf(lease: unknown): { leases: { jobId: bigint; token: bigint }[] } {
  if (typeof lease !== 'object' || lease === null) {
    throw new TypeError(`lease: ${show(lease)} is not a job, or an object with id and token`);
  }
  const { id, token } = lease as Partial<Lease>;
  return { leases: [{ jobId: toUint64(id, 'id'), token: toToken(token) }] };
}

/**
 * The server needs the worker's name only for a record.
 * @internal
 */
export function nameFor(lease: Lease, result: unknown): string | undefined {
  const isUnused = result === undefined && (lease as Partial<Job>).needsResult === false;
  return isUnused ? undefined : defaultName();
}

/**
 * With the log, if the lease is a Job.
 * @internal
 */
export function failureOf(lease: Lease, error: unknown): FailureReport | undefined {
  return error === undefined ? undefined : toReport(error, (lease as Partial<Job>).notes);
}
