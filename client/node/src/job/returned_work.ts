// Waits for the work in the value that a handler returns, such as `items.map(async ...)`.

import { isContainer, isObject, objectsIn, withValues } from './containers';
import { isError } from '../model/error_text';
import { checkSkip } from './handler_end';
import type { Job } from './job';
import { checkFunction, endOf, hasMethod, ifLazyIterator, ifLazyStream } from './other_work';
import { tagOf } from '../model/values';
import { leavesWork, verdictIn } from '../model/verdicts';

/** The search ends after this many. It goes level by level, so it leaves out the deepest ones. */
const CONTAINERS_MAX = 1_000_000;
/** These run no code of the program, and end. */
const COLLECTION_ITERATORS = ['Array Iterator', 'Map Iterator', 'Set Iterator'];

/**
 * A verdict, or a group with one. Not a Skip: the job is done without it, and a rejection would
 * make middleware roll back the other parts.
 */
function asksForMore(value: object): boolean {
  return (isError(value) || verdictIn(value) !== undefined) && leavesWork(value);
}

class Search {
  readonly containers = new Set<object>();
  /** By promise or other work: what takes its place. */
  readonly values = new Map<object, unknown>();
  readonly errors = new Set<unknown>();
  private pending = 0;
  private onEnd: (() => void) | undefined;

  /**
   * Subscribes to all promises in the same turn, so that no rejection counts as unhandled.
   *
   * `isDirect`: only arrays and promises lead to it. Objects, Maps and Sets often hold the state of
   * the program, whose processes, streams and iterators are not work of the job.
   */
  add(root: object, isDirect: boolean): void {
    const open: [object, boolean][] = [[root, isDirect]];
    for (const [value, direct] of open) {
      try {
        if (!this.enters(value, direct)) continue;
        for (const part of objectsIn(value)) open.push([part, direct && Array.isArray(value)]);
      } catch {
        // An object that cannot be read, such as a revoked proxy, shows no work.
      }
    }
  }

  async end(): Promise<void> {
    if (this.pending > 0) await new Promise<void>((resolve) => (this.onEnd = resolve));
  }

  /** Notes the work that `value` is. True: it is a new container. */
  private enters(value: object, isDirect: boolean): boolean {
    if (this.containers.has(value) || this.values.has(value)) return false;
    if (typeof value === 'function' && !isDirect) return false;
    const error = asksForMore(value) ? value : ifLazyIterator(value);
    if (error !== undefined) {
      this.errors.add(error);
    } else if (typeof value === 'function') {
      return false;
    } else if (hasMethod(value, 'then')) {
      void this.follow(value, value, isDirect);
    } else if (isContainer(value)) {
      if (this.containers.size >= CONTAINERS_MAX) return false;
      this.containers.add(value);
      return true;
    } else if (isDirect) {
      this.noteInstance(value);
    }
    return false;
  }

  private noteInstance(value: object): void {
    const lazy = ifLazyStream(value);
    if (lazy !== undefined) {
      this.errors.add(lazy);
    } else if (COLLECTION_ITERATORS.includes(tagOf(value))) {
      const items = Array.from(value as Iterable<unknown>);
      this.values.set(value, items);
      this.add(items, true);
    } else {
      const end = endOf(value)?.then(() => value);
      if (end !== undefined) void this.follow(value, end, false);
    }
  }

  private async follow(work: object, promise: unknown, isDirect: boolean): Promise<void> {
    this.values.set(work, undefined);
    this.pending += 1;
    try {
      const value: unknown = await promise;
      this.values.set(work, value);
      if (verdictIn(value) !== undefined) this.errors.add(value);
      else if (isObject(value)) this.add(value, isDirect);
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
 * that has their results in their places. Rejects if one of them does, or if there is lazy work or
 * a verdict inside, and with an AggregateError for several. `job`: that of the handler.
 * @internal
 */
export async function awaitWork(returned: unknown, job?: Job): Promise<unknown> {
  let root: unknown;
  try {
    root = await returned;
  } catch (error) {
    if (job !== undefined) checkSkip(job, error);
    throw error;
  }
  if (verdictIn(root) !== undefined) return root;
  if (typeof root === 'function') checkFunction(root);
  if (!isObject(root)) return root;
  const search = new Search();
  search.add(root, true);
  await search.end();
  if (search.errors.size > 0) throw together([...search.errors]);
  return search.values.size === 0 ? root : withValues(root, search.containers, search.values);
}
