// Sends jobs in batches. While a message of a queue is under way, further jobs of that queue
// collect for the next one: nothing waits for a timer, and the order stays.
//
//   enqueue ──▶ waits for room ──▶ buffered ──▶ in a message ──▶ acknowledged
//
// Bounds: 10,000 jobs and 64 MiB between entering the buffer and the answer. Beyond them `add`
// waits. A job's timeout runs from the call of `add` to the end.

import { Deadlines } from '../transport/deadlines';
import { describe } from '../model/duration';
import { HoldfastError, MAY_BE_ADDED, Unavailable, closedError, fromStatus } from '../model/errors';
import type {
  EnqueueRequest,
  EnqueueResponse,
  EnqueueResult as ResultMessage,
} from '../generated/holdfast/v1/enqueue';
import type { JobSpec } from '../generated/holdfast/v1/job';
import { sizeOf } from '../model/job_spec';
import { ITEMS_MAX } from '../model/limits';
import type { CallOptions, Delay } from '../transport/nodes';
import { performance } from '../model/real_time';

export interface EnqueueResult {
  /** Of the new job, or of the earlier one if this is a duplicate. */
  id: number;
  /** Nothing was added, because an earlier job has the same `dedupKey`. */
  duplicate: boolean;
}

/** @internal */
export interface ProducerLimits {
  jobsMax: number;
  bytesMax: number;
}

/** @internal */
export type EnqueueCall = (
  request: EnqueueRequest,
  options: CallOptions,
) => Promise<EnqueueResponse>;

/**
 * Shared by the jobs of one call, which a warning rejects together.
 * @internal
 */
export interface BulkCall {
  rejection?: HoldfastError;
}

interface Pending {
  bulk: BulkCall | undefined;
  queue: string;
  spec: JobSpec;
  bytes: number;
  timeoutMs: number;
  deadline: number;
  sent: boolean;
  settled: boolean;
  resolve(result: EnqueueResult): void;
  reject(error: HoldfastError): void;
}

/** Proxies commonly allow 1 MiB. */
const BYTES_PER_MESSAGE = 900 << 10;

function byCall(batch: Pending[]): Pending[][] {
  const calls: Pending[][] = [];
  for (const [i, job] of batch.entries()) {
    if (job.bulk !== undefined && job.bulk === batch[i - 1]?.bulk) calls.at(-1)?.push(job);
    else calls.push([job]);
  }
  return calls;
}

/** @internal */
export class Producer {
  /** Jobs that have not entered the buffer, oldest first. */
  private waiting: Pending[] = [];
  /** Where `waiting` begins; what is before has entered. */
  private entered = 0;
  private readonly buffers = new Map<string, Pending[]>();
  /** By queue whose messages are under way: what holds them up. */
  private readonly sending = new Map<string, Delay>();
  private jobs = 0;
  private bytes = 0;
  private closed = false;
  private idle: (() => void)[] = [];
  /** Every job without an answer. */
  private readonly unsettled = new Deadlines<Pending>((job) => this.expire(job));

  constructor(
    private readonly enqueue: EnqueueCall,
    private readonly limits: ProducerLimits,
  ) {}

  /** Resolves when the job is on disk on a majority of the nodes. */
  add(queue: string, spec: JobSpec, timeoutMs: number, bulk?: BulkCall): Promise<EnqueueResult> {
    if (this.closed) return Promise.reject(closedError('the client'));
    return new Promise((resolve, reject) => {
      const deadline = performance.now() + timeoutMs;
      const bytes = sizeOf(spec);
      const job: Pending = {
        bulk,
        queue,
        spec,
        bytes,
        timeoutMs,
        deadline,
        sent: false,
        settled: false,
        resolve,
        reject,
      };
      this.unsettled.add(job, deadline);
      this.waiting.push(job);
      this.admit();
    });
  }

  /** Resolves when every job so far is answered; each is, at the latest after its timeout. */
  async close(): Promise<void> {
    this.closed = true;
    if (this.unsettled.size > 0) await new Promise<void>((resolve) => this.idle.push(resolve));
    this.unsettled.tidy();
  }

  private hasRoomFor(job: Pending): boolean {
    if (this.jobs === 0) return true;
    return this.jobs < this.limits.jobsMax && this.bytes + job.bytes <= this.limits.bytesMax;
  }

  private admit(): void {
    for (; this.entered < this.waiting.length; this.entered += 1) {
      const job = this.waiting[this.entered] as Pending;
      if (job.settled) continue;
      if (!this.hasRoomFor(job)) break;
      this.enter(job);
    }
    if (this.entered === this.waiting.length || this.entered > this.limits.jobsMax) {
      this.waiting = this.waiting.slice(this.entered);
      this.entered = 0;
    }
  }

  private enter(job: Pending): void {
    this.jobs += 1;
    this.bytes += job.bytes;
    const buffer = this.buffers.get(job.queue);
    if (buffer === undefined) this.buffers.set(job.queue, [job]);
    else buffer.push(job);
    if (this.sending.has(job.queue)) return;
    const delay = { since: 0 };
    this.sending.set(job.queue, delay);
    // Jobs that are added in the same turn of the event loop share the first message.
    void Promise.resolve().then(() => void this.send(job.queue, delay));
  }

  /** Sends what the queue's buffer has, message by message, until it is empty. */
  private async send(queue: string, delay: Delay): Promise<void> {
    for (;;) {
      const batch = this.takeBatch(queue);
      if (batch.length === 0) break;
      for (const job of batch) if (job.bulk?.rejection) this.refuse(job, job.bulk.rejection);
      const open = batch.filter((job) => !job.settled);
      if (open.length > 0) await this.sendBatch(queue, open, delay);
      for (const job of batch) this.bytes -= job.bytes;
      this.jobs -= batch.length;
      this.admit();
    }
    this.sending.delete(queue);
  }

  private takeBatch(queue: string): Pending[] {
    const buffer = this.buffers.get(queue) ?? [];
    let count = 0;
    let bytes = 0;
    for (const job of buffer) {
      bytes += job.bytes;
      if (count > 0 && (count === ITEMS_MAX || bytes > BYTES_PER_MESSAGE)) break;
      count += 1;
    }
    // A call that may be rejected starts the next message, rather than lose only its second half.
    const cut = buffer[count]?.bulk;
    if (cut !== undefined) count = buffer.findIndex((job) => job.bulk === cut) || count;
    const rest = buffer.slice(count);
    if (rest.length > 0) this.buffers.set(queue, rest);
    else this.buffers.delete(queue);
    return buffer.slice(0, count);
  }

  private async sendBatch(queue: string, batch: Pending[], delay: Delay): Promise<void> {
    for (const job of batch) job.sent = true;
    const last = Math.max(...batch.map((job) => job.deadline));
    const timeoutMs = Math.max(1, last - performance.now());
    delay.since = Math.max(...batch.map((job) => job.deadline - job.timeoutMs));
    try {
      const request = { queue, jobs: batch.map((job) => job.spec) };
      const { results = [] } = await this.enqueue(request, { timeoutMs, delay });
      delay.cause = undefined;
      batch.forEach((job, i) => this.answer(job, results[i]));
    } catch (error) {
      if (error instanceof HoldfastError && error.reason === 'WARNING_REJECTED') {
        return this.afterRejection(queue, batch, error, delay);
      }
      const others = this.withoutInvalid(batch, error);
      if (others.length > 0) return this.sendBatch(queue, others, delay);
    }
  }

  /** A warning rejects a whole message. Sends each call again alone, so that only its own fails. */
  private async afterRejection(
    queue: string,
    batch: Pending[],
    error: HoldfastError,
    delay: Delay,
  ): Promise<void> {
    const calls = byCall(batch);
    if (calls.length === 1 || !error.outcomeKnown) {
      if (calls.length === 1 && batch[0]?.bulk) batch[0].bulk.rejection = error;
      for (const job of batch) this.refuse(job, error);
      return;
    }
    for (const job of batch) job.sent = false;
    for (const call of calls) {
      const open = call.filter((job) => !job.settled);
      if (open.length > 0) await this.sendBatch(queue, open, delay);
    }
  }

  /**
   * A message is refused as a whole if one of its jobs is invalid. Rejects that one, or all if the
   * error is another or they may have been added. Returns those that can be sent again.
   */
  private withoutInvalid(batch: Pending[], error: unknown): Pending[] {
    const field = error instanceof HoldfastError && error.outcomeKnown ? error.field : undefined;
    const index = /^jobs\[(\d+)\]/.exec(field ?? '')?.[1];
    const invalid = index === undefined ? batch : batch.slice(Number(index), Number(index) + 1);
    for (const job of invalid) this.refuse(job, error as HoldfastError);
    return batch.filter((job) => !invalid.includes(job));
  }

  private answer(job: Pending, result: ResultMessage | undefined): void {
    if (result === undefined) this.refuse(job, fromStatus({ message: 'the answer has no result' }));
    else if (result.error !== undefined) this.refuse(job, fromStatus(result.error));
    else {
      job.resolve({ id: Number(result.jobId), duplicate: result.deduplicated ?? false });
      this.settled(job);
    }
  }

  private refuse(job: Pending, error: HoldfastError): void {
    job.reject(error);
    this.settled(job);
  }

  /** A job can be settled twice, by its deadline and by a late answer. The first one counts. */
  private settled(job: Pending): void {
    job.settled = true;
    this.unsettled.delete(job);
    if (this.unsettled.size > 0) return;
    for (const resolve of this.idle.splice(0)) resolve();
  }

  /** A job that was sent may still be added. */
  private expire(job: Pending): void {
    const cause = this.sending.get(job.queue)?.cause;
    const why = cause === undefined ? '' : `: ${cause.message}`;
    const doubt = job.sent ? MAY_BE_ADDED : '';
    const message = `the job was not acknowledged within ${describe(job.timeoutMs)}${why}${doubt}`;
    const reason = job.sent ? 'OUTCOME_UNKNOWN' : 'NODE_UNAVAILABLE';
    const options = { reason, code: 'DEADLINE_EXCEEDED', retryable: true, outcomeKnown: !job.sent };
    this.refuse(job, new Unavailable(message, { ...options, cause }));
  }
}
