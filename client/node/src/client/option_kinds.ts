// The kinds of queue options, and how their values go to and from the server.

import { type Span, fromDuration, optionalDuration } from '../model/duration';
import { RATE_HINTS } from '../model/foreign_options';
import type { Duration } from '../generated/google/protobuf/duration';
import type {
  RateLimit as RateMessage,
  RetryPolicy as PolicyMessage,
} from '../generated/holdfast/v1/queue';
import { toAttributes } from '../model/job_spec';
import { OptionNames, warnOnce } from '../model/options';
import { type RetryPolicy, fromPolicy, toPolicy } from './retry_policy';
import { oneOf, toFlag, toObject, toText, toUint64, wholeNumber } from '../model/values';

export interface RateLimit {
  /** Hand-outs per period, across all workers and including retries. 0: no limit. */
  jobs: number;
  /** From a second, which is the default, to a day. */
  period?: Span;
  /** How many jobs may be handed out at once after a quiet time. By default 1. */
  burst?: number;
}

/**
 * `field` is the name in the API. The default of a choice is its place in `words`.
 * @internal
 */
export type OptionKind = { field: string } & (
  | { kind: 'duration'; minMs: number; maxMs: number; defaultMs: number }
  | { kind: 'count'; max: number; default: number }
  | { kind: 'bool' }
  | { kind: 'choice'; words: readonly string[]; default: number }
  | { kind: 'text'; bytesMax: number; isQueueName: boolean }
  | { kind: 'retry' }
  | { kind: 'rate' }
  | { kind: 'labels' }
);

/** @internal */
export type Field =
  | Duration
  | bigint
  | boolean
  | number
  | string
  | PolicyMessage
  | RateMessage
  | Record<string, string>;

/** Other libraries' names. To ignore one would silently put the default in its place. */
const PERIOD_NAMES = /^(per|every|unit|interval|(time)?_?window)(_?ms|_?s(ec(ond)?s?)?)?$/i;
const ONE_SECOND = /^(1|1000|1000ms|(1 ?)?s(ec(ond)?)?)$/i;

/** Takes `per: '1m'` as the period. Throws for `per: 60`, whose unit is unknown. */
function withPeriod(rate: RateLimit, name: string): RateLimit {
  const set = Object.entries(Object(rate) as object).filter(
    ([, given]) => (given ?? null) !== null,
  );
  const [key, value] = set.find(([one]) => PERIOD_NAMES.test(one)) ?? [];
  if (key === undefined || rate.jobs === 0 || set.some(([one]) => one === 'period')) return rate;
  if (typeof value === 'string' && /^(\d+(ms|[smhd]))+$/.test(value)) {
    warnOnce(`${name} has no option '${key}', and takes it as 'period'`);
    return { ...rate, [key]: undefined, period: value };
  }
  // Programs that meant the default have always worked.
  if (ONE_SECOND.test(String(value))) return rate;
  throw new TypeError(`${name} has no option '${key}': use 'period', with text such as '1m'`);
}

/** @internal */
export function toRate(rate: RateLimit, name: string): RateMessage {
  const names = new OptionNames<RateLimit>(name, ['jobs', 'period', 'burst'], RATE_HINTS);
  const { jobs, burst = 0, period } = names.read(withPeriod(rate, name));
  return {
    jobs: wholeNumber(jobs, `${name}.jobs`, 0, 1e6),
    burst: wholeNumber(burst, `${name}.burst`, 0, 1e6),
    period: optionalDuration(period, 'period'),
  };
}

/** @internal */
export function fromRate({ jobs, period, burst }: RateMessage = {}): RateLimit | undefined {
  return jobs ? { jobs, period: fromDuration(period) || 1_000, burst: burst || 1 } : undefined;
}

/**
 * Checks a value that a program gave, and returns it as a field of the message.
 * @internal
 */
export function toField(option: OptionKind, value: unknown, name: string): Field {
  switch (option.kind) {
    case 'duration':
      return optionalDuration(value as Span, name) ?? {};
    case 'count':
      return toUint64(value, name);
    case 'bool':
      return toFlag(value, name);
    case 'choice': {
      // Version 0.5.0 knows only 0.
      const numbers = option.words.map((word, i) => [word, word === 'auto' ? 0 : i + 1] as const);
      return oneOf(value, name, Object.fromEntries(numbers));
    }
    case 'text':
      return toText(value, name);
    case 'retry':
      return toPolicy(value as RetryPolicy);
    case 'rate':
      return toRate(value as RateLimit, name);
    case 'labels':
      return toAttributes(toObject(value, name), name);
  }
}

/** @internal */
export function fromField(
  option: OptionKind,
  field: unknown,
): string | number | boolean | object | undefined {
  switch (option.kind) {
    case 'duration':
      return fromDuration(field as Duration | undefined);
    case 'count':
      return Number(field ?? 0);
    case 'bool':
      return field === true;
    case 'choice':
      return option.words[Number(field) - 1] ?? option.words[option.default];
    case 'text':
      return (field as string | undefined) ?? '';
    case 'retry':
      return field === undefined ? undefined : fromPolicy(field as PolicyMessage);
    case 'rate':
      return fromRate(field as RateMessage | undefined);
    case 'labels':
      return { ...(field as object | undefined) };
  }
}
