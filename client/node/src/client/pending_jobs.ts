// Jobs that wait for the end of the producer's transaction.

import { PendingAction } from '../generated/holdfast/v1/enqueue';
import type { Leases } from '../job/renewal/leases';
import type { WireLease } from '../job/renewal/renewal_wire';
import { describeError } from '../model/error_text';
import { fromStatus } from '../model/errors';
import { clearTimeout, setTimeout } from '../model/real_time';
import type { Warn } from '../model/warning_log';
import type { Service } from '../transport/nodes';
import type { EnqueueResult } from './producer';
import type { Prepared } from './sender';

/**
 * A stored job that no worker gets yet. The client renews it, even while the event loop is blocked,
 * until you decide, the client closes, or this object is garbage collected. The job runs 60 seconds
 * after its last renewal. If you have not decided, the client logs `pending_undecided`.
 *
 * Only the first call of a method counts. In an outage, `release` and `cancel` still resolve, after
 * at most 3 seconds. The client then retries for 10 minutes. If you close it, it gives up
 * after its `timeout`. It logs each failure.
 */
export interface PendingJob {
  /** It works at once, for example in `waitForJob`. */
  readonly id: number;
  /**
   * Lets the job run. Call it after the commit. The job's `dedupKey` takes effect now. Undefined:
   * the job was no longer pending, or the cluster has not responded yet. It rejects after `cancel`,
   * because the committed change then has no job.
   */
  release(): Promise<EnqueueResult | undefined>;
  /** Removes the job. Call it after a rollback. Resolves with whether the cluster confirmed it. */
  cancel(): Promise<boolean>;
  /** Ends the renewals, so the job runs within 60 seconds. Call it if the commit is in doubt. */
  abandon(): void;
}

type Decision = PendingAction.RELEASE | PendingAction.CANCEL;

/**
 * The pending jobs of one client. The queues' limits bound their number.
 * @internal
 */
export class PendingJobs {
  /** A quarter of the server's timeout. */
  renewEveryMs = 15_000;
  /** How long an outage may hold up a request whose transaction has ended. */
  patienceMs = 3_000;
  private readonly inFlight = new Set<Promise<unknown>>();
  private readonly undecided = new Map<WireLease, { queue: string; log: Warn }>();
  private readonly dropped = new FinalizationRegistry<WireLease>((job) => {
    this.warnIfUndecided(job, 'was garbage collected');
    this.forget(job);
  });
  private closed = false;

  constructor(
    private readonly service: Service,
    private readonly leases: Leases,
  ) {}

  async add(queue: string, prepared: Prepared, log: Warn): Promise<PendingJob> {
    const job = await this.track(this.store(queue, prepared));
    this.leases.setPending({ ...job, action: 'renew', everyMs: this.renewEveryMs });
    this.undecided.set(job, { queue, log });
    // Each method holds this function, so the renewals also go on if a caller keeps only those.
    const isFirst = (): boolean => {
      this.undecided.delete(job);
      return this.dropped.unregister(isFirst);
    };
    this.dropped.register(isFirst, job, isFirst);
    let isCancelled = false;
    return {
      id: Number(job.jobId),
      release: async () => {
        if (!isCancelled) return isFirst() ? this.decide(job, PendingAction.RELEASE) : undefined;
        throw new Error(`cannot release job ${job.jobId} after cancel(); enqueue it again`);
      },
      cancel: async () => {
        if (!isFirst()) return false;
        isCancelled = true;
        return (await this.decide(job, PendingAction.CANCEL)) !== undefined;
      },
      abandon: () => {
        if (isFirst()) this.forget(job);
      },
    };
  }

  /** Waits for the calls in flight. */
  async close(): Promise<void> {
    this.closed = true;
    await Promise.allSettled(this.inFlight);
    for (const job of this.undecided.keys()) this.warnIfUndecided(job, 'has outlived its client');
  }

  private warnIfUndecided(job: WireLease, what: string): void {
    const entry = this.undecided.get(job);
    this.undecided.delete(job);
    entry?.log('pending_undecided', entry.queue, `Job ${job.jobId} ${what}.`);
  }

  private forget(job: WireLease): void {
    this.leases.setPending({ ...job, action: undefined });
  }

  private decide(job: WireLease, action: Decision): Promise<EnqueueResult | undefined> {
    return new Promise((resolve) => {
      const timer = setTimeout(() => resolve(undefined), this.patienceMs);
      void this.track(this.settle(job, action)).then((result) => {
        clearTimeout(timer);
        resolve(result);
      });
    });
  }

  private track<T>(call: Promise<T>): Promise<T> {
    this.inFlight.add(call);
    return call.finally(() => this.inFlight.delete(call));
  }

  private async store(queue: string, { spec, timeoutMs }: Prepared): Promise<WireLease> {
    await this.leases.start();
    const { results: [result] = [], token = 0n } = await this.service.call(
      'enqueuePending',
      { queue, jobs: [spec] },
      { timeoutMs },
    );
    if (!result?.jobId) throw fromStatus(result?.error ?? { message: 'the response has no job' });
    return { jobId: result.jobId, token };
  }

  private async settle(job: WireLease, action: Decision): Promise<EnqueueResult | undefined> {
    try {
      const response = await this.service.call('settlePending', { jobs: [job], action });
      const { jobId, deduplicated = false, error } = response.results?.[0] ?? {};
      if (error && fromStatus(error).reason !== 'JOB_NOT_FOUND') throw fromStatus(error);
      this.forget(job);
      if (error && action === PendingAction.CANCEL) {
        console.warn(`holdfast: job ${job.jobId} is no longer pending, so it was not cancelled`);
      }
      return error ? undefined : { id: Number(jobId), duplicate: deduplicated };
    } catch (error) {
      const verb = action === PendingAction.RELEASE ? 'release' : 'cancel';
      this.leases.setPending({ ...job, action: verb });
      const next = this.closed ? 'it runs within 60 s' : 'retrying in the background';
      const { message } = describeError(error);
      console.warn(`holdfast: could not ${verb} the pending job ${job.jobId}: ${message}; ${next}`);
      return undefined;
    }
  }
}
