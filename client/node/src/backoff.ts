// When a failed job is tried again, where its queue has no retry policy: the server would try it
// again at once, without end.

import { type Span, describe, fromDuration, toMs, toWaitMs } from './duration';
import type { HoldfastError } from './errors';
import type { RetryPolicy } from './generated/holdfast/v1/queue';
import type { Job } from './job';
import type { Service } from './nodes';
import type { Verdict } from './verdicts';

/** The wait after the first failure, or a function of how often the job has failed. */
export type Backoff = Span | ((failures: number) => Span);

/**
 * Only what the program has set.
 * @internal
 */
export interface BackoffOptions {
  maxAttempts: number | undefined;
  backoff: Backoff | undefined;
}

interface Policy {
  serverDecides: boolean;
  deadLetterQueue?: string | undefined;
}

const DEFAULT_BACKOFF = '2s';
const DEFAULT_MAX_ATTEMPTS = 25;
const WAIT_MS_MAX = 86_400_000;
const JITTER = 0.25;
const POLICY_KNOWN_MS = 60_000;

/**
 * 2 s, 4 s, 8 s and so on up to a day, each up to a quarter more or less.
 * @internal
 */
export function waitMs(backoff: Backoff, failures: number, random: () => number): number {
  if (typeof backoff === 'function') return toWaitMs(backoff(failures), 'backoff');
  const exact = Math.min(WAIT_MS_MAX, toMs(backoff, 'backoff') * 2 ** Math.min(failures - 1, 60));
  return exact * (1 - JITTER + 2 * JITTER * random());
}

/** @internal */
export class RetryRules {
  /** By queue, whether the server decides, and since when that is known. */
  private readonly policies = new Map<string, { known: number; policy: Promise<Policy> }>();

  constructor(
    private readonly service: Service,
    private readonly options: BackoffOptions,
    private readonly random: () => number = Math.random,
  ) {}

  /** For a subscription: the limit that the program has set, by queue. */
  limitsOf(queues: readonly string[]): Record<string, number> {
    const { maxAttempts } = this.options;
    return maxAttempts ? Object.fromEntries(queues.map((queue) => [queue, maxAttempts])) : {};
  }

  /** Completes a failure: with the wait, or as a burial after the last attempt. */
  async apply(job: Job, verdict: Verdict): Promise<Verdict> {
    if (verdict.kind !== 'fail') return verdict;
    const { serverDecides, deadLetterQueue } = await this.policyOf(job);
    if (serverDecides) return verdict;
    const failures = job.failures + 1;
    const { maxAttempts = DEFAULT_MAX_ATTEMPTS, backoff = DEFAULT_BACKOFF } = this.options;
    if (maxAttempts > 0 && failures >= maxAttempts) {
      const detail = `The worker's maxAttempts is ${maxAttempts}.`;
      if (deadLetterQueue) job.logWarning('worker_skips_dead_letters', detail);
      return { kind: 'bury', error: verdict.error };
    }
    if (verdict.delayMs !== undefined) return verdict;
    try {
      return { ...verdict, delayMs: waitMs(backoff, failures, this.random) };
    } catch (error) {
      // A function of the program's own threw, or returned no length of time.
      return { ...verdict, error, delayMs: waitMs(DEFAULT_BACKOFF, failures, this.random) };
    }
  }

  /**
   * Whether the failure may bury the job, or let a ttl end before the retry. Reads the queue's
   * policy as it is now. True also if that fails.
   */
  async firstFailureMayEnd(job: Job, failure: Verdict, ttlLeftMs: number): Promise<boolean> {
    const decided = await this.apply(job, failure);
    if (decided.kind !== 'fail') return true;
    return this.service.call('getQueue', { name: job.queue }).then(
      ({ retryPolicy }) => {
        const delayMs = decided.delayMs ?? fromDuration(retryPolicy?.backoffMin);
        // The margin covers the jitter, the release and the next hand-out.
        return retryPolicy?.maxAttempts === 1 || ttlLeftMs < 2 * delayMs + 1_000;
      },
      () => true,
    );
  }

  private policyOf(job: Job): Promise<Policy> {
    const { queue: name } = job;
    const now = performance.now();
    const known = this.policies.get(name);
    if (known !== undefined && now - known.known < POLICY_KNOWN_MS) return known.policy;
    // The worker's defaults give way to the cluster's default policy.
    const chosen = this.options.maxAttempts !== undefined || this.options.backoff !== undefined;
    const policy = this.service.call('getQueue', { name }).then(
      ({ retryPolicy = {}, retryPolicyIsDefault, deadLetterQueue }): Policy => {
        // A policy of defaults is none: retry at once, without end.
        const waits = fromDuration(retryPolicy.backoffMin) + fromDuration(retryPolicy.backoffMax);
        const isEmpty = !retryPolicy.maxAttempts && waits === 0;
        const serverDecides = !isEmpty && (!retryPolicyIsDefault || !chosen);
        if (serverDecides) this.warnIfIgnored(job, retryPolicy);
        return { serverDecides, deadLetterQueue };
      },
      (error: unknown): Policy => {
        // A token without `inspect` cannot see the policy. Our defaults must not override it.
        if ((error as HoldfastError).reason === 'NOT_PERMITTED') return { serverDecides: !chosen };
        // Unknown. With a wait, the policy of the queue still limits the attempts.
        this.policies.delete(name);
        return { serverDecides: false };
      },
    );
    this.policies.set(name, { known: now, policy });
    return policy;
  }

  private warnIfIgnored(job: Job, { maxAttempts: limit = 0, backoffMin }: RetryPolicy): void {
    const firstMs = fromDuration(backoffMin);
    const { maxAttempts = limit, backoff = firstMs } = this.options;
    if (maxAttempts !== limit) {
      const detail = `The queue's maxAttempts is ${limit || 'unlimited'}`;
      job.logWarning('worker_retries_ignored', `${detail}, not ${maxAttempts || 'unlimited'}.`);
    } else if (typeof backoff === 'function' || toMs(backoff, 'backoff') !== firstMs) {
      job.logWarning('worker_retries_ignored', `The queue's backoffMin is ${describe(firstMs)}.`);
    }
  }
}
