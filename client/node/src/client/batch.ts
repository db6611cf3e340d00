// Adds jobs that are counted together, and closes their batch only if it has them all.

import { HoldfastError } from '../model/errors';
import type { EnqueueRequest, EnqueueResponse } from '../generated/holdfast/v1/enqueue';
import type { BatchSpec } from '../generated/holdfast/v1/job';
import type { EnqueueOptions } from '../model/job_spec';
import type { CallOptions, Service } from '../transport/nodes';
import type { EnqueueCall, EnqueueResult } from './producer';

/**
 * Encodes jobs and sends them in order, by the call that it was made with.
 * @internal
 */
export interface Sender {
  one(data: unknown, options: EnqueueOptions | undefined): Promise<EnqueueResult>;
  many(items: Iterable<unknown>, options: EnqueueOptions | undefined): Promise<EnqueueResult[]>;
}

/** `Client.batch` makes one. */
export class Batch {
  readonly queue: string;
  readonly name: string;
  private duplicateJobs = 0;
  private readonly sender: Sender;
  private readonly adding = new Set<Promise<unknown>>();
  private failure: { cause: unknown } | undefined;
  private opened = false;
  private closed = false;
  private closing: Promise<void> | undefined;

  /** @internal */
  constructor(
    private readonly service: Service,
    queue: string,
    private readonly spec: BatchSpec,
    toSender: (call: EnqueueCall) => Sender,
  ) {
    this.queue = queue;
    this.name = spec.name ?? '';
    this.sender = toSender((request, options) => this.enqueue(request, options));
  }

  /** How many of the jobs given to this object had a dedup key that was already taken. */
  get duplicates(): number {
    return this.duplicateJobs;
  }

  /**
   * Opens the batch, as the first add would. False: a batch of this name is already closed. A
   * handler that runs again learns from this whether an earlier attempt has added all jobs.
   */
  async open(): Promise<boolean> {
    try {
      await this.ensureOpen();
    } catch (error) {
      if ((error as HoldfastError).reason !== 'BATCH_CLOSED') throw error;
      this.closed = true;
    }
    return !this.closed;
  }

  /** Adds a job as `Client.enqueue` does, and resolves with its id. */
  async add(data?: unknown, options?: EnqueueOptions): Promise<number> {
    return (await this.watch(() => this.sender.one(data, options))).id;
  }

  /** Adds jobs as `Client.enqueueMany` does. Opens the batch even if there are none. */
  async addMany(items: Iterable<unknown>, options?: EnqueueOptions): Promise<number[]> {
    return this.watch(async () => {
      const added = await this.sender.many(items, options);
      await this.ensureOpen();
      return added.map(({ id }) => id);
    });
  }

  /**
   * Waits for the adds, then lets the batch end when its jobs have ended. From now on, only they
   * can add more.
   *
   * If an add has failed, this rejects with BATCH_INCOMPLETE and the batch stays open, so that no
   * follow-up takes a part for the whole. Cancel it, or go on with a new Batch of the same name.
   */
  close(): Promise<void> {
    this.closing ??= this.end().catch((error: unknown) => {
      this.closing = undefined;
      throw error;
    });
    return this.closing;
  }

  private async end(): Promise<void> {
    while (this.adding.size > 0) await Promise.allSettled(this.adding);
    if (this.failure !== undefined) {
      const message =
        `the batch '${this.name}' of ${this.queue} stays open, because an add has failed; ` +
        'cancel the batch, or go on with a new Batch object';
      const facts = { reason: 'BATCH_INCOMPLETE', code: 'FAILED_PRECONDITION' };
      throw new HoldfastError(message, { ...facts, ...this.failure });
    }
    const batch = { ...(this.opened ? { name: this.name } : this.spec), close: true };
    if (!this.closed) await this.call({ batch });
    this.closed = true;
  }

  private async watch<T>(add: () => Promise<T>): Promise<T> {
    const adding = add();
    this.adding.add(adding);
    try {
      return await adding;
    } catch (cause) {
      this.failure ??= { cause };
      throw cause;
    } finally {
      this.adding.delete(adding);
    }
  }

  private async enqueue({ jobs }: EnqueueRequest, options: CallOptions): Promise<EnqueueResponse> {
    await this.ensureOpen(options);
    const answer = await this.call({ jobs, batch: { name: this.name } }, options);
    this.duplicateJobs += answer.results?.filter((result) => result.deduplicated).length ?? 0;
    return answer;
  }

  private async ensureOpen(options?: CallOptions): Promise<void> {
    if (this.opened) return;
    await this.call({ batch: this.spec }, options);
    this.opened = true;
  }

  private call(request: EnqueueRequest, options?: CallOptions): Promise<EnqueueResponse> {
    return this.service.call('enqueue', { ...request, queue: this.queue }, options);
  }
}
