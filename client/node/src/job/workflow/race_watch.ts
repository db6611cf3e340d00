// Finds the promises that have lost a `Promise.race` or a `Promise.any`, and that nobody has used
// since. No promise learns that its race is over, so this file wraps both functions. The wrappers
// change neither a result nor its timing, and only pass the call on unless a workflow is running.

import { types } from 'node:util';
import { Turns } from './turns';
import { type Wait, latestSerial } from './wait';

export interface Loser {
  /** The serial of the latest wait when its race ended. */
  readonly lostAt: number;
  /** False once the handler has awaited it again, or has chained something to it. */
  isAbandoned: boolean;
  /** How many races the process had begun when its own ended. */
  readonly races: number;
  onUse?: () => void;
}

/** A handle, or a promise that the handler has chained to one. */
interface Source {
  wait: Wait;
  isBare: boolean;
}

export const sources = new WeakMap<object, Source>();
const losers = new WeakMap<object, Loser>();
let runs = 0;
let races = 0;
let isWrapped: boolean | undefined;

export function noteUse(promise: object): void {
  const loser = losers.get(promise);
  if (!loser?.isAbandoned) return;
  loser.isAbandoned = false;
  loser.onUse?.();
}

/** By the language's standard, `await`, `then` and each combinator read a promise's constructor. */
const WATCHED = Object.create(Promise.prototype, {
  constructor: {
    get(this: object) {
      noteUse(this);
      return Promise;
    },
  },
}) as object;

function lose(entrant: object): Loser {
  const loser = { lostAt: latestSerial(), isAbandoned: true, races };
  losers.set(entrant, loser);
  if (types.isPromise(entrant) && Object.getPrototypeOf(entrant) === Promise.prototype)
    Reflect.setPrototypeOf(entrant, WATCHED);
  const source = sources.get(entrant);
  source?.wait.loseRace?.(source.isBare ? undefined : loser);
  return loser;
}

function watch(entrants: unknown[], promises: Promise<unknown>[], endsOnError: boolean): void {
  const open = new Set(entrants.keys());
  let lost: Map<number, Loser> | undefined;
  const end = (winner: number): void => {
    lost = new Map();
    if (!Turns.areRunning) return;
    for (const index of open) {
      const entrant = entrants[index];
      if (entrant !== entrants[winner] && Object(entrant) === entrant)
        lost.set(index, lose(entrant as object));
    }
  };
  for (const [index, promise] of promises.entries()) {
    promise.then(
      (value) => {
        const loser = lost?.get(index);
        if (lost === undefined) end(index);
        else if (loser?.isAbandoned && value !== undefined) Turns.holder?.onDroppedValue(loser);
      },
      () => (endsOnError && lost === undefined ? end(index) : void open.delete(index)),
    );
  }
}

function wrap(name: 'race' | 'any'): boolean {
  const original = Reflect.get(Promise, name) as (given: unknown) => unknown;
  const wrapper = new Proxy(original, {
    apply(_, self: unknown, given: unknown[]) {
      if (runs === 0 || self !== Promise) return Reflect.apply(original, self, given) as unknown;
      const [entrants, promises]: [unknown[], Promise<unknown>[]] = [[], []];
      // The original iterates, so that an error of the iterable still becomes a rejection.
      function* each(): Generator<Promise<unknown>> {
        for (const entrant of given[0] as Iterable<unknown>) {
          entrants.push(entrant);
          promises.push(Promise.resolve(entrant));
          yield promises.at(-1) as Promise<unknown>;
        }
      }
      const result = original.call(Promise, each());
      watch(entrants, promises, name === 'race');
      Turns.holder?.onRace(++races);
      return result;
    },
  });
  return Reflect.set(Promise, name, wrapper);
}

/** Call it before a handler starts. False: the runtime has frozen `Promise`. */
export function wrapRaces(): boolean {
  return (isWrapped ??= wrap('race') && wrap('any'));
}

/** Returns the function that ends the run. */
export function beginRun(): () => void {
  runs += 1;
  return () => void (runs -= 1);
}
