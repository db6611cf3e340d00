// The waits of a client: each follows one job until it ends, or until it has new progress.

import type { Codec } from '../model/codec';
import { type Span, toMs } from '../model/duration';
import { HoldfastError, closedError, withHistoryHint } from '../model/errors';
import { JOB_HINTS } from '../model/foreign_options';
import {
  type Job as JobMessage,
  JobOutcome as OutcomeMessage,
  JobState,
  type JobKey,
} from '../generated/holdfast/v1/job';
import { type JobInfo, type Progress, toJobInfo } from '../job/job_info';
import { ENQUEUE_OPTIONS, type EnqueueOptions } from '../model/job_spec';
import { OptionNames } from '../model/options';
import { optional, show, toFunction } from '../model/values';
import { JobFailed, ResultLost, WaitTimeout } from './wait_errors';

export interface WaitOptions {
  /** How long to wait. By default, without a limit. */
  timeout?: Span;
  /** Ends the wait with its reason. The job goes on. */
  signal?: AbortSignal | undefined;
  /** Gets each new progress. What it throws ends the wait. */
  onProgress?: (progress: Progress) => unknown;
}

/** `timeout` is for the enqueue and the wait together. */
export type EnqueueAndWaitOptions = Omit<EnqueueOptions, 'timeout'> & WaitOptions;

/** @internal */
export const ENQUEUE_AND_WAIT_OPTIONS = new OptionNames<EnqueueAndWaitOptions>(
  'enqueueAndWait',
  [...ENQUEUE_OPTIONS.known, 'signal', 'onProgress'],
  JOB_HINTS,
);

export interface WaitForProgressOptions extends Omit<WaitOptions, 'onProgress'> {
  /** The progress that the caller has seen. By default any progress is new. */
  after?: Progress | undefined;
}

/**
 * What a wait is after.
 * @internal
 */
export interface Question {
  /** 0 until the job is enqueued, or found by its key. */
  id: number;
  /** If set, asks without a wait for the job that has this key, in place of `id`. */
  key?: JobKey | undefined;
  /** The job is known to have existed. */
  seen: boolean;
  /** The version of the last progress; 0: none. Undefined: progress is of no interest. */
  knownProgress: number | undefined;
  /** By the clock of the watch. Infinity: none. */
  readonly deadline: number;
  readonly signal: AbortSignal;
}

/**
 * The view of one wait on a cluster, or on the fake.
 * @internal
 */
export interface Watch {
  /** In milliseconds. */
  now(): number;
  /** The job when it has changed, or after a while. Undefined: no answer came by the deadline. */
  next(question: Question): Promise<JobMessage | undefined>;
  close(): void;
}

/** @internal */
export interface Wait extends WaitOptions {
  /** A job's id or key, or a function that enqueues the job. */
  job: number | JobKey | (() => Promise<number>);
  /** Ends at the first progress whose version is not this. */
  untilProgress?: number;
}

function toSignal(signal: AbortSignal, name: string): AbortSignal {
  if (typeof signal.addEventListener === 'function') return signal;
  throw new TypeError(`${name}: ${show(signal)} is not an AbortSignal`);
}

/**
 * Returns the result of a job that has ended, or throws why there is none.
 * @internal
 */
export function resultOf(job: JobInfo): unknown {
  if (job.outcome !== 'done' && job.outcome !== 'unknown') throw new JobFailed(job);
  const isKept = job.outcome === 'done' && job.keptUntil !== undefined;
  if (isKept && job.resultLost === undefined) return job.result;
  throw new ResultLost(job);
}

/** @internal */
export class Waits {
  private readonly open = new Set<AbortController>();
  /** Node warns about a signal with many listeners, so the waits of one signal share one. */
  private readonly bySignal = new WeakMap<AbortSignal, Set<AbortController>>();
  private closed = false;

  constructor(
    private readonly watch: () => Watch,
    private readonly codec: Codec,
  ) {}

  /** Resolves with the job when it is finished or buried, or has the progress that is wanted. */
  async run(wait: Wait): Promise<JobInfo> {
    const timeoutMs = optional(toMs, wait.timeout, 'timeout') ?? Infinity;
    const wantsProgress = optional(toFunction, wait.onProgress, 'onProgress') !== undefined;
    const given = optional(toSignal, wait.signal, 'signal');
    given?.throwIfAborted();
    if (this.closed) throw closedError('the client');
    const watch = this.watch();
    const stop = new AbortController();
    const { signal } = stop;
    const sharing = given && this.waitsOf(given).add(stop);
    this.open.add(stop);
    const question: Question = {
      id: 0,
      seen: typeof wait.job === 'number' && Boolean(wait.untilProgress),
      knownProgress: wait.untilProgress ?? (wantsProgress ? 0 : undefined),
      deadline: watch.now() + timeoutMs,
      signal,
    };
    try {
      return await new Promise((resolve, reject) => {
        signal.addEventListener('abort', () => reject(signal.reason as Error));
        this.follow(wait, watch, question, timeoutMs).then(resolve, reject);
      });
    } catch (error) {
      if (error instanceof HoldfastError && question.id > 0) error.jobId ??= question.id;
      throw error;
    } finally {
      this.open.delete(stop);
      sharing?.delete(stop);
      watch.close();
    }
  }

  close(): void {
    this.closed = true;
    for (const stop of this.open) stop.abort(closedError('the client'));
  }

  private waitsOf(signal: AbortSignal): Set<AbortController> {
    const known = this.bySignal.get(signal);
    if (known !== undefined) return known;
    const waits = new Set<AbortController>();
    this.bySignal.set(signal, waits);
    signal.addEventListener('abort', () => waits.forEach((stop) => stop.abort(signal.reason)));
    return waits;
  }

  private async follow(
    wait: Wait,
    watch: Watch,
    question: Question,
    timeoutMs: number,
  ): Promise<JobInfo> {
    const enqueues = typeof wait.job === 'function';
    const key = typeof wait.job === 'object' ? wait.job : undefined;
    if (typeof wait.job === 'number') question.id = wait.job;
    if (typeof wait.job === 'function') question.id = await wait.job();
    question.key = key;
    question.seen ||= enqueues;
    for (;;) {
      question.signal.throwIfAborted();
      const message = await watch.next(question).catch((error: unknown) => {
        return afterRefusal(error, question);
      });
      if (message === undefined) throw new WaitTimeout(question.id, timeoutMs);
      question.seen = true;
      const job = toJobInfo(message, this.codec);
      // The wait goes on by id, because a job that ends during a failover may free its key. Only
      // the key leads to the successor of a job that has left no record.
      const lostTrack = !job.successorId && ['replaced', 'unknown'].includes(job.outcome ?? '');
      question.key = lostTrack && question.key === undefined ? key : undefined;
      question.id = job.successorId ?? job.id;
      if (job.successorId !== undefined || question.key !== undefined) continue;
      if (job.state === 'finished' || job.state === 'buried') return job;
      const { knownProgress } = question;
      if (job.progress && knownProgress !== undefined && job.progress.version !== knownProgress) {
        if (wait.untilProgress !== undefined) return job;
        question.knownProgress = job.progress.version;
        await wait.onProgress?.(job.progress);
      }
      if (watch.now() >= question.deadline) throw new WaitTimeout(question.id, timeoutMs);
    }
  }
}

/** A job that was there and is gone has finished without a record. Rethrows other errors. */
function afterRefusal(error: unknown, question: Question): JobMessage {
  const { id, seen, knownProgress } = question;
  if (!(error instanceof HoldfastError) || error.reason !== 'JOB_NOT_FOUND') throw error;
  if (!seen && !knownProgress) throw withHistoryHint(error);
  return { id: BigInt(id), state: JobState.FINISHED, end: { outcome: OutcomeMessage.UNKNOWN } };
}
