// Waits for the work in the value that a handler returns, such as `items.map(async ...)`.

import { isContainer, isObject, objectsIn, withValues } from './containers';
import { tagOf } from './values';
import { Unfinished, verdictIn } from './verdicts';

/** The search ends after this many. It goes level by level, so it leaves out the deepest ones. */
const CONTAINERS_MAX = 1_000_000;

function hasMethod(value: object, name: string): boolean {
  // A proxy, such as a mock, may return a function for a name that it does not have.
  return name in value && typeof (value as Record<string, unknown>)[name] === 'function';
}

/** The error for a sequence whose code runs only when somebody reads it. */
function ifLazy(value: object): Unfinished | undefined {
  if (!hasMethod(value, 'next') || !hasMethod(value, 'return')) return undefined;
  // By its methods, because compilers turn generators into plain objects.
  if (hasMethod(value, 'throw')) {
    return new Unfinished('the handler returned a generator, whose code has not run; remove the *');
  }
  if (tagOf(value) !== 'Iterator Helper') return undefined;
  return new Unfinished('the handler returned an iterator, whose code has not run; add toArray()');
}

class Search {
  readonly containers = new Set<object>();
  /** By promise. Undefined until it has resolved. */
  readonly values = new Map<object, unknown>();
  readonly errors = new Set<unknown>();
  private pending = 0;
  private onEnd: (() => void) | undefined;

  /** Subscribes to all promises in the same turn, so that no rejection counts as unhandled. */
  add(root: object): void {
    const open = [root];
    for (const value of open) {
      try {
        if (this.enters(value)) for (const part of objectsIn(value)) open.push(part);
      } catch {
        // An object that cannot be read, such as a revoked proxy, shows no work.
      }
    }
  }

  async end(): Promise<void> {
    if (this.pending > 0) await new Promise<void>((resolve) => (this.onEnd = resolve));
  }

  /** Notes the work that `value` is. True: it is a new container. */
  private enters(value: object): boolean {
    if (this.containers.has(value) || this.values.has(value)) return false;
    const lazy = ifLazy(value);
    if (lazy !== undefined) {
      this.errors.add(lazy);
    } else if (hasMethod(value, 'then')) {
      void this.follow(value as PromiseLike<unknown>);
    } else if (this.containers.size < CONTAINERS_MAX && isContainer(value)) {
      this.containers.add(value);
      return true;
    }
    return false;
  }

  private async follow(promise: PromiseLike<unknown>): Promise<void> {
    this.values.set(promise, undefined);
    this.pending += 1;
    try {
      const value = await promise;
      this.values.set(promise, value);
      if (verdictIn(value) !== undefined) this.errors.add(value);
      else if (isObject(value)) this.add(value);
    } catch (error) {
      this.errors.add(error);
    }
    this.pending -= 1;
    if (this.pending === 0) this.onEnd?.();
  }
}

function together(errors: unknown[]): unknown {
  if (errors.length === 1) return errors[0];
  // A failure record has room for only the first few, so real errors come before verdicts.
  const rank = (error: unknown): number => (verdictIn(error) === undefined ? 0 : 1);
  errors.sort((a, b) => rank(a) - rank(b));
  return new AggregateError(errors, `${errors.length} parts of the handler's work ended early`);
}

/**
 * Awaits `returned` and every promise inside it, also after one has rejected. Resolves with a value
 * that has their results in their places. Rejects if one of them does or if there is lazy work, and
 * with an AggregateError for several.
 * @internal
 */
export async function awaitWork(returned: unknown): Promise<unknown> {
  const root: unknown = await returned;
  if (!isObject(root)) return root;
  const search = new Search();
  search.add(root);
  await search.end();
  if (search.errors.size > 0) throw together([...search.errors]);
  return search.values.size === 0 ? root : withValues(root, search.containers, search.values);
}
