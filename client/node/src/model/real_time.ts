// Timers and clocks that the fake timers of a user's test do not reach. A node runs in real time,
// so the deadlines and renewals for it must too.

import { performance as realPerformance } from 'node:perf_hooks';
import timers from 'node:timers';

/** The fakes of Jest, Vitest and Sinon may be on before this module loads. They keep the original. */
function original<T, K extends keyof T & string>(owner: T, name: K): T[K] {
  const { clock } = owner[name] as { clock?: Record<string, T[K]> };
  return clock?.[`_${name}`] ?? owner[name];
}

export const setTimeout = original(timers, 'setTimeout');
export const clearTimeout = original(timers, 'clearTimeout');
export const setInterval = original(timers, 'setInterval');
export const clearInterval = original(timers, 'clearInterval');
export const setImmediate = original(timers, 'setImmediate');
export const hrtime = original(process, 'hrtime');
export const nextTick = original(process, 'nextTick');
export const performance = realPerformance;

export function nextTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/** Rejects with the reason of `signal`. With `ref: false`, it does not keep the process alive. */
export function pause(
  ms: number,
  { ref = true, signal }: { ref?: boolean; signal?: AbortSignal } = {},
): Promise<void> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const abort = (): void => {
      clearTimeout(timer);
      reject(signal?.reason as Error);
    };
    const timer = setTimeout(() => {
      signal?.removeEventListener('abort', abort);
      resolve();
    }, ms);
    if (!ref) timer.unref();
    signal?.addEventListener('abort', abort, { once: true });
  });
}
