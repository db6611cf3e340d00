// Lengths of time as people write them, as milliseconds, and as protobuf messages.

import { types } from 'node:util';
import type { Duration } from '../generated/google/protobuf/duration';
import type { Timestamp } from '../generated/google/protobuf/timestamp';
import { warnOnce } from './options';
import { optional, show } from './values';

/** Milliseconds, or a text such as `'250ms'`, `'5s'`, `'1h30m'` or `'7d'`. */
export type Span = number | string;

/**
 * A timer with a longer time fires at once.
 * @internal
 */
export const TIMER_MS_MAX = 2 ** 31 - 1;

const UNITS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};
/** The most that a protobuf Duration holds. It is far beyond every limit of the server. */
const WIRE_MS_MAX = 315_576_000_000_000;
const ZONED = /^(\d{4}-\d\d-(\d\d))[T ]\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:?\d\d)$/i;
const PART = /(\d+(?:\.\d+)?)(ms|s|m|h|d)/g;

/**
 * Milliseconds of a span. `name`: what it is for, for the message of a TypeError.
 * @internal
 */
export function toMs(span: Span, name: string): number {
  if (typeof span === 'number') {
    if (Number.isFinite(span) && span >= 0) return span;
  } else if (typeof span === 'string') {
    let total = 0;
    const rest = span.trim().replace(PART, (_all, digits: string, unit: string) => {
      total += Number(digits) * (UNITS[unit] ?? 0);
      return '';
    });
    if (rest === '' && span.trim() !== '') return total;
  }
  throw new TypeError(
    `${name}: ${show(span)} is not a duration; write milliseconds or text such as '5s'`,
  );
}

/** @internal */
export function toDuration(ms: number): Duration {
  const micros = Math.ceil(Math.min(ms, WIRE_MS_MAX) * 1_000);
  return {
    seconds: BigInt(Math.floor(micros / 1_000_000)),
    nanos: (micros % 1_000_000) * 1_000,
  };
}

/**
 * The wait before a job's next attempt. A longer one is cut to the server's limit of 3650 days,
 * because the server would refuse the whole verdict.
 * @internal
 */
export function toWaitMs(span: Span, name: string): number {
  // As times, these numbers are the years 2001 to 2286. A larger one means "no limit".
  if (typeof span === 'number' && span >= 1e12 && span < 1e13) {
    warnOnce(
      `${name}: the number looks like a time since 1970, but counts as a duration, so the wait ` +
        'lasts ten years; subtract Date.now()',
    );
  }
  return Math.min(toMs(span, name), 3650 * 86_400_000);
}

/**
 * As `toWaitMs`, for a workflow's wait. A negative span is over: `deadline - Date.now()` becomes
 * one in a replay.
 * @internal
 */
export function toRemainingMs(span: Span, name: string): number {
  if (typeof span === 'number' && span < 0) return 0;
  const isPast = typeof span === 'string' && /^-\d/.test(span);
  return isPast ? Math.min(0, toMs(span.slice(1), name)) : toWaitMs(span, name);
}

/**
 * A span in an option of a request; undefined and null mean the server's default.
 * @internal
 */
export function optionalDuration(span: Span | undefined, name: string): Duration | undefined {
  const ms = optional(toMs, span, name);
  return ms === undefined ? undefined : toDuration(ms);
}

/**
 * Unset: 0.
 * @internal
 */
export function fromDuration(duration: Duration | undefined): number {
  if (duration === undefined) return 0;
  return Number(duration.seconds ?? 0n) * 1_000 + (duration.nanos ?? 0) / 1e6;
}

/** @internal */
export function fromTimestamp(time: Timestamp | undefined): Date | undefined {
  if (time === undefined) return undefined;
  return new Date(Number(time.seconds ?? 0n) * 1_000 + (time.nanos ?? 0) / 1e6);
}

/**
 * Milliseconds since 1970, from a Date or from ISO 8601 with an offset. Earlier times become 0.
 * @internal
 */
export function toTimeMs(time: Date | string, name: string): number {
  const text = typeof time === 'string' && ZONED.exec(time.trim());
  // Date would turn February 30 into a day of March.
  const isDay = text && new Date(text[1] ?? '').getUTCDate() === Number(text[2]);
  const ms = types.isDate(time) ? time.getTime() : isDay ? Date.parse(text[0]) : NaN;
  if (!Number.isNaN(ms)) return Math.max(0, ms);
  if (types.isDate(time)) throw new TypeError(`${name}: an invalid Date is not a time`);
  throw new TypeError(
    `${name}: ${show(time)} is not a time; pass a Date, or text with an offset such as '2027-01-05T09:00Z'`,
  );
}

/** @internal */
export function toTimestamp(ms: number): Timestamp {
  return toDuration(ms);
}

/**
 * For people: `describe(90_000)` is `1m30s`.
 * @internal
 */
export function describe(ms: number): string {
  if (ms < 1_000) return `${Math.round(ms)}ms`;
  let rest = Math.round(ms / 1_000) * 1_000;
  let text = '';
  for (const unit of ['d', 'h', 'm', 's']) {
    const size = UNITS[unit] ?? 1;
    const count = Math.floor(rest / size);
    if (count > 0) text += `${count}${unit}`;
    rest -= count * size;
  }
  return text;
}
