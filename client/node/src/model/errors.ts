// What can go wrong, as errors that say whether to try again and whether something was done.

import { type ServiceError, StatusCode } from './status_code';
import { NOT_HOLDFAST, describeForeign, kindOfStatus } from './bare_status';
import { describe, fromDuration } from './duration';
import { BadRequest, ErrorInfo, RetryInfo } from '../generated/google/rpc/error_details';
import type { Status } from '../generated/google/rpc/status';
import { NOT_NOW, QUEUE_FULL, UNSURE, UNSURE_FINAL } from './reasons';
import { shareAcrossCopies } from './copies';

export interface HoldfastErrorOptions {
  reason: string;
  code: string;
  retryable?: boolean;
  outcomeKnown?: boolean;
  retryAfterMs?: number;
  field?: string;
  cause?: unknown;
}

/** An error of a call. Its `reason` is one of the names of the page "Errors and limits". */
export class HoldfastError extends Error {
  override name = 'HoldfastError';
  /** Such as `QUEUE_FULL_JOBS`. `OUTCOME_UNKNOWN` if the error did not come from Holdfast. */
  readonly reason: string;
  /** The name of the gRPC status, such as `RESOURCE_EXHAUSTED`. */
  readonly code: string;
  /** The same call may succeed later. */
  readonly retryable: boolean;
  /** True: certainly nothing was done. False: it may have been done, or may still be. */
  readonly outcomeKnown: boolean;
  /** How long to wait before a retry; 0 if the server does not say. */
  readonly retryAfterMs: number;
  /** The field that is wrong, with the reason `INVALID_FIELD`. */
  readonly field: string | undefined;
  /** From `enqueueMany`: an id or an error for each item. */
  results: (number | HoldfastError)[] = [];
  /** From a wait: the job that it was for. Undefined: the enqueue has failed. */
  declare jobId?: number | undefined;

  constructor(message: string, options: HoldfastErrorOptions) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.reason = options.reason;
    this.code = options.code;
    this.retryable = options.retryable ?? false;
    this.outcomeKnown = options.outcomeKnown ?? true;
    this.retryAfterMs = options.retryAfterMs ?? 0;
    this.field = options.field;
  }
}

/** The queue, or the outbox for it, has reached its limit of jobs or bytes. Nothing was added. */
export class QueueFull extends HoldfastError {
  override name = 'QueueFull';
}

/** The lease has ended: another worker may have the job. */
export class LeaseLost extends HoldfastError {
  override name = 'LeaseLost';
}

/** The job or the message is larger than the server or this client accepts. */
export class TooLarge extends HoldfastError {
  override name = 'TooLarge';
}

/** No node answered in time. If `outcomeKnown` is false, the call may have been executed. */
export class Unavailable extends HoldfastError {
  override name = 'Unavailable';
}

shareAcrossCopies({ HoldfastError, QueueFull, LeaseLost, TooLarge, Unavailable });

/**
 * Ends the message of an enqueue that has timed out with an unknown outcome.
 * @internal
 */
export const MAY_BE_ADDED = '; the job may still be added';

const OUTCOME_UNKNOWN = new Set([...UNSURE, ...UNSURE_FINAL]);

/** What another try with the same request id can cure. Full queues are left to the caller. */
export const REPEATED: ReadonlySet<string> = new Set([...UNSURE, ...NOT_NOW]);

/**
 * Whether a limit has refused the call for now, such as a full outbox or a storage quota.
 * @internal
 */
export function lacksRoom(error: HoldfastError): boolean {
  return error.code === 'RESOURCE_EXHAUSTED' && error.retryable && error.outcomeKnown;
}

const RETRYABLE = new Set([...REPEATED, ...QUEUE_FULL, 'HOLDER_GONE', 'CLUSTER_CHANGED']);

const BY_REASON: Readonly<Record<string, typeof HoldfastError>> = {
  ...Object.fromEntries(QUEUE_FULL.map((reason) => [reason, QueueFull])),
  LEASE_INVALID: LeaseLost,
  NODE_UNAVAILABLE: Unavailable,
};

const TYPE = 'type.googleapis.com/google.rpc.';

function codeName(code: number | undefined): string {
  return StatusCode[code ?? StatusCode.UNKNOWN] ?? 'UNKNOWN';
}

/**
 * From an error of one item or of a whole answer. `endpoint`: where a status that may be foreign
 * came from.
 * @internal
 */
export function fromStatus(status: Status, cause?: unknown, endpoint?: string): HoldfastError {
  const options: HoldfastErrorOptions = { reason: '', code: codeName(status.code), cause };
  for (const { typeUrl, value = Buffer.alloc(0) } of status.details ?? []) {
    if (typeUrl === `${TYPE}ErrorInfo`) {
      const info = ErrorInfo.decode(value);
      if (info.domain === 'holdfast') options.reason = info.reason ?? '';
    } else if (typeUrl === `${TYPE}RetryInfo`) {
      options.retryAfterMs = fromDuration(RetryInfo.decode(value).retryDelay);
    } else if (typeUrl === `${TYPE}BadRequest`) {
      options.field = BadRequest.decode(value).fieldViolations?.[0]?.field;
    }
  }
  const message = status.message ?? '';
  if (options.reason === '') return withoutReason(message, options, endpoint);
  options.outcomeKnown = !OUTCOME_UNKNOWN.has(options.reason);
  options.retryable = RETRYABLE.has(options.reason);
  const tooLarge = options.reason === 'INVALID_FIELD' && isAboutSize(options.field ?? '', message);
  const Kind = tooLarge ? TooLarge : (BY_REASON[options.reason] ?? HoldfastError);
  return new Kind(message, options);
}

/** A body can exceed the limit alone, with its typed attributes, or as part of the whole message. */
function isAboutSize(field: string, message: string): boolean {
  return /\bbody$/.test(field) || /bytes with the body|message_bytes_max/.test(message);
}

/** From gRPC, a proxy or a broken connection: whatever the code, it may have been executed. */
function withoutReason(
  text: string,
  options: HoldfastErrorOptions,
  endpoint: string | undefined,
): HoldfastError {
  const kind = kindOfStatus(text);
  const { code, cause } = options;
  const facts = {
    reason: 'OUTCOME_UNKNOWN',
    code,
    outcomeKnown: false,
    retryable: kind !== 'final',
    cause,
  };
  if (kind === 'final')
    return new (code === 'RESOURCE_EXHAUSTED' ? TooLarge : HoldfastError)(text, facts);
  if (kind === 'temporary' || endpoint === undefined) return new Unavailable(text, facts);
  // Only the cause keeps the foreign code, so that nothing acts on it.
  return new Unavailable(describeForeign(endpoint, code, text), { ...facts, code: 'UNAVAILABLE' });
}

/**
 * Whether something other than Holdfast has responded, such as a proxy.
 * @internal
 */
export function isForeign({ reason, message }: HoldfastError): boolean {
  return reason === 'OUTCOME_UNKNOWN' && message.includes(NOT_HOLDFAST);
}

/**
 * Whether the call never left this process.
 * @internal
 */
export function wasNotSent({ cause, message }: HoldfastError): boolean {
  const text = (cause as Partial<ServiceError> | undefined)?.details ?? message;
  return /^(No connection established|Name resolution failed)/.test(text);
}

/** @internal */
export function noAnswer(endpoint: string, timeoutMs: number): HoldfastError {
  const facts = { reason: 'OUTCOME_UNKNOWN', code: 'DEADLINE_EXCEEDED', retryable: true };
  const message = `${endpoint} gave no answer within ${describe(timeoutMs)}`;
  return new Unavailable(message, { ...facts, outcomeKnown: false });
}

/**
 * Of two failed attempts, the one that says more about the cause: a node's own error, then a
 * foreign response, then a node that stayed silent, then an endpoint that could not be reached.
 * @internal
 */
export function moreTelling(
  earlier: HoldfastError | undefined,
  last: HoldfastError,
): HoldfastError {
  const rank = (error: HoldfastError): number => {
    const { reason, code } = error;
    // UNKNOWN is the code of a node's own OUTCOME_UNKNOWN.
    if (reason !== 'OUTCOME_UNKNOWN' || code === 'UNKNOWN') return 3;
    if (isForeign(error)) return 2;
    return code === 'DEADLINE_EXCEEDED' ? 1 : 0;
  };
  return earlier !== undefined && rank(earlier) > rank(last) ? earlier : last;
}

/**
 * Whether the call can succeed only after an upgrade of the servers or of their level.
 * @internal
 */
export function needsUpgrade(error: unknown): boolean {
  const reasons = ['SERVER_TOO_OLD', 'FEATURE_LEVEL_TOO_LOW'];
  return error instanceof HoldfastError && reasons.includes(error.reason);
}

/**
 * Adds to a JOB_NOT_FOUND why a finished job may have no record. Other errors stay as they are.
 * @internal
 */
export function withHistoryHint(error: unknown, withFinished = true): unknown {
  if (!(error instanceof HoldfastError) || error.reason !== 'JOB_NOT_FOUND') return error;
  const hint =
    'If it has finished, ' +
    (withFinished
      ? 'no record was kept, or the record is gone'
      : 'pass withFinished to get its record') +
    '. A job leaves a record only while history is on: set keepFinished on the job or its queue';
  const { reason, code, cause } = error;
  return new HoldfastError(`${error.message.replace(/\.$/, '')}. ${hint}`, { reason, code, cause });
}

/** @internal */
export function closedError(what: string, outcomeKnown = true): HoldfastError {
  const facts = { reason: 'CLIENT_CLOSED', code: 'CANCELLED', outcomeKnown };
  return new HoldfastError(`${what} is closed`, facts);
}
