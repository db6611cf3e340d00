// What a client and its workers tell about themselves: for logs, metrics and alerts.

import { describeError } from '../model/error_text';
import type { Job } from './job';

/** Something that happened in a client or a worker. */
export interface HoldfastEvent {
  /**
   * - `retry`: the client repeats a call, because `node` does not answer
   * - `disconnected`: the worker lost its stream to `node`, and opens another one
   * - `connected`: the worker receives jobs from `node`
   * - `drain`: `node` is about to stop, and the worker moves on
   * - `done`: `job` is done and deleted
   * - `failed`: the handler of `job` threw `error`, or took too long
   * - `call_failed`: a call of `Worker.jobs` threw `error`, and its jobs run again alone
   * - `buried`: `job` was set aside: no more attempts
   * - `returned`: `job` was given back without a failure. With `error`, it waits for an upgrade
   * - `suspended`: `job` waits for children, timers or messages, and will run again
   * - `lease_lost`: the lease of `job` has ended: it was deleted, or another worker may run it
   * - `cancelled`: `job` was cancelled in a queue with `cancelMode: 'wait'`, and has now ended
   * - `queue_blocked`: jobs of `queue` wait, because the limit in `error` rejects their follow-ups
   * - `queue_unblocked`: that wait has ended
   * - `blocked`: a handler blocked the event loop; its leases were still renewed
   * - `stuck`: the handler of `job` did not stop after its timeout or the end of its lease
   * - `no_child`: no child process could be started for `job`, which is given back
   * - `no_steps`: the steps of `job` could not be read because of `error`, so it is given back
   * - `exit`: the process exits while handlers run
   * - `log`: the handler of `job` has called `job.log`; this is information, not a problem
   * - `refused`: the worker ends because of `error`, which a retry cannot cure
   */
  kind:
    | 'retry'
    | 'disconnected'
    | 'connected'
    | 'drain'
    | 'done'
    | 'failed'
    | 'buried'
    | 'returned'
    | 'lease_lost'
    | 'blocked'
    | 'stuck'
    | 'no_child'
    | 'exit'
    | 'refused'
    | 'cancelled'
    | 'queue_blocked'
    | 'queue_unblocked'
    | 'log'
    | 'call_failed'
    | 'suspended'
    | 'no_steps';
  /** A line for a log. */
  message: string;
  node?: string;
  job?: Job;
  queue?: string;
  error?: unknown;
}

/** @internal */
export type Report = (event: HoldfastEvent) => void;

/** Problems that nobody would hear of if the library did not write them to standard error. */
const LOGGED = new Set<HoldfastEvent['kind']>([
  'disconnected',
  'failed',
  'call_failed',
  'buried',
  'lease_lost',
  'blocked',
  'stuck',
  'no_child',
  'no_steps',
  'exit',
  'refused',
  'queue_blocked',
  'queue_unblocked',
]);

/** @internal */
export function textOf(error: unknown): string {
  const { stack, message } = describeError(error);
  return stack || message;
}

/** @internal */
export function logEvent({ kind, message, error }: HoldfastEvent): void {
  if (kind === 'log') console.info(`holdfast: ${message}`);
  if (!LOGGED.has(kind) && !(kind === 'returned' && error !== undefined)) return;
  const ofHandler = kind === 'failed' || kind === 'call_failed' || kind === 'buried';
  console.warn(`holdfast: ${message}${ofHandler ? `: ${textOf(error)}` : ''}`);
}

/**
 * Calls `listener`; an exception of its own never reaches the library.
 * @internal
 */
export function guarded(listener: ((event: HoldfastEvent) => unknown) | undefined): Report {
  if (listener === undefined) return logEvent;
  const complain = (error: unknown): void =>
    console.warn(`holdfast: onEvent threw: ${textOf(error)}`);
  return (event) => {
    try {
      const result = listener(event);
      if (result !== undefined) Promise.resolve(result).catch(complain);
    } catch (error) {
      complain(error);
    }
  };
}
