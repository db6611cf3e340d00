// Warns of a worker that a deploy would kill in the middle of its jobs.

import { isMainThread } from 'node:worker_threads';
import type { Warn } from '../model/warning_log';
import { setTimeout } from '../model/real_time';

/** A program may start other services before it adds its listener. */
export const AFTER_START_MS = 2_000;
/** `run` is usually a program's last statement. */
export const AFTER_RUN_MS = 100;

let isTest = false;

/** Nobody deploys this process. */
export function noteTest(): void {
  isTest = true;
}

function lacksListener(): boolean {
  const { NODE_ENV, NODE_TEST_CONTEXT, pm_id: pm2Id } = process.env;
  if (isTest || NODE_ENV === 'test' || NODE_TEST_CONTEXT) return false;
  // Threads and Windows never receive the signal.
  if (!isMainThread || process.platform === 'win32') return false;
  // PM2 stops its programs with SIGINT.
  if (pm2Id !== undefined && process.listenerCount('SIGINT') > 0) return false;
  return process.listenerCount('SIGTERM') === 0;
}

/** Warns after `delayMs`, if the worker `isOpen` and SIGTERM still has no listener. */
export function checkSignalsLater(delayMs: number, isOpen: () => boolean, warn: Warn): void {
  if (!lacksListener()) return;
  setTimeout(() => {
    if (!isOpen() || !lacksListener()) return;
    warn('no_signal_handler', '', 'A worker runs without worker.run({ handleSignals: true }).');
  }, delayMs).unref();
}
