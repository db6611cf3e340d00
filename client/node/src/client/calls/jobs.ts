// The calls for single jobs: to kick and delete them, and to work on them without a Worker.

import type { Status } from '../../generated/google/rpc/status';
import { KickFrom, type KickResponse } from '../../generated/holdfast/v1/holdfast';
import { CompleteMode, ReleaseMode } from '../../generated/holdfast/v1/settle';
import { Cancellation } from '../../job/cancellation';
import { Job } from '../../job/job';
import { type Lease, failureOf, leasesOf, nameFor } from '../../job/lease_argument';
import { Pacer, type Reporter } from '../../job/progress';
import { checkSpans } from '../../model/doubtful_values';
import { type Span, optionalDuration, toMs } from '../../model/duration';
import { type HoldfastError, fromStatus } from '../../model/errors';
import { type FollowUp, append, resultBeside, toFollowUp } from '../../model/follow_ups';
import { identity } from '../../model/identity';
import { LEASE_MS_MAX } from '../../model/limits';
import { OptionNames } from '../../model/options';
import { checkResult, encodeResult } from '../../model/results';
import {
  numeric,
  oneOf,
  optional,
  toFlag,
  toList,
  toText,
  toUint32,
  toUint64,
} from '../../model/values';
import type { Service } from '../../transport/nodes';
import type { Caller } from '../caller';

export interface ReserveOptions {
  /** 1 to 1000; by default 1. */
  maxJobs?: number;
  /** How long to wait for the first job. By default, the call does not wait. */
  wait?: Span;
  /** By default each job's own. */
  lease?: Span;
}

export interface ReleaseOptions {
  /** Until the job is ready again. */
  delay?: Span;
  priority?: number;
  /** Counts a failure; the queue's retry policy applies. */
  failed?: boolean;
  /** Why it failed: an Error or a message, which is kept with the job. Implies `failed`. */
  error?: unknown;
  /** The queue hands out no jobs for this long, at most an hour. For an HTTP 429, for example. */
  holdQueue?: Span;
  /** The same for the job's group. A job without a group waits that long itself. */
  holdGroup?: Span;
}

export interface CompleteOptions {
  /** What happens to the job. By default `delete`, or `fail` with an error. */
  mode?: 'delete' | 'fail' | 'bury';
  /** Why it failed: an Error or a message, which is kept with the job. */
  error?: unknown;
  /** With `fail`: until the job is ready again. */
  delay?: Span;
  /** With `delete`: what the job has produced, as a handler would return it. */
  result?: unknown;
}

/** `delete` calls the client's method, which a program may have overridden. */
interface Completer {
  complete(lease: Lease, followUps: FollowUp[], options: CompleteOptions): Promise<void>;
}

const RESERVE_OPTIONS = new OptionNames<ReserveOptions>('reserve', ['maxJobs', 'wait', 'lease'], {
  batchSize: "use 'maxJobs'",
});
const RELEASE_OPTIONS = new OptionNames<ReleaseOptions>('release', [
  'delay',
  'priority',
  'failed',
  'error',
  'holdQueue',
  'holdGroup',
]);
const COMPLETE_OPTIONS = new OptionNames<CompleteOptions>('complete', [
  'mode',
  'error',
  'delay',
  'result',
]);
const DONE_OPTIONS = new OptionNames<{ result?: unknown }>('delete', ['result']);
const MODES = { delete: CompleteMode.DELETE, fail: CompleteMode.FAIL, bury: CompleteMode.BURY };
const BURY_OPTIONS = new OptionNames<{ error?: unknown }>('bury', ['error']);
export interface KickOptions {
  /** Takes delayed jobs instead of buried ones. */
  delayed?: boolean;
  /** With `delayed`, also ends the sleeps of workflows. */
  includeSleeping?: boolean;
}

const KICK_OPTIONS = new OptionNames<KickOptions>('kick', ['delayed', 'includeSleeping']);
const KICK_JOBS_OPTIONS = new OptionNames<{ steps?: string[] }>('kickJobs', ['steps']);
const DELETE_OPTIONS = new OptionNames<{ cancelReserved?: boolean }>('deleteJobs', [
  'cancelReserved',
]);

/**
 * One name, or an array of them.
 * @internal
 */
export function toQueues(queues: unknown): string[] {
  return Array.isArray(queues) ? toList(queues, 'queues', toText) : [toText(queues, 'queues')];
}

function throwFirst(results: { error?: Status | undefined }[] | undefined): void {
  const error = results?.[0]?.error;
  if (error !== undefined) throw fromStatus(error);
}

/** For each id: undefined if it was done, else why not. */
function errorsOf(results: { error?: Status | undefined }[] = []): (HoldfastError | undefined)[] {
  return results.map(({ error }) => error && fromStatus(error));
}

const KICKED_PER_CALL = 1_000;

/**
 * Sends the progress of a job that the program has reserved.
 * @internal
 */
export function reporterOf(service: Service, job: Job): Reporter {
  return new Pacer(job.leaseMs, async (progress, leaseMs) => {
    const request = { ...leasesOf(job), progress, lease: optionalDuration(leaseMs, 'lease') };
    try {
      throwFirst((await service.call('touch', request)).results);
      return true;
    } catch (error) {
      return !(error as HoldfastError).retryable;
    }
  });
}

/** @internal */
export async function kick(
  client: Caller,
  queue: string,
  maxJobs: number,
  options?: KickOptions,
): Promise<number> {
  const given = KICK_OPTIONS.read(options);
  const includeSleeping = optional(toFlag, given.includeSleeping, 'includeSleeping');
  const from = optional(toFlag, given.delayed, 'delayed') ? KickFrom.DELAYED : KickFrom.BURIED;
  if (includeSleeping && from === KickFrom.BURIED) {
    throw new TypeError('includeSleeping needs `delayed: true`, because a sleeping job is delayed');
  }
  const name = toText(queue, 'queue');
  const most = maxJobs === Infinity ? maxJobs : Number(toUint64(numeric(maxJobs), 'maxJobs'));
  let kicked = 0;
  while (kicked < most) {
    const step = Math.min(KICKED_PER_CALL, most - kicked);
    const request = { queue: name, maxJobs: step, from, includeSleeping };
    let response: KickResponse;
    try {
      response = await client.service.call('kick', request);
    } catch (error) {
      // An error would hide that earlier calls have kicked jobs.
      if (kicked === 0 || (error as HoldfastError).reason !== 'WARNING_REJECTED') throw error;
      client.warningLog.log('kick_doubles_job', name, 'The other jobs stay buried.');
      break;
    }
    const { kickedJobs } = response;
    kicked += Number(kickedJobs);
    if (Number(kickedJobs) < step) break;
  }
  return kicked;
}

/** @internal */
export async function kickJobs(
  client: Caller,
  ids: number[],
  options?: { steps?: string[] },
): Promise<(HoldfastError | undefined)[]> {
  const steps = toList(KICK_JOBS_OPTIONS.read(options).steps ?? [], 'steps', toText);
  const request = { jobIds: toList(ids, 'ids', toUint64), steps };
  return errorsOf((await client.service.call('kickJobs', request)).results);
}

/** @internal */
export async function deleteJobs(
  client: Caller,
  ids: number[],
  options: { cancelReserved?: boolean },
): Promise<(HoldfastError | undefined)[]> {
  const cancelReserved = optional(
    toFlag,
    DELETE_OPTIONS.read(options).cancelReserved,
    'cancelReserved',
  );
  const request = { jobIds: toList(ids, 'ids', toUint64), cancelReserved };
  return errorsOf((await client.service.call('deleteJobs', request)).results);
}

/** @internal */
export async function reserve<T>(
  client: Caller,
  queues: string | string[],
  options: ReserveOptions,
): Promise<Job<T>[]> {
  const { maxJobs = 1, wait, lease } = RESERVE_OPTIONS.read(options);
  const request = {
    queues: toQueues(queues),
    maxJobs: toUint32(maxJobs, 'maxJobs'),
    wait: optionalDuration(wait, 'wait'),
    lease: optionalDuration(lease, 'lease'),
    worker: identity(),
  };
  const waitMs = toMs(wait ?? 0, 'wait');
  checkSpans({ lease }, request.queues[0] ?? '', client.giveWarning);
  const { jobs = [] } = await client.service.call('reserve', request, { waitMs });
  return jobs.map((message) => {
    const job = new Job<T>(message, new Cancellation(), client);
    job.reporter = client.backend.reporterOf(job);
    return job;
  });
}

/** @internal */
export async function deleteLeased(
  client: Caller & Completer,
  lease: Lease,
  options?: { result?: unknown },
): Promise<void> {
  // As a callback of `map`, it gets an index.
  const { result } = DONE_OPTIONS.read(typeof options === 'object' ? options : undefined);
  const leases = leasesOf(lease);
  if ((lease as Partial<Job>).followUps?.length) return client.complete(lease, [], { result });
  const results = result === undefined ? [] : [encodeResult(result, client.codec)];
  checkResult(results[0], (lease as Partial<Job>).queue ?? '', client.warningLog.log);
  const request = { ...leases, results, worker: nameFor(lease, result) };
  throwFirst((await client.service.call('delete', request)).results);
}

/** @internal */
export async function complete(
  client: Caller,
  lease: Lease,
  followUps: FollowUp[],
  options: CompleteOptions,
): Promise<void> {
  const [held] = leasesOf(lease).leases;
  const { error, mode, delay, result } = COMPLETE_OPTIONS.read(options);
  const ending = mode ?? (error === undefined ? 'delete' : 'fail');
  if (result !== undefined && ending !== 'delete') {
    throw new TypeError("result: only a job that is done has one, so the mode must be 'delete'");
  }
  const all = ending === 'delete' ? [...((lease as Partial<Job>).followUps ?? [])] : [];
  // A warning never rejects a completion.
  const encoder = {
    codec: client.codec,
    inject: client.inject,
    giveWarning: client.warningLog.log,
  };
  toList(followUps, 'followUps', (one, name) => append(all, toFollowUp(one, name, encoder)));
  const failure = failureOf(lease, error);
  const request = {
    lease: held,
    mode: oneOf(ending, 'mode', MODES),
    followUps: all,
    failure,
    delay: optionalDuration(delay, 'delay'),
    result: resultBeside(all, encodeResult(result, client.codec)),
    worker: nameFor(lease, result),
  };
  checkResult(request.result, (lease as Partial<Job>).queue ?? '', client.warningLog.log);
  throwFirst((await client.service.call('complete', request)).results);
}

/** @internal */
export async function release(
  client: Caller,
  lease: Lease,
  options: ReleaseOptions,
): Promise<void> {
  const { error, failed = false, delay, priority, ...holds } = RELEASE_OPTIONS.read(options);
  const failure = failureOf(lease, error);
  const request = {
    ...leasesOf(lease),
    mode: toFlag(failed, 'failed') || failure ? ReleaseMode.FAIL : ReleaseMode.RETURN,
    delay: optionalDuration(delay, 'delay'),
    priority: optional(toUint32, priority, 'priority'),
    failure,
    holdQueue: optionalDuration(holds.holdQueue, 'holdQueue'),
    holdGroup: optionalDuration(holds.holdGroup, 'holdGroup'),
  };
  throwFirst((await client.service.call('release', request)).results);
}

/** @internal */
export async function touch(client: Caller, lease: Lease, length?: Span): Promise<void> {
  const request = { ...leasesOf(lease), lease: optionalDuration(length, 'lease') };
  const leaseMs = toMs(length ?? 0, 'lease');
  checkSpans({ lease: length }, '', client.giveWarning);
  if (leaseMs <= LEASE_MS_MAX) await (lease as Partial<Job>).reporter?.extend(leaseMs);
  const { results } = await client.service.call('touch', request);
  throwFirst(results);
  if (results?.[0]?.cancelRequested) (lease as Partial<Job>).cancel?.(new Error('it was deleted'));
}

/** @internal */
export async function bury(
  client: Caller,
  lease: Lease,
  options: { error?: unknown },
): Promise<void> {
  const { error } = BURY_OPTIONS.read(options);
  const failure = failureOf(lease, error);
  throwFirst((await client.service.call('bury', { ...leasesOf(lease), failure })).results);
}
