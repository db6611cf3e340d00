// Retry policies of queues. The server sets a policy as a whole, so the parts that a program leaves
// out are filled in here, as the command line does it.

import { checkMaxAttempts, toMaxAttempts } from '../model/doubtful_values';
import { type Span, fromDuration, optionalDuration, toDuration } from '../model/duration';
import { HoldfastError } from '../model/errors';
import { POLICY_HINTS } from '../model/foreign_options';
import type { RetryPolicy as PolicyMessage } from '../generated/holdfast/v1/queue';
import type { Queue } from '../generated/holdfast/v1/queue';
import type { Service } from '../transport/nodes';
import { OptionNames } from '../model/options';
import { numeric, optional, show, toObject } from '../model/values';
import type { Warn } from '../model/warning_log';

/** Parts that are not set come from the policy that the queue follows now. */
export interface RetryPolicy {
  /** Failures after which a job is buried. Infinity: no limit, which `getQueue` shows as 0. */
  maxAttempts?: number;
  /** The wait after the first failure. 0: none. */
  backoffMin?: Span;
  /** The longest wait. */
  backoffMax?: Span;
  /** What each further failure multiplies the wait by, from 1 to 10. */
  multiplier?: number;
}

const OPTIONS = new OptionNames<RetryPolicy>(
  'retryPolicy',
  ['maxAttempts', 'backoffMin', 'backoffMax', 'multiplier'],
  POLICY_HINTS,
);
const HOUR_MS = 3_600_000;

/** @internal */
export const NEW_CLUSTER_POLICY: PolicyMessage = {
  maxAttempts: 25,
  backoffMin: toDuration(1_000),
  backoffMax: toDuration(HOUR_MS),
  multiplierPercent: 200,
};

function toPercent(given: unknown, name: string): number {
  const factor = numeric(given);
  // The server checks the range. 0 is its default, so no other factor may be rounded to 0.
  if (typeof factor === 'number' && (factor === 0 || (factor >= 0.01 && factor <= 1e6))) {
    return Math.round(factor * 100);
  }
  throw new TypeError(`${name}: ${show(given)} is not a number from 1 to 10`);
}

/** @internal */
export function toPolicy(policy: RetryPolicy): PolicyMessage {
  const set = OPTIONS.read(toObject(policy, 'retryPolicy'));
  // Only `{}` is the empty policy. `{ maxAttempts: undefined }` must not remove the backoff.
  if (Object.keys({ ...policy, ...set }).length === 0) return {};
  return {
    maxAttempts: optional(toMaxAttempts, set.maxAttempts, 'maxAttempts'),
    backoffMin: optionalDuration(set.backoffMin, 'backoffMin'),
    backoffMax: optionalDuration(set.backoffMax, 'backoffMax'),
    multiplierPercent: optional(toPercent, set.multiplier, 'multiplier'),
  };
}

/** @internal */
export function fromPolicy(policy: PolicyMessage): RetryPolicy {
  return {
    maxAttempts: policy.maxAttempts ?? 0,
    backoffMin: fromDuration(policy.backoffMin),
    backoffMax: fromDuration(policy.backoffMax),
    multiplier: (policy.multiplierPercent ?? 0) / 100,
  };
}

/** @internal */
export function checkPolicy(policy: RetryPolicy, queue: string, warn: Warn): void {
  // `getQueue` gives all parts, with 0 for no limit, and a program may send them back.
  if (OPTIONS.known.every((name) => policy[name] !== undefined)) return;
  checkMaxAttempts(policy.maxAttempts, queue, warn);
}

/** Turns these failures of a call into undefined. */
function unless(...codes: string[]): (error: unknown) => undefined {
  return (error) => {
    if (error instanceof HoldfastError && codes.includes(error.code)) return undefined;
    throw error;
  };
}

/**
 * The update itself reports an invalid name or a missing permission.
 * @internal
 */
export function queueBeforeUpdate(service: Service, name: string): Promise<Queue | undefined> {
  return service
    .call('getQueue', { name })
    .catch(unless('NOT_FOUND', 'PERMISSION_DENIED', 'INVALID_ARGUMENT'));
}

async function followedPolicy(service: Service, name: string): Promise<PolicyMessage> {
  const queue = await queueBeforeUpdate(service, name);
  if (queue?.retryPolicy !== undefined) return queue.retryPolicy;
  const defaults = await service.call('getQueueDefaults', {}).catch(unless('PERMISSION_DENIED'));
  return defaults === undefined ? NEW_CLUSTER_POLICY : (defaults.retryPolicy ?? {});
}

/**
 * Fills in the unset parts. The empty policy has no backoff.
 * @internal
 */
export async function completePolicy(
  service: Service,
  queue: string,
  given: PolicyMessage,
): Promise<PolicyMessage> {
  const set = Object.entries(given).filter(([, value]) => value !== undefined);
  // The server would let an unset backoff inherit.
  const atOnce = { backoffMin: toDuration(0) };
  if (Object.keys(given).length === 0) return atOnce;
  if (set.length === OPTIONS.known.length) return given;
  const policy: PolicyMessage = {
    ...(await followedPolicy(service, queue)),
    ...Object.fromEntries(set),
  };
  const [minMs, maxMs] = [fromDuration(policy.backoffMin), fromDuration(policy.backoffMax)];
  // An inherited bound gives way to the one that was set.
  if (maxMs > 0 && maxMs < minMs) {
    if (given.backoffMax === undefined) policy.backoffMax = toDuration(Math.max(HOUR_MS, minMs));
    else if (given.backoffMin === undefined) policy.backoffMin = policy.backoffMax;
  }
  return policy;
}
