// A job in the hands of a handler.

import * as rules from '../model/rules';
import { format } from 'node:util';
import { AttemptNotes } from './attempt_notes';
import type { Cancellation } from './cancellation';
import { PLAIN_JSON } from '../model/codec';
import { DurableJob } from './workflow/durable_job';
import { fromDuration, fromTimestamp, toDuration, toTimestamp } from '../model/duration';
import type { Report } from './events';
import { type FollowUpOptions, append, encodeFollowUp } from '../model/follow_ups';
import type { FollowUp, Job as JobMessage, WorkResult } from '../generated/holdfast/v1/job';
import type { Encoder } from '../model/item';
import { checkNewJob } from '../model/job_rules';
import { setOrigin } from '../model/json_numbers';
import { type Relayed, type Reporter, deliver, toReported } from './progress';
import { encodeReturned } from '../model/results';
import {
  type JobEnvelope,
  type TypedAttribute,
  envelopeOf,
  fromTypedMessages,
  toTypedMessages,
} from '../model/typed_attributes';
import type { Warn } from '../model/warning_log';
import type { WarningCode } from '../model/warning_table';
import { type BatchInfo, type JobOrigin, toBatchInfo, toOrigin } from '../model/workflow_info';
import { performance, setImmediate } from '../model/real_time';

/**
 * What a job needs of its client or worker.
 * @internal
 */
export interface JobHost extends Omit<Encoder, 'giveWarning'> {
  readonly report?: Report;
  readonly warningLog: { readonly log: Warn };
}

/** A longer turn of the event loop is real work, and not only a replay. */
const BLOCKED_MS = 250;

export class Job<T = unknown> extends DurableJob {
  /** Below 2^53. */
  readonly id: number;
  readonly queue: string;
  /** How often the job was handed out, including this time. */
  readonly attempt: number;
  /** How often it failed before. */
  readonly failures: number;
  readonly priority: number;
  readonly attributes: Readonly<Record<string, string>>;
  /**
   * The attributes that are not plain text.
   *
   * Each value is a Buffer. Text of the type `String` is in `attributes`, up to 16 KiB in total.
   */
  readonly typedAttributes: Readonly<Record<string, TypedAttribute>>;
  /** Of a job from SQS. Undefined: it has none. */
  readonly envelope: JobEnvelope | undefined;
  /** As enqueued. Undefined: it has none. */
  readonly group: string | undefined;
  /** The name of the batch that it belongs to. Undefined: none. */
  readonly batch: string | undefined;
  /** The job that waits for this child, and the name of its step. Undefined: it is not a child. */
  readonly parentId: number | undefined;
  readonly stepName: string | undefined;
  /** Where a dead letter came from. Undefined: it is not one. */
  readonly origin: JobOrigin | undefined;
  /** For the `onSuccess` or `onEnd` job of a batch: its final counts. */
  readonly endedBatch: BatchInfo | undefined;
  /** Exactly what was enqueued, or passed to `restart`. */
  readonly body: Buffer;
  /**
   * Rises each time the job is handed out. If your store keeps the largest token of each job and
   * refuses smaller ones, a worker that lost its lease cannot overwrite newer results.
   */
  readonly token: bigint;
  readonly createdAt: Date;
  /** @internal Those that count toward its attempts. A stored step resets them. */
  countedFailures: number;
  /** @internal Its losses since it last stored a value. */
  countedLosses: number;
  /** @internal The beginning of its step keys, if its parent has set one. */
  readonly path: string | undefined;
  /** @internal */
  readonly leaseMs: number;
  /** @internal */
  readonly followUps: FollowUp[] = [];
  /**
   * Its handler has ended, so a follow-up would be lost.
   * @internal
   */
  ended = false;
  /** @internal */
  hasSucceeded = false;
  /** @internal Set if its handler has started work in this turn of the event loop. */
  hasWorkLeft: (() => boolean) | undefined;
  /** @internal The last one that its handler is known to have created. */
  lastVerdict: object | undefined;
  /** @internal Its record or its parent gets the result. */
  readonly keepsResult: boolean;
  /**
   * It keeps a record, or a later enqueue with its dedup key may ask for one.
   * @internal
   */
  readonly needsResult: boolean;
  /**
   * What a child process has returned, and the result that it has made of the original.
   * @internal
   */
  encoded: { value: unknown; result: WorkResult } | undefined;
  /** @internal */
  reporter: Reporter | undefined;
  /** @internal */
  readonly encoder: Encoder;
  /** @internal */
  readonly cancellation: Cancellation;
  /** @internal */
  notes: AttemptNotes | undefined;
  /**
   * Its handler gets many jobs.
   * @internal
   */
  canFail = false;
  /** @internal */
  failure: { error: unknown } | undefined;
  private readonly report: Report | undefined;
  /** @internal It has stored steps, and its handler has not started a new one yet. */
  isReplaying = false;
  /** When a replay began to hold back its progress. */
  private heldSince: number | undefined;
  private parsed: { data: T } | undefined;

  /** @internal */
  constructor(message: JobMessage, cancellation: Cancellation, host: JobHost) {
    super();
    this.id = Number(message.id);
    this.queue = message.queue ?? '';
    this.attempt = message.attempts ?? 1;
    this.failures = this.countedFailures = message.failures ?? 0;
    this.countedLosses = message.losses ?? 0;
    this.priority = message.priority ?? 0;
    this.attributes = message.attributes ?? {};
    if (message.parentId && rules.PATH_ATTRIBUTE in this.attributes) {
      const { [rules.PATH_ATTRIBUTE]: path, ...own } = this.attributes;
      [this.path, this.attributes] = [path, own];
    }
    this.typedAttributes = fromTypedMessages(message.typedAttributes);
    this.envelope = envelopeOf(message);
    this.group = message.group || undefined;
    this.batch = message.batch || undefined;
    this.parentId = message.parentId ? Number(message.parentId) : undefined;
    this.stepName = message.step || undefined;
    this.origin = message.origin && toOrigin(message.origin);
    this.endedBatch = message.endedBatch && toBatchInfo(message.endedBatch);
    this.body = message.body ?? Buffer.alloc(0);
    this.token = message.lease?.token ?? 0n;
    this.createdAt = fromTimestamp(message.createTime) ?? new Date(0);
    this.leaseMs = fromDuration(message.leaseDuration);
    this.needsResult = Boolean(message.keepsRecord || message.dedupKey);
    this.keepsResult = Boolean(message.keepsRecord || message.parentId);
    this.cancellation = cancellation;
    // A warning never fails a job.
    this.encoder = { codec: host.codec, inject: host.inject, giveWarning: host.warningLog.log };
    this.report = host.report;
  }

  /**
   * Aborted when the job is cancelled, the lease is lost, the timeout is over or the worker is
   * closing. A handler that returns after that has not succeeded, unless it returns Skip.
   */
  get signal(): AbortSignal {
    // Node creates a signal when it is first read, which costs more than decoding the job.
    return this.cancellation.signal;
  }

  /**
   * The body, decoded when first read. Without a codec, throws a SyntaxError unless it is JSON.
   *
   * Reading a field with an integer that JavaScript would round throws a RangeError. To accept the
   * rounding, call `JSON.parse(job.body)`. Logging or enqueueing the data keeps the exact digits.
   */
  get data(): T {
    return this.decode();
  }

  /**
   * Notes a job to add when this one is done: both happen together, and exactly once. If the
   * handler does not succeed, nothing is added. A job can have 10,000 follow-ups, of 15 MiB in
   * all. Throws a TypeError or a RangeError for a follow-up that no server would accept.
   *
   * Call it before work that must not be repeated. Only the server knows its limit for bodies, so a
   * body between that limit and 64 MiB fails the job after the handler has ended.
   */
  followUp(queue: string, data?: unknown, options?: FollowUpOptions): void {
    this.durable?.control.refuseInStep('job.followUp');
    this.refuseIfEnded('a follow-up');
    const next = encodeFollowUp(queue, data, options, this.encoder);
    if (next.joinBatch && this.batch !== undefined && next.queue !== this.queue) {
      throw new TypeError(`joinBatch: the batch is in ${this.queue}, not in ${queue}`);
    }
    checkNewJob(next.queue ?? '', next.job ?? {});
    append(this.followUps, next);
  }

  /**
   * Says how far the job has come: a fraction from 0 to 1, a text of up to 1 KiB, or both. Call it
   * as often as you like. It does not block, and the server gets the latest one once a second.
   *
   * That also works while the handler blocks the event loop. It renews the lease, but keeps a
   * longer one that `touch` has set.
   */
  progress(fraction: number | null | undefined, text?: string): void {
    this.warnIfDone('progress');
    this.note({ progress: toReported(fraction, text) });
  }

  /**
   * Writes a line, formatted as by `console.log`, with the job's id and queue. The line goes to
   * `onEvent` as the event `log`, or else to standard output.
   *
   * While the job runs in a Worker, the server gets the last 4 KiB of lines about every two
   * seconds, for `getJob` and the console. That also works while the handler blocks the event loop.
   * If this attempt fails, the stack in its failure record ends with the last progress and those
   * lines.
   */
  log(text: unknown, ...more: unknown[]): void {
    this.note({ log: format(text, ...more) });
  }

  /**
   * In a handler of `Worker.jobs`, fails only this job when the call ends. Takes anything that a
   * handler of one job can throw, including Retry, Snooze, Bury and Skip. The first error counts.
   *
   * Elsewhere it throws a TypeError.
   */
  fail(error: unknown = new Error('the handler gave no reason')): void {
    if (!this.canFail) {
      const instead = 'throw the error, or pass it to release';
      throw new TypeError(`job.fail is only for handlers of Worker.jobs; ${instead}`, {
        cause: error,
      });
    }
    this.refuseIfEnded('a failure');
    this.failure ??= { error };
  }

  /**
   * Takes a report from the handler, here or in a child process.
   * @internal
   */
  note(message: Relayed): void {
    if ('log' in message) {
      this.report?.({ kind: 'log', message: `${this.describe()}: ${message.log}`, job: this });
    }
    if (this.ended) return;
    (this.notes ??= new AttemptNotes()).add(message);
    if (!('progress' in message) || !this.isReplaying) return deliver(message, this.reporter);
    // A replay passes its old reports in one turn of the event loop, and only the last one is true.
    if (this.heldSince !== undefined) {
      if (performance.now() - this.heldSince > BLOCKED_MS) deliver(message, this.reporter);
      return;
    }
    this.heldSince = performance.now();
    setImmediate(() => {
      this.heldSince = undefined;
      const progress = this.ended ? undefined : this.notes?.progress;
      if (progress !== undefined) this.reporter?.report(progress);
    });
  }

  /** @internal */
  decode(): T {
    if (this.parsed !== undefined) return this.parsed.data;
    this.parsed = { data: this.encoder.codec.decode(this.body) as T };
    setOrigin(this.parsed.data, this.queue, this.encoder.giveWarning);
    return this.parsed.data;
  }

  /**
   * For the value that its handler has returned. Undefined: the server needs none. Never throws.
   * @internal
   */
  toResult(value: unknown): WorkResult | undefined {
    if (!this.needsResult) return undefined;
    if (this.encoded && Object.is(value, this.encoded.value)) return this.encoded.result;
    return encodeReturned(value, this.encoder.codec, this.parentId);
  }

  /**
   * A child process can parse the body itself.
   * @internal
   */
  get isUnreadJson(): boolean {
    return this.parsed === undefined && this.encoder.codec === PLAIN_JSON;
  }

  /**
   * What a child process builds the same job from.
   * @internal
   */
  get message(): JobMessage {
    const { queue, attempt: attempts, failures, priority, attributes, body, token } = this;
    const times = {
      createTime: toTimestamp(this.createdAt.getTime()),
      leaseDuration: toDuration(this.leaseMs),
    };
    const id = BigInt(this.id);
    return {
      id,
      queue,
      attempts,
      failures,
      priority,
      attributes,
      typedAttributes: toTypedMessages(this.typedAttributes),
      envelope: this.envelope,
      group: this.group,
      batch: this.batch,
      parentId: BigInt(this.parentId ?? 0),
      step: this.stepName,
      body,
      lease: { token },
      ...times,
    };
  }

  /** @internal */
  cancel(reason: Error): void {
    this.cancellation.cancel(reason);
  }

  /** For logs: `job 17 of mail`. */
  describe(): string {
    return `job ${this.id} of ${this.queue}`;
  }

  /** @internal */
  logWarning(code: WarningCode, detail: string): void {
    this.encoder.giveWarning(code, this.queue, detail);
  }

  private warnIfDone(what: string): void {
    if (!this.hasSucceeded) return;
    this.logWarning('work_left_running', `Job ${this.id} reported ${what} after its end.`);
  }

  private refuseIfEnded(what: string): void {
    if (!this.ended) return;
    this.warnIfDone(what);
    throw new Error(`the handler of ${this.describe()} has ended: it is too late for ${what}`);
  }
}
