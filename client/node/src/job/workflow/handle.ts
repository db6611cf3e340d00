// What the methods of a workflow return. Unlike a promise, a handle knows whether it is awaited.

import type { Wait } from './wait';

/**
 * A result that a workflow can wait for. Use it as a promise. When every branch of the handler
 * waits, the job is suspended, and those `await`s never continue in this run.
 *
 * It causes no unhandled rejection. If the handler returns without having asked for the result of a
 * failed step or call, the job ends as if the handler had thrown that error.
 */
export type Handle<R = unknown> = Promise<R>;

/** The handle of a call or a map. */
export interface CallHandle<R = unknown> extends Promise<R> {
  /**
   * See CancellableHandle. It always exists, and is optional only so that a variable or an array
   * that begins with a call can also hold other promises. Only the type `any` lets you call an
   * optional member without `?.`.
   */
  // eslint-disable-next-line @typescript-eslint/no-explicit-any
  cancel?: any;
}

/** The handle of a timer or a receive. Those of calls and maps behave the same. */
export interface CancellableHandle<R = unknown> extends Promise<R> {
  /**
   * Cancels its unfinished children, its timer or its receive. It then never fails or delays the
   * job, unless you await it. A call rejects with ChildFailed once its child has stopped, or
   * resolves if the child was faster. A timer or a receive rejects with an error named
   * `AbortError`.
   */
  cancel(): void;
}

/**
 * What a handle needs of its run.
 * @internal
 */
export interface HandleOwner {
  /** Throws if the handler may not wait here. */
  awaited(wait: Wait): Promise<unknown>;
  cancel(wait: Wait): void;
  /** The handler, an `await` or a combinator has read the `then` of a handle. */
  touched(wait: Wait): void;
}

/** @internal */
export function ignore(): void {
  // The outcome is read elsewhere.
}

/**
 * A new promise each time, because a shared one would keep every suspended handler in memory.
 * @internal
 */
export function never<T>(): CancellableHandle<T> {
  return Object.assign(new Promise<T>(ignore), { cancel: ignore });
}

/** @internal */
abstract class Thenable<R> implements Promise<R> {
  declare readonly [Symbol.toStringTag]: string;

  constructor(
    readonly owner: HandleOwner,
    readonly wait: Wait,
  ) {}

  /** A combinator reads this from all its arguments before it calls any. That shows the group. */
  get then(): Promise<R>['then'] {
    this.owner.touched(this.wait);
    // eslint-disable-next-line @typescript-eslint/unbound-method -- it is called on this object
    return this.chain;
  }

  /** Spies and tracing wrappers assign to `then`. */
  set then(value: Promise<R>['then']) {
    Object.defineProperty(this, 'then', { value, writable: true, configurable: true });
  }

  catch<B = never>(rejected?: ((reason: unknown) => B | PromiseLike<B>) | null): Promise<R | B> {
    this.wait.noteChain();
    this.wait.isCaught = true;
    return this.chain(undefined, rejected);
  }

  finally(last?: (() => void) | null): Promise<R> {
    return new Derived(this.owner, this.wait, this.subscribe().finally(last));
  }

  private chain<A = R, B = never>(
    fulfilled?: ((value: R) => A | PromiseLike<A>) | null,
    rejected?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    const promise = this.subscribe().then(fulfilled, rejected);
    if (!rejected) return new Derived(this.owner, this.wait, promise);
    this.wait.isAsked = true;
    return promise;
  }

  protected abstract subscribe(): Promise<R>;
}

// For wrappers that test `instanceof Promise`.
Object.setPrototypeOf(Thenable.prototype, Promise.prototype);

/** A promise that a handle's failure would only pass through, so nobody has asked for it yet. */
class Derived<R> extends Thenable<R> {
  private isUsed = false;

  constructor(
    owner: HandleOwner,
    wait: Wait,
    private readonly promise: Promise<R>,
  ) {
    super(owner, wait);
    wait.noteChain();
    wait.openChains += 1;
    promise.then(
      (value) => {
        wait.openChains -= 1;
        wait.hasChainedValue ||= value !== undefined;
      },
      (error: unknown) => {
        wait.openChains -= 1;
        if (!this.isUsed && error !== wait.rejection?.error) throw error;
      },
    );
  }

  protected subscribe(): Promise<R> {
    this.isUsed = true;
    return this.promise;
  }
}

/** @internal */
export class WaitHandle<R> extends Thenable<R> implements CancellableHandle<R> {
  cancel(): void {
    this.owner.cancel(this.wait);
  }

  protected subscribe(): Promise<R> {
    return this.owner.awaited(this.wait) as Promise<R>;
  }
}
