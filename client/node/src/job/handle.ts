// What `job.call` and `job.map` return.

import type { ChildFailed } from './child_failed';

/**
 * The result of `job.call` or `job.map`. Use it as a promise. If the children have not all ended,
 * awaiting it suspends the job, and the `await` never continues in this run of the handler.
 *
 * It causes no unhandled rejection. If the handler returns without having asked for the result of a
 * failed call, the job ends as if the handler had thrown that ChildFailed.
 */
export type Handle<R = unknown> = Promise<R>;

/**
 * What a handle needs of its run.
 * @internal
 */
export interface HandleOwner {
  /** No result may reach the handler any more. */
  readonly isOver: boolean;
  /** Suspends the job unless `isFinished`. Throws if the handler may not wait here. */
  awaited(isFinished: boolean): void;
  delivered(failure: ChildFailed): void;
}

const RESOLVED = Promise.resolve();

/** @internal */
export function ignore(): void {
  // The outcome is read elsewhere.
}

/**
 * A new promise each time, because a shared one would keep every suspended handler in memory.
 * @internal
 */
export function never<T>(): Promise<T> {
  return new Promise(ignore);
}

/** @internal */
export class CallHandle<R> implements Handle<R> {
  private value: { of: R } | undefined;

  /** `read` decodes the result. Undefined: the call has not ended. */
  constructor(
    private readonly owner: HandleOwner,
    private readonly read?: () => R,
    private readonly failure?: ChildFailed,
  ) {}

  get [Symbol.toStringTag](): string {
    return this.read === undefined ? 'unfinished' : 'finished';
  }

  then<A = R, B = never>(
    fulfilled?: ((value: R) => A | PromiseLike<A>) | null,
    rejected?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    const { owner, read, failure } = this;
    owner.awaited(read !== undefined);
    if (read === undefined) return never();
    // The failure only passes through, so nobody has asked for it yet.
    if (failure !== undefined && !rejected) return this as Promise<unknown> as Promise<B>;
    // One microtask later, Promise.all has asked all its handles, and any of them may suspend.
    return RESOLVED.then(() => {
      if (owner.isOver) return never<R>();
      if (failure === undefined) return (this.value ??= { of: read() }).of;
      owner.delivered(failure);
      throw failure;
    }).then(fulfilled, rejected);
  }

  catch<B = never>(rejected?: ((reason: unknown) => B | PromiseLike<B>) | null): Promise<R | B> {
    return this.then(undefined, rejected);
  }

  finally(last?: (() => void) | null): Promise<R> {
    const promise = Promise.resolve<R>(this).finally(last);
    if (this.failure !== undefined) promise.catch(ignore);
    return promise;
  }
}
