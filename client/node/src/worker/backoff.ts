// When a failed job is tried again. Of the worker's settings and the queue's policy, the lower limit
// and the longer wait apply.

import * as rules from '../model/rules';
import { type Span, fromDuration, toMs, toWaitMs } from '../model/duration';
import type { HoldfastError } from '../model/errors';
import { GroupFailure, type Queue, type RetryPolicy } from '../generated/holdfast/v1/queue';
import type { Job } from '../job/job';
import type { Service } from '../transport/nodes';
import type { Verdict } from '../model/verdicts';
import { pause, performance } from '../model/real_time';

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

/** @internal */
export interface Policy {
  /** It replaces those settings that the program has not chosen. Otherwise only its limit counts. */
  serverDecides: boolean;
  /** The lowest limit in force that the worker knows of. Infinity: none. */
  attemptsMax: number;
  /** The worker may not read the queue's options. */
  isHidden: boolean;
  retryPolicy: RetryPolicy;
  /** The queue has runs, and a group does not wait for the retry of a failed job. */
  runsGoOn: boolean;
  readAt: number;
}

interface Wait {
  delayMs: number;
  /** From the program's function. */
  error?: unknown;
}

const JITTER = 0.25;
/** @internal */
export const POLICY_KNOWN_MS = 60_000;
const READ_AGAIN_MS = 250;
/**
 * Each read lasts for the client's timeout. Then work goes on without the policy.
 * @internal
 */
export const READS_MAX = 4;

/**
 * 2 s, 4 s, 8 s and so on up to a day, each up to a quarter more or less.
 * @internal
 */
export function waitMs(backoff: Backoff, failures: number, random: () => number): number {
  if (typeof backoff === 'function') return toWaitMs(backoff(failures), 'backoff');
  const exact = Math.min(
    rules.LONGEST_BACKOFF_MS,
    toMs(backoff, 'backoff') * 2 ** Math.min(failures - 1, 60),
  );
  return exact * (1 - JITTER + 2 * JITTER * random());
}

/** The server's wait after the job's next failure, without jitter. */
function serverWaitMs(
  job: Job,
  { backoffMin, backoffMax, multiplierPercent }: RetryPolicy,
): number {
  const growth = ((multiplierPercent || 200) / 100) ** job.countedFailures;
  const ms = fromDuration(backoffMin) * Math.min(growth, Number.MAX_SAFE_INTEGER);
  return Math.min(ms, fromDuration(backoffMax) || rules.LONGEST_BACKOFF_MS);
}

/** @internal */
export class RetryRules {
  /** By queue, like `reads`, which has those in flight. */
  private readonly policies = new Map<string, Policy>();
  private readonly reads = new Map<string, Promise<Policy | undefined>>();

  constructor(
    private readonly service: Service,
    private readonly options: BackoffOptions,
    private readonly random: () => number = Math.random,
  ) {}

  /** The failure of a job that must not start, as happens when its last attempt ended a worker. */
  failureIfSpent({ failures }: Job): Verdict | undefined {
    if (failures < (this.options.maxAttempts || Infinity)) return undefined;
    return {
      kind: 'fail',
      error: new Error(`it has used up its attempts, with ${failures} failures`),
    };
  }

  /**
   * Completes a failure: with the wait, or as a burial after the last attempt. In an outage, it
   * waits for the queue's policy while it `mayWait`. Without it, only a chosen limit buries.
   */
  async apply(job: Job, verdict: Verdict, mayWait = (): boolean => false): Promise<Verdict> {
    if (verdict.kind !== 'fail') return verdict;
    let policy = await this.policyOf(job.queue);
    for (let reads = 1; !policy && reads < READS_MAX && mayWait(); ++reads) {
      await pause(READ_AGAIN_MS);
      policy = await this.policyOf(job.queue);
    }
    const failures = job.countedFailures + 1;
    if (failures + job.countedLosses >= (policy?.retryPolicy.maxAttempts || Infinity))
      return verdict;
    if (failures >= (policy?.attemptsMax ?? (this.options.maxAttempts || Infinity))) {
      return { kind: 'bury', error: verdict.error, isExhausted: true };
    }
    return verdict.delayMs === undefined ? { ...verdict, ...this.waitOver(job, policy) } : verdict;
  }

  /** False if it depends on a policy that cannot be read. */
  async isLastAttempt({ queue, countedFailures, countedLosses }: Job): Promise<boolean> {
    const { attemptsMax = this.options.maxAttempts || Infinity, retryPolicy } =
      (await this.policyOf(queue)) ?? {};
    // Losses count only toward the queue's limit.
    const limit = Math.min(attemptsMax, (retryPolicy?.maxAttempts || Infinity) - countedLosses);
    return countedFailures + 1 >= limit;
  }

  /** About how long the job would wait if it failed now. */
  backoffMs(job: Job, policy: Policy): number {
    return this.waitOver(job, policy)?.delayMs ?? serverWaitMs(job, policy.retryPolicy);
  }

  /** The queue's policy as it is now. Undefined: a later read may find it. Never rejects. */
  read(queue: string): Promise<Policy | undefined> {
    const read = this.reads.get(queue) ?? this.fetch(queue).finally(() => this.reads.delete(queue));
    this.reads.set(queue, read);
    return read;
  }

  private async policyOf(queue: string): Promise<Policy | undefined> {
    const known = this.policies.get(queue);
    if (known !== undefined && performance.now() - known.readAt < POLICY_KNOWN_MS) return known;
    return (await this.read(queue)) ?? known;
  }

  private async fetch(name: string): Promise<Policy | undefined> {
    try {
      this.policies.set(name, this.toPolicy(await this.service.call('getQueue', { name })));
    } catch (error) {
      if ((error as HoldfastError).reason !== 'NOT_PERMITTED') return undefined;
      this.policies.set(name, this.toPolicy(undefined));
    }
    return this.policies.get(name);
  }

  private toPolicy(queue: Queue | undefined): Policy {
    const { retryPolicy = {}, retryPolicyIsDefault } = queue ?? {};
    const { maxAttempts, backoff } = this.options;
    // The worker's defaults give way to the cluster's default policy, and to one that it cannot see.
    const chosen = maxAttempts !== undefined || backoff !== undefined;
    const isHidden = queue === undefined;
    // A policy of defaults is none: retry at once, without end.
    const waits = fromDuration(retryPolicy.backoffMin) + fromDuration(retryPolicy.backoffMax);
    const isEmpty = !retryPolicy.maxAttempts && waits === 0;
    const serverDecides = isHidden ? !chosen : !isEmpty && (!retryPolicyIsDefault || !chosen);
    const own = maxAttempts ?? (serverDecides ? 0 : rules.DEFAULT_MAX_ATTEMPTS);
    const attemptsMax = Math.min(retryPolicy.maxAttempts || Infinity, own || Infinity);
    const runsGoOn = queue?.groupRuns === true && queue.groupFailure === GroupFailure.NEXT;
    const readAt = performance.now();
    return { serverDecides, attemptsMax, isHidden, retryPolicy, runsGoOn, readAt };
  }

  private ownWait({ countedFailures: failures }: Job): Wait {
    const { backoff = rules.FIRST_BACKOFF_MS } = this.options;
    try {
      return { delayMs: waitMs(backoff, failures + 1, this.random) };
    } catch (error) {
      // A function of the program's own threw, or returned no length of time.
      return { error, delayMs: waitMs(rules.FIRST_BACKOFF_MS, failures + 1, this.random) };
    }
  }

  /** The worker's wait, unless the server's applies. */
  private waitOver(job: Job, policy: Policy | undefined): Wait | undefined {
    if (!policy?.serverDecides) return this.ownWait(job);
    const own = this.options.backoff === undefined ? undefined : this.ownWait(job);
    return own && own.delayMs > serverWaitMs(job, policy.retryPolicy) ? own : undefined;
  }
}
