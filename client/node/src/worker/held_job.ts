// A job that a worker holds, from its arrival to the answer to its verdict.
//
//   waiting ──▶ running ──▶ settling ──▶ (gone)
//
// Its lease is renewed all the time: also while the worker closes, and until the cluster has the
// verdict.

import { Cancellation, type CancelledBy } from '../job/cancellation';
import type { RetryRules } from './backoff';
import type { Change } from '../job/workflow/keeper';
import { fromDuration } from '../model/duration';
import type { Job as JobMessage, Lease } from '../generated/holdfast/v1/job';
import { CancelReason, type CancelledLease } from '../generated/holdfast/v1/work';
import { Job, type JobHost } from '../job/job';
import type { HeldLease } from '../job/renewal/lease_table';
import type { Leases } from '../job/renewal/leases';
import type { Service } from '../transport/nodes';
import { Relay } from '../job/progress';
import { JobRows } from './job_rows';
import type { RowCache } from './row_cache';
import type { Verdict } from '../model/verdicts';
import { performance } from '../model/real_time';

const CANCEL_REASONS: Readonly<Record<CancelReason, string>> = {
  [CancelReason.UNSPECIFIED]: 'its lease has ended',
  [CancelReason.EXPIRED]: 'its lease has expired',
  [CancelReason.DELETED]: 'it was deleted',
  [CancelReason.PURGED]: 'its queue was purged',
  [CancelReason.HOLDER_CLOSED]: 'the node considered this worker disconnected',
};

/** What all jobs of one worker share. */
export interface Holder {
  readonly leases: Leases;
  readonly owner: number;
  readonly host: JobHost;
  readonly onLost: (held: HeldJob, why: string) => void;
  readonly onCancel: (held: HeldJob) => void;
  readonly service: Service;
  readonly rules: RetryRules;
  readonly rowCache: RowCache;
  /** Resolves with AddStepsResponse.stepCount. */
  readonly addSteps: (held: HeldJob, change: Change) => Promise<number>;
}

export class HeldJob {
  job: Job;
  readonly lease: Lease;
  /** The lease seems to be over. */
  isLost = false;
  /** It seemed so before the job had its verdict. */
  wasLostInRun = false;
  /** Why a node has ended the lease, if it has said so. */
  cancelReason = CancelReason.UNSPECIFIED;
  /** The program was told so. */
  lossReported = false;
  /** When a node said so; Infinity: none has. */
  leaseEndedAt = Infinity;
  /** When a node said that it is cancelled, but that its lease continues. Infinity: none has. */
  cancelledAt = Infinity;
  /** Infinity until its handler starts. */
  startedAt = Infinity;
  /** It has its verdict, though its handler may still run. */
  decided = false;
  /** Set only for a handler of many jobs. */
  arrivedAt = 0;
  /** It may have crashed a worker or failed a call, so a handler of many jobs gets it alone. */
  runsAlone: boolean;
  /** The server has buried it, because it has broken a limit of workflows. */
  burial: Verdict | undefined;
  readonly rows: JobRows;
  private readonly renewed: HeldLease;

  constructor(
    private readonly message: JobMessage,
    remainingMs: number,
    private readonly holder: Holder,
  ) {
    const { leases, owner, host } = holder;
    this.lease = message.lease ?? {};
    this.rows = new JobRows(this, message, holder);
    this.job = new Job(message, new Cancellation(), host);
    this.runsAlone = Boolean(message.losses);
    this.renewed = leases.add(this.lease, remainingMs, this.job.leaseMs, owner, (news) => {
      if (news === 'cancelled') this.requestCancel();
      else if (news === 'ended') this.lost('its lease has ended', true);
      else this.lost('no node renewed its lease in time', false);
    });
    this.job.reporter = new Relay((relayed) => leases.relay(this.renewed, relayed));
  }

  /** There is nothing to settle. */
  get leaseEnded(): boolean {
    return this.leaseEndedAt < Infinity;
  }

  /** Any verdict ends it as cancelled. */
  get cancelRequested(): boolean {
    return this.cancelledAt < Infinity;
  }

  /** It was deleted or purged, so it will not run again. */
  get wasCancelled(): boolean {
    const { cancelReason: reason } = this;
    return (
      this.cancelRequested || reason === CancelReason.DELETED || reason === CancelReason.PURGED
    );
  }

  /** When a node said that its handler should stop. Infinity: none has, or it must still wait. */
  get endedAt(): number {
    // Abandoning the handler would start the cleanup beside its step. The timeout still applies.
    if (this.job.durable?.control.steps.holdsCleanup) return this.leaseEndedAt;
    return Math.min(this.leaseEndedAt, this.cancelledAt);
  }

  /** When it was handed out, by the node's clock. */
  get grantedAt(): number {
    return fromDuration(this.message.leaseExpireTime) - fromDuration(this.message.leaseRemaining);
  }

  /** Infinity: it has no ttl. REQUIRES: `arrivedAt` is set. */
  get ttlLeftMs(): number {
    const { expireTime } = this.message;
    if (expireTime === undefined) return Infinity;
    return fromDuration(expireTime) - this.grantedAt - (performance.now() - this.arrivedAt);
  }

  /** The renewal thread has failed or returned the job while the event loop was blocked. */
  get wasTaken(): boolean {
    return this.holder.leases.table.wasTaken(this.renewed);
  }

  get hasRows(): boolean {
    return Boolean(this.message.stepCount);
  }

  start(): void {
    this.startedAt = performance.now();
    this.holder.leases.table.setRunning(this.renewed, true);
  }

  decide(): void {
    this.decided = true;
    this.job.ended = true;
    this.holder.leases.table.setRunning(this.renewed, false);
  }

  /** Forgets all but the log of a shared call, whose handler may still be using the old Job. */
  restartAlone(): void {
    const { reporter, notes } = this.job;
    const job = new Job(this.message, new Cancellation(), this.holder.host);
    this.job = Object.assign(job, { reporter, notes });
    this.wasLostInRun = this.isLost;
    [this.runsAlone, this.decided, this.startedAt] = [true, false, Infinity];
  }

  cancel(by: CancelledBy, reason: Error): void {
    this.job.cancellation.cancel(reason, by);
  }

  describe(): string {
    return this.job.describe();
  }

  /** Lets the lease go: the cluster has the verdict, or nobody will give one. */
  letGo(): void {
    this.holder.leases.remove(this.renewed);
  }

  cancelledByNode(reason = CancelReason.UNSPECIFIED): void {
    this.cancelReason = reason;
    this.lost(CANCEL_REASONS[reason], true);
  }

  requestCancel(): void {
    if (this.cancelRequested) return;
    this.cancelledAt = performance.now();
    this.holder.onCancel(this);
  }

  /** The lease is over. `certain`: a node said so. */
  lost(why: string, certain: boolean): void {
    if (certain) this.leaseEndedAt = Math.min(this.leaseEndedAt, performance.now());
    if (this.isLost) return;
    this.isLost = true;
    this.wasLostInRun = !this.decided;
    this.holder.onLost(this, why);
  }
}

/** Passes a node's notice to the job that it names, if that is one of these. */
export function notify(jobs: HeldJob[], { lease, reason, leaseContinues }: CancelledLease): void {
  const held = jobs.find(
    (one) => one.lease.jobId === lease?.jobId && one.lease.token === lease?.token,
  );
  if (leaseContinues) held?.requestCancel();
  else held?.cancelledByNode(reason);
}
