// SIGTERM and SIGINT for `Worker.run`. All workers of a process share one listener for each.

import { nextTick } from '../model/real_time';

const SIGNALS = ['SIGTERM', 'SIGINT'] as const;
const stops = new Set<() => void>();

function forget(stop: () => void): void {
  if (!stops.delete(stop) || stops.size > 0) return;
  for (const signal of SIGNALS) process.off(signal, stopAll);
}

function stopAll(): void {
  for (const stop of stops) {
    stop();
    // Not sooner: a later listener, such as signal-exit's, ends the process if it is the only one.
    nextTick(forget, stop);
  }
}

/**
 * Calls `stop` at the first signal. The second one has its usual effect. Returns a function that
 * ends the watch.
 */
export function watchSignals(stop: () => void): () => void {
  if (stops.size === 0) for (const signal of SIGNALS) process.on(signal, stopAll);
  stops.add(stop);
  return () => forget(stop);
}
