// What the methods of a workflow return. Unlike a promise, a handle knows whether it is awaited.

import { noteUse, sources } from './race_watch';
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

  constructor(readonly wait: Wait) {
    if (wait.loseRace) sources.set(this, { wait, isBare: this instanceof WaitHandle });
  }

  then<A = R, B = never>(
    fulfilled?: ((value: R) => A | PromiseLike<A>) | null,
    rejected?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    const promise = this.subscribe().then(fulfilled, rejected);
    if (!rejected) return new Derived(this.wait, promise);
    this.wait.isAsked = true;
    if (this.wait.loseRace) sources.set(promise, { wait: this.wait, isBare: false });
    return promise;
  }

  catch<B = never>(rejected?: ((reason: unknown) => B | PromiseLike<B>) | null): Promise<R | B> {
    this.wait.noteChain();
    this.wait.isCaught = true;
    return this.then(undefined, rejected);
  }

  finally(last?: (() => void) | null): Promise<R> {
    return new Derived(this.wait, this.subscribe().finally(last));
  }

  protected abstract subscribe(): Promise<R>;
}

// For wrappers that test `instanceof Promise`.
Object.setPrototypeOf(Thenable.prototype, Promise.prototype);

/** A promise that a handle's failure would only pass through, so nobody has asked for it yet. */
class Derived<R> extends Thenable<R> {
  private isUsed = false;

  constructor(
    wait: Wait,
    private readonly promise: Promise<R>,
  ) {
    super(wait);
    wait.noteChain();
    promise.catch((error: unknown) => {
      if (!this.isUsed && error !== wait.rejection?.error) throw error;
    });
  }

  protected subscribe(): Promise<R> {
    this.isUsed = true;
    noteUse(this);
    return this.promise;
  }
}

/** @internal */
export class WaitHandle<R> extends Thenable<R> implements CancellableHandle<R> {
  constructor(
    readonly owner: HandleOwner,
    wait: Wait,
  ) {
    super(wait);
  }

  cancel(): void {
    this.owner.cancel(this.wait);
  }

  protected subscribe(): Promise<R> {
    return this.owner.awaited(this.wait) as Promise<R>;
  }
}
