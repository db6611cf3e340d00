// Notices a verdict that a handler creates, but neither throws nor returns.
//
// Without async hooks, a verdict's job is known only before the handler's first await, or if no
// other handler has run in the process since its start.

/** @internal */
export interface Creator {
  lastVerdict: object | undefined;
}

interface Watch {
  running: number;
  creator: Creator | undefined;
  readonly received: WeakSet<object>;
}

/** In a child process, the handler and the worker use different copies of this package. */
const KEY = Symbol.for('holdfast.verdictWatch');
const watch = ((process as { [KEY]?: Watch })[KEY] ??= {
  running: 0,
  creator: undefined,
  received: new WeakSet(),
});

/**
 * Calls a handler. Call `endVerdictWatch` when its work has ended, even if it throws.
 * @internal
 */
export function watchVerdicts(job: Creator, start: () => unknown): unknown {
  job.lastVerdict = undefined;
  watch.running++;
  watch.creator = job;
  try {
    return start();
  } finally {
    if (watch.running > 1) watch.creator = undefined;
  }
}

/** @internal */
export function endVerdictWatch(): void {
  watch.running--;
  watch.creator = undefined;
}

/** @internal */
export function noteCreated(verdict: object): void {
  if (watch.creator !== undefined) watch.creator.lastVerdict = verdict;
}

/** @internal */
export function noteReceived(verdict: object): void {
  watch.received.add(verdict);
}

/** @internal */
export function hasDroppedVerdict({ lastVerdict }: Creator): boolean {
  return lastVerdict !== undefined && !watch.received.has(lastVerdict);
}
