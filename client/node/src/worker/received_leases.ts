// The leases that have arrived on one Work stream, and are not known to have ended. A report that
// leaves one out gives its job to another worker, so a lease stays here when in doubt.

import type { Job, Lease } from '../generated/holdfast/v1/job';

/** The most that a report may name. */
const LEASES_MAX = 50_000;
/** Leases in doubt stay for the stream's life. Beyond this, the stream cannot be reported. */
const KEPT_MAX = 4 * LEASES_MAX;

export class ReceivedLeases {
  /** By job, which has only one valid lease. Undefined: there were too many. */
  private tokens: Map<bigint, bigint> | undefined = new Map();

  add(jobs: readonly Job[]): void {
    const { tokens } = this;
    if (tokens === undefined) return;
    for (const { lease: { jobId = 0n, token = 0n } = {} } of jobs) {
      if (token >= (tokens.get(jobId) ?? 0n)) tokens.set(jobId, token);
    }
    if (tokens.size > KEPT_MAX) this.tokens = undefined;
  }

  /** REQUIRES: a node has said that the lease has ended. */
  forget({ jobId = 0n, token }: Lease): void {
    if (this.tokens?.get(jobId) === token) this.tokens?.delete(jobId);
  }

  /** Undefined: they do not fit into a report. */
  list(): Lease[] | undefined {
    if (this.tokens === undefined || this.tokens.size > LEASES_MAX) return undefined;
    return Array.from(this.tokens, ([jobId, token]) => ({ jobId, token }));
  }
}
