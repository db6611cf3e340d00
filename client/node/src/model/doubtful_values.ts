// Warns of option values that are valid, but probably not what their author meant.

import type { Span } from './duration';
import { numeric, toUint32 } from './values';
import type { Warn } from './warning_log';

/** In seconds, these are common times from a minute to a week. Few people mean them as ms. */
const COMMON_SECONDS = [60, 600, 900, 1_800, 3_600, 7_200, 43_200, 86_400, 604_800];

function checkSpan(name: string, ms: number, minMs: number, queue: string, warn: Warn): void {
  if ((ms > 0 && ms < minMs) || COMMON_SECONDS.includes(ms)) {
    warn('tiny_duration', queue, `${name}: ${ms} means '${ms}ms', not '${ms}s'.`);
  }
}

type Spans = {
  [name in 'ttl' | 'keepFinished' | 'dedupWindow' | 'lease' | 'defaultLease' | 'every']?:
    Span | undefined;
};

/**
 * Checks the durations that silently lose or repeat work if they are too short.
 * @internal
 */
export function checkSpans(
  { ttl, keepFinished, dedupWindow, lease, defaultLease, every }: Spans,
  queue: string,
  warn: Warn,
): void {
  if (typeof ttl === 'number') checkSpan('ttl', ttl, 1_000, queue, warn);
  if (typeof keepFinished === 'number') checkSpan('keepFinished', keepFinished, 1_000, queue, warn);
  if (typeof lease === 'number') checkSpan('lease', lease, 1_000, queue, warn);
  if (typeof defaultLease === 'number') checkSpan('defaultLease', defaultLease, 1_000, queue, warn);
  if (typeof every === 'number') checkSpan('every', every, 0, queue, warn);
  // A throttle may well last less than a second.
  if (typeof dedupWindow === 'number') checkSpan('dedupWindow', dedupWindow, 0, queue, warn);
}

/**
 * Returns 0 for no limit.
 * @internal
 */
export function toMaxAttempts(value: unknown, name: string): number {
  return value === Infinity || value === 'unlimited' ? 0 : toUint32(value, name);
}

/** @internal */
export function checkMaxAttempts(value: unknown, queue: string, warn: Warn): void {
  if (numeric(value) !== 0) return;
  warn('zero_is_unlimited', queue, 'maxAttempts is 0, and its value for unlimited is Infinity.');
}
