// The streams of node:http2 pass their events through `process.nextTick`. The fake timers of Jest,
// Vitest and Sinon can hold those callbacks until the test moves its clock, which a test that awaits
// a call never does.

import { clearInterval, setInterval } from '../model/real_time';

interface FakeClock {
  tick(ms: number): unknown;
}

const EVERY_MS = 1;

let served: FakeClock | undefined;

function clockOf(fake: unknown): FakeClock | undefined {
  return (fake as { clock?: FakeClock } | undefined)?.clock;
}

/** Undefined: the timers are real. */
function fakeClock(): FakeClock | undefined {
  const { setTimeout, setImmediate } = globalThis;
  return clockOf(setTimeout) ?? clockOf(setImmediate) ?? clockOf(Reflect.get(process, 'nextTick'));
}

/** Until the test removes its fake clock, runs the callbacks that are due. The clock stands still. */
export function serveFakeTimers(): void {
  const clock = fakeClock();
  if (clock === undefined || clock === served) return;
  served = clock;
  const timer = setInterval(() => {
    // A removed clock may still hold callbacks.
    clock.tick(0);
    if (fakeClock() !== clock) clearInterval(timer);
  }, EVERY_MS).unref();
}
