// A timer for answers. After a handler has blocked the event loop, timers run before anything that
// has arrived meanwhile is read: such a timer waits a little longer.

/** A timer with a longer time fires at once. */
export const TIMER_MS_MAX = 2 ** 31 - 1;
const LATE_MS = 250;
const GRACE_MS = 1_000;

/**
 * Calls `giveUp` after `ms`, unless the returned function is called first.
 * @internal
 */
export function within(ms: number, giveUp: () => void): () => void {
  const due = performance.now() + ms;
  let timer = setTimeout(
    () => {
      if (performance.now() - due < LATE_MS) giveUp();
      else timer = setTimeout(giveUp, GRACE_MS);
    },
    Math.min(ms, TIMER_MS_MAX),
  );
  return () => clearTimeout(timer);
}
