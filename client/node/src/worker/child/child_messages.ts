// What a worker and its child processes say to each other. Messages are structured clones.

import { describeError, isError } from '../../model/error_text';
import type { FollowUp, Job as JobMessage, WorkResult } from '../../generated/holdfast/v1/job';
import type { Job } from '../../job/job';
import type { Change, StepState } from '../../job/workflow/keeper';
import type { Relayed } from '../../job/progress';
import {
  Bury,
  Retry,
  Skip,
  Snooze,
  type Suspension,
  type Unread,
  Unfinished,
  type Verdict,
  asBurial,
  leavesWork,
  postponed,
  verdictIn,
} from '../../model/verdicts';
import type { Warn } from '../../model/warning_log';

/** A pipe that carries nothing. Its end tells a child that the worker is gone. */
export const LIFELINE_FD = 4;

/** A global that is set in a child process, for every copy of this package. */
export const IN_CHILD = Symbol.for('holdfast.child');

export interface PackedError {
  /** Name, message, stack, and simple properties such as `code`. */
  fields: Record<string, unknown>;
  unfinished: boolean;
  verdict:
    | {
        kind: Verdict['kind'];
        delayMs?: number;
        holdMs?: number;
        groupHoldMs?: number;
        resets?: string[] | undefined;
        postponedBy?: string;
      }
    | undefined;
}

/** A call of the job's StepKeeper. */
export interface KeeperRequest {
  holdfast: 'keeper';
  id: number;
  about: Change | 'lastAttempt';
}

export interface KeeperResponse {
  holdfast: 'keeper';
  id: number;
  /** The state after an exchange, with only its new rows. */
  news?: StepState;
  isLastAttempt?: boolean;
  error?: PackedError;
}

export type ToChild =
  | {
      holdfast: 'job';
      job: JobMessage;
      facts: Pick<Job, 'origin' | 'endedBatch' | 'needsResult' | 'path' | 'isReplaying'>;
      /** The codec of the worker's client. A child has the first two, and cannot get another. */
      codec: 'plain' | 'typed' | 'other';
      /** Undefined: the body is plain JSON that nobody has read. `body`: the data, encoded again. */
      decoded: { data: unknown } | { body: Buffer } | { error: PackedError } | undefined;
      /** A text: why workflows cannot run. */
      steps: StepState | string;
      /** The child is to report its `memory` before the handler's result. */
      measures: boolean;
    }
  | KeeperResponse
  | { holdfast: 'cancel'; reason: PackedError }
  | { holdfast: 'stop' };

export type FromChild =
  | { holdfast: 'ready' }
  | { holdfast: 'memory'; residentBytes: number }
  /** A signal may have cut the job's work short. */
  | { holdfast: 'interrupted' }
  | {
      /** Comes before the handler's result. */
      holdfast: 'followUps';
      followUps: FollowUp[];
      /** Each body is the data as V8 serializes it, for the worker's codec. */
      serialized: boolean;
    }
  | KeeperRequest
  | { holdfast: 'unread'; unread: Unread }
  | { holdfast: 'suspended'; suspension: Suspension }
  | { holdfast: 'warning'; warning: Parameters<Warn> }
  | { holdfast: 'report'; relayed: Relayed }
  | {
      holdfast: 'returned';
      /** A copy for middleware, which lacks classes and their `toJSON`. */
      result: unknown;
      /** The job's result. Undefined: none is needed, or the worker's codec must encode the copy. */
      encoded: WorkResult | undefined;
    }
  | { holdfast: 'threw' | 'crashing'; error: PackedError };

const SIMPLE = ['string', 'number', 'boolean', 'bigint'];
const BUILT_IN = [TypeError, RangeError, SyntaxError, ReferenceError, URIError];

export function packError(error: unknown): PackedError {
  const { type, message, stack } = describeError(error);
  const own = type !== '' && isError(error) ? Object.entries(error) : [];
  const simple = Object.fromEntries(own.filter(([, value]) => SIMPLE.includes(typeof value)));
  const verdict = verdictIn(error);
  return {
    fields: { ...simple, name: type, message, stack },
    unfinished: leavesWork(error),
    verdict: verdict && Object.assign({ ...verdict }, { error: undefined }),
  };
}

function emptyError({ fields, unfinished, verdict }: PackedError): Error {
  const options = {
    delay: verdict?.delayMs,
    holdQueue: verdict?.holdMs,
    holdGroup: verdict?.groupHoldMs,
  };
  if (verdict?.kind === 'fail') return new Retry(options);
  if (verdict?.kind === 'return')
    return verdict.postponedBy === undefined ? new Snooze(options) : postponed(verdict.postponedBy);
  if (verdict?.kind === 'bury') return asBurial(new Bury(''), verdict.resets);
  if (verdict?.kind === 'done') return new Skip();
  if (unfinished) return new Unfinished();
  return new (BUILT_IN.find(({ name }) => name === fields.name) ?? Error)();
}

/** An error for middleware and failure records. Only built-in classes and outcomes are restored. */
export function unpackError(packed: PackedError): Error {
  return Object.assign(emptyError(packed), packed.fields);
}
