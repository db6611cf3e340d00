// Points in time that a program gives to the fake, whose clock is far from the real one.

import { fromTimestamp } from '../model/duration';
import type { Timestamp } from '../generated/google/protobuf/timestamp';

/** By the fake's clock. The time counts from the real clock, unless it is nearer to the fake's. */
export function toFakeTime(time: Timestamp, now: number): number {
  const [given, real] = [Number(fromTimestamp(time)), Date.now()];
  return Math.abs(given - now) <= Math.abs(given - real) ? given : now + given - real;
}
