// What a handler can throw, or return, to say what becomes of its job.
//
//   returns          the job is done, and the value is its result
//   throws an Error  a failure: the retry policy applies
//   Retry            a failure, with a delay of the handler's choice
//   Snooze           given back without a failure
//   Bury             set aside for people to look at; no more attempts
//   Skip             done, without the work

import { type Span, describe, toMs, toWaitMs } from './duration';
import { isError, toMessage } from './error_text';
import { needsUpgrade } from './errors';
import type { WorkResult } from '../generated/holdfast/v1/job';
import type { CompleteRequest } from '../generated/holdfast/v1/settle';
import { HOLD_MS_MAX } from './limits';
import { OptionNames } from './options';
import { optional, tagOf } from './values';
import { noteCreated, noteReceived } from './verdict_watch';
import { shareAcrossCopies } from './copies';

/** @internal */
export interface Holds {
  holdMs?: number | undefined;
  groupHoldMs?: number | undefined;
}

/** @internal */
export type Unread = Pick<CompleteRequest, 'unreadMessages' | 'unreadRows'>;

/** @internal */
export interface Suspension extends Pick<
  CompleteRequest,
  'children' | 'steps' | 'delay' | 'wait' | 'cancel' | 'progress' | keyof Unread
> {
  kind: 'suspend';
}

/** @internal */
export type Verdict =
  // With a result, even with none, the server also needs the worker's name.
  | { kind: 'done'; result?: WorkResult | undefined }
  | ({ kind: 'fail'; error: unknown; delayMs?: number | undefined } & Holds)
  // `postponedBy`: the text of an error that only an upgrade of the servers can mend.
  | ({ kind: 'return'; delayMs?: number | undefined; postponedBy?: string } & Holds)
  // `resets`: the steps that are to run again after a kick. `isExhausted`: the worker's limit of
  // attempts is the cause, so the job can become a dead letter.
  | { kind: 'bury'; error: unknown; resets?: string[] | undefined; isExhausted?: boolean }
  | Suspension;

/** Found on the objects of every copy of this package. */
const VERDICT = Symbol.for('holdfast.verdict');
/** Found on their classes. */
const VERDICT_CLASS = Symbol.for('holdfast.verdictClass');

abstract class Fate extends Error {
  /** @internal */
  static readonly [VERDICT_CLASS] = true;
  /** @internal */
  abstract readonly [VERDICT]: Verdict;

  constructor(message?: string, options?: { cause?: unknown }) {
    super(message, options);
    noteCreated(this);
  }
}

export interface RetryOptions {
  /** Until the next attempt. By default as for any failure. */
  delay?: Span;
  /** Why this attempt failed. */
  cause?: unknown;
  /** The queue hands out no jobs for this long, at most an hour. For an HTTP 429, for example. */
  holdQueue?: Span;
  /** The same for the job's group, while the other groups go on. */
  holdGroup?: Span;
}

const RETRY_OPTIONS = new OptionNames<RetryOptions>('Retry', [
  'delay',
  'cause',
  'holdQueue',
  'holdGroup',
]);
const SNOOZE_OPTIONS = new OptionNames<RetryOptions>('Snooze', ['delay', 'holdQueue', 'holdGroup']);
const BURY_OPTIONS = new OptionNames<RetryOptions>('Bury', ['cause']);

/** A longer hold is cut, because the server would refuse the whole verdict. */
function toHolds({ holdQueue, holdGroup }: RetryOptions): Holds {
  const cut = (span: Span, name: string): number => Math.min(toMs(span, name), HOLD_MS_MAX);
  return {
    holdMs: optional(cut, holdQueue, 'holdQueue'),
    groupHoldMs: optional(cut, holdGroup, 'holdGroup'),
  };
}

/** An error in place of the options is the cause, as in `new Bury('no such user', error)`. */
function orCause(options: RetryOptions | undefined): RetryOptions | undefined {
  return isError(options) ? { cause: options } : options;
}

/** The arguments for Error. An error as the reason gives its message and becomes the cause. */
function explained(reason: unknown, cause: unknown): [string, { cause: unknown }] {
  if (isError(reason)) return [toMessage(reason.message), { cause: cause ?? reason }];
  return [toMessage(reason ?? ''), { cause }];
}

/** The job failed; the next attempt comes after `delay`. Counts as a failure. */
export class Retry extends Fate {
  override name = 'Retry';
  /** @internal */
  readonly [VERDICT]: Verdict;

  /** `new Retry('the printer is busy', { delay: '30s' })`; both arguments are optional. */
  constructor(reason: string | Error | RetryOptions = {}, options?: RetryOptions) {
    const isReason = typeof reason === 'string' || isError(reason) || options !== undefined;
    const { delay, cause, ...holds } = RETRY_OPTIONS.read(isReason ? orCause(options) : reason);
    super(...(isReason ? explained(reason, cause) : explained('the job should be retried', cause)));
    const delayMs = optional(toWaitMs, delay, 'delay');
    this[VERDICT] = { kind: 'fail', error: this, delayMs, ...toHolds(holds) };
  }
}

export type SnoozeOptions = Omit<RetryOptions, 'cause'>;

/** The job goes back to its queue, and this does not count as a failure. */
export class Snooze extends Fate {
  override name = 'Snooze';
  /** @internal */
  readonly [VERDICT]: Verdict;

  /** `new Snooze('10m')` or `new Snooze({ holdGroup: '30s' })`. By default there is no delay. */
  constructor(delay?: Span | SnoozeOptions, options?: Omit<SnoozeOptions, 'delay'>) {
    super('the job is given back');
    const first = tagOf(delay) === 'Object' ? (delay as SnoozeOptions) : { delay: delay as Span };
    const set = { ...SNOOZE_OPTIONS.read(options), ...SNOOZE_OPTIONS.read(first) };
    this[VERDICT] = { kind: 'return', delayMs: toWaitMs(set.delay ?? 0, 'delay'), ...toHolds(set) };
  }
}

/** The job is buried: it stays, without further attempts, until someone kicks or deletes it. */
export class Bury extends Fate {
  override name = 'Bury';
  /** @internal */
  readonly [VERDICT]: Verdict;

  constructor(reason: string | Error, options: { cause?: unknown } = {}) {
    super(...explained(reason, BURY_OPTIONS.read(orCause(options)).cause));
    this[VERDICT] = { kind: 'bury', error: this };
  }
}

/**
 * The job is deleted, because it needs no work. For middleware that does not call `next`.
 *
 * It applies to the whole job. Thrown in one branch of `Promise.all`, it marks the job as done
 * while the others still run. To leave out one item, return from its branch.
 */
export class Skip extends Fate {
  override name = 'Skip';
  /** @internal */
  readonly [VERDICT]: Verdict = { kind: 'done' };

  constructor() {
    super('the job needs no work');
  }
}

shareAcrossCopies({ Retry, Snooze, Bury, Skip });

/**
 * The handler did not run to its end. The job fails even if middleware catches this error.
 * @internal
 */
export class Unfinished extends Error {
  override name = 'Unfinished';
}

/**
 * Makes the error bury its job, with these `resets`.
 * @internal
 */
export function asBurial(error: Error, resets: string[] | undefined): Error {
  return withVerdict(error, { kind: 'bury', error, resets });
}

/** @internal */
export function withVerdict(error: Error, value: Verdict): Error {
  return Object.defineProperty(error, VERDICT, { value, enumerable: false, configurable: true });
}

const POSTPONED_MS = 30_000;

/**
 * For an error that only an upgrade of the servers can mend, which is no job's fault.
 * @internal
 */
export function postponement(why: string): Extract<Verdict, { kind: 'return' }> {
  return { kind: 'return', delayMs: POSTPONED_MS, postponedBy: why };
}

/** @internal */
export function postponed(why: string): Error {
  const what = `it waits for an upgrade of the servers, and runs again in ${describe(POSTPONED_MS)}`;
  const snooze = Object.assign(new Snooze(), { message: `${what}: ${why}` });
  return withVerdict(snooze, postponement(why));
}

/** A verdict counts as it is, whatever its cause. */
function isCausedByOldServer(error: unknown): boolean {
  const chain = new Set([error]);
  for (const one of chain) {
    if (needsUpgrade(one)) return true;
    if (isError(one) && !(VERDICT in one) && chain.size < ERRORS_MAX) chain.add(one.cause);
  }
  return false;
}

/**
 * Returns the error itself, unless all its members only ask for an upgrade.
 * @internal
 */
export function orPostponed(error: unknown): unknown {
  try {
    const members = singleErrors(error);
    const [first] = members;
    return isError(first) && members.every(isCausedByOldServer) ? postponed(first.message) : error;
  } catch {
    return error; // A proxy has thrown.
  }
}

/** Among several verdicts, the one that comes first here counts. */
const STRONGEST_FIRST = ['bury', 'fail', 'return', 'done'] as const;
const ERRORS_MAX = 1_000_000;

/** The errors inside a group. Other errors may have a field `errors` too, but fail on their own. */
function membersOf(error: unknown): unknown[] {
  if (!isError(error)) return [];
  if ('suppressed' in error && 'error' in error) return [error.error, error.suppressed];
  const isGroup = error instanceof AggregateError || error.name === 'AggregateError';
  return isGroup && 'errors' in error && Array.isArray(error.errors) ? error.errors : [];
}

/**
 * The value itself, or the members of its nested groups.
 * @internal
 */
export function singleErrors(value: unknown): unknown[] {
  const all = new Set([value]);
  const singles = [];
  for (const one of all) {
    const members = all.size < ERRORS_MAX ? membersOf(one) : [];
    if (members.length === 0) singles.push(one);
    for (const member of members) all.add(member);
  }
  return singles;
}

function ownVerdict(value: unknown): Verdict | undefined {
  // As in `return Retry`.
  if (typeof value === 'function' && VERDICT_CLASS in value) {
    return ownVerdict(Reflect.construct(value, []) as Fate);
  }
  if (typeof value !== 'object' || value === null || !(VERDICT in value)) return undefined;
  noteReceived(value);
  return (value as Fate)[VERDICT];
}

/**
 * Of what a handler threw or returned. Undefined: it is none of the above, or it is a group with a
 * real error in it.
 * @internal
 */
export function verdictIn(value: unknown): Verdict | undefined {
  if (typeof value !== 'object' && typeof value !== 'function') return undefined;
  try {
    // A proxy, such as a mock, may answer anything or throw.
    if (!isError(value)) return ownVerdict(value);
    const verdicts = singleErrors(value).map(ownVerdict);
    if (verdicts.includes(undefined)) return undefined;
    const kind = STRONGEST_FIRST.find((one) => verdicts.some((verdict) => verdict?.kind === one));
    return verdicts.find((verdict) => verdict?.kind === kind);
  } catch {
    return undefined;
  }
}

/**
 * Whether the error, or one inside it, says that work is left. Middleware cannot forgive that.
 * @internal
 */
export function leavesWork(error: unknown): boolean {
  try {
    return singleErrors(error).some(
      (one) => one instanceof Unfinished || (ownVerdict(one)?.kind ?? 'done') !== 'done',
    );
  } catch {
    return false;
  }
}
