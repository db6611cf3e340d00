// Something that a handler can wait for, and the place of its result in the job's history.

import type { Loser } from './race_watch';

/** A row's index, and then two numbers that order the results just before that row. */
export type Position = readonly [row: number, time: number, tie: number];

/** For a result that needs no row. */
export const AT_ONCE: Position = [-1, 0, 0];

export function atRow(index: number): Position {
  return [index, Number.MAX_SAFE_INTEGER, 0];
}

export function compare(a: Position, b: Position): number {
  return a[0] - b[0] || a[1] - b[1] || a[2] - b[2];
}

export interface Waiter {
  resolve(value: unknown): void;
  reject(error: unknown): void;
  isInStep: boolean;
}

/** Boxed, because a step can throw undefined. */
export interface Thrown {
  readonly error: unknown;
}

let lastSerial = 0;

export function latestSerial(): number {
  return lastSerial;
}

export abstract class Wait {
  /** Rises in the order of creation. */
  readonly serial = ++lastSerial;
  waiters: Waiter[] | undefined;
  /** What its waiters were rejected with. */
  rejection: Thrown | undefined;
  /** Some code would receive its error. */
  isAsked = false;
  /** It has lost a `first` or was cancelled, so it never fails or delays the job. */
  isExcused = false;
  /** The latest serial when the handler first chained a callback to it, instead of awaiting it. */
  chainedAt: number | undefined;
  /** The handler has passed a callback to its `catch`. */
  isCaught = false;

  constructor(readonly name: string) {}

  /** Undefined: it has no result yet. Further rows never move a result. */
  abstract position(): Position | undefined;

  /** Returns or throws the result. REQUIRES: `finish` was called. */
  abstract read(): unknown;

  /** The handler is about to learn that it has ended. May be repeated. REQUIRES: a position. */
  finish?(): void;

  /** The handler begins to wait for it. */
  join?(): void;

  /** Its handle has lost a native race, or a promise that was chained to it has. */
  loseRace?(chain: Loser | undefined): void;

  noteChain(): void {
    this.chainedAt ??= lastSerial;
  }

  lose(): void {
    this.isExcused = true;
  }

  cancel(): void {
    this.isExcused = true;
  }
}

/** A step, a call or a map. It has effects, so the job cannot end before it does. */
export abstract class Work extends Wait {
  /** Undefined: it has not ended, or has succeeded. */
  abstract failure(): Thrown | undefined;

  /** Whether any part of it has succeeded. */
  abstract hasSucceeded(): boolean;

  /** The names whose RESET makes the failed parts run again. */
  abstract resets(): string[];
}

/** For the waiters of a timer or a receive. */
export function cancelledError({ name }: Wait): Error {
  return Object.assign(new Error(`'${name}' was cancelled`), { name: 'AbortError' });
}
