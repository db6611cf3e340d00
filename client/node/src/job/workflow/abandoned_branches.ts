// A branch of a handler can fail long before the handler awaits it:
//
//   const invoice = bill(job);   // rejects when its child fails
//   await job.call('ship');      // suspends the job
//   await invoice;
//
// Node would end the process for the unhandled rejection, and do so again in each replay.

import { setImmediate } from '../../model/real_time';

/** The errors that unfinished runs were given in this turn of the event loop. */
const excused = new Set<unknown>();
const foreign: unknown[] = [];

function onUnhandled(error: unknown): void {
  if (!excused.has(error) && process.listenerCount('unhandledRejection') === 1) foreign.push(error);
}

function stopListening(): void {
  process.off('unhandledRejection', onUnhandled);
  excused.clear();
  // The listener has kept these from Node's default handling.
  for (const error of foreign.splice(0)) void Promise.reject(error as Error);
}

/** Keeps these errors from ending the process in this turn. The next replay gets them again. */
export function excuseRejections(errors: readonly unknown[]): void {
  if (errors.length > 0 && excused.size === 0) {
    process.on('unhandledRejection', onUnhandled);
    setImmediate(stopListening);
  }
  for (const error of errors) excused.add(error);
}
