// The signal that tells a handler to stop.

/**
 * Why the worker has given the signal of a job.
 * @internal
 */
export type CancelledBy = 'lease' | 'timeout' | 'close';

/**
 * The cancel signal of a job, with the reason why it was given.
 * @internal
 */
export class Cancellation {
  /** Of the first `cancel`, like `by`. */
  reason: Error | undefined;
  by: CancelledBy | undefined;
  private readonly controller = new AbortController();

  get signal(): AbortSignal {
    return this.controller.signal;
  }

  cancel(reason: Error, by?: CancelledBy): void {
    if (this.reason !== undefined) return;
    [this.reason, this.by] = [reason, by];
    this.controller.abort(reason);
  }
}
