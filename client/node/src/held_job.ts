// A job that a worker holds, from its arrival to the answer to its verdict.
//
//   waiting ──▶ running ──▶ settling ──▶ (gone)
//
// Its lease is renewed all the time: also while the worker closes, and until the cluster has the
// verdict.

import type { Job as JobMessage, Lease } from './generated/holdfast/v1/job';
import { Cancellation, Job } from './job';
import type { HeldLease } from './lease_table';
import type { Leases } from './leases';

/** Why the signal of a job was given. */
export type CancelledBy = 'lease' | 'timeout' | 'close';

export class HeldJob {
  readonly job: Job;
  readonly lease: Lease;
  cancelledBy: CancelledBy | undefined;
  /** The lease seems to be over. */
  isLost = false;
  /** The program was told so. */
  lossReported = false;
  /** A node said so: there is nothing to settle. */
  leaseEnded = false;
  startedAt = 0;
  /** Its verdict was decided before the handler returned. */
  givenUp = false;
  private readonly cancellation = new Cancellation();
  private readonly renewed: HeldLease;

  constructor(
    message: JobMessage,
    remainingMs: number,
    private readonly leases: Leases,
    private readonly onLost: (held: HeldJob, why: string) => void,
  ) {
    this.lease = message.lease ?? {};
    this.job = new Job(message, this.cancellation);
    this.renewed = leases.add(this.lease, remainingMs, this.job.leaseMs, (certain) => {
      this.lost(certain ? 'its lease has ended' : 'no node renewed its lease in time', certain);
    });
  }

  cancel(by: CancelledBy, reason: Error): void {
    this.cancelledBy ??= by;
    this.cancellation.cancel(reason);
  }

  /** Lets the lease go: the cluster has the verdict, or nobody will give one. */
  letGo(): void {
    this.leases.remove(this.renewed);
  }

  /** The lease is over. `certain`: a node said so. */
  lost(why: string, certain: boolean): void {
    this.leaseEnded ||= certain;
    if (this.isLost) return;
    this.isLost = true;
    this.onLost(this, why);
  }
}
