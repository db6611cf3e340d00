// The role `endings` of tests/clients/CONTRACT.md. With ENDINGS_PROCESSES=1, this module is also
// the handler of the worker's child processes.

import { AsyncLocalStorage } from 'node:async_hooks';
import { once } from 'node:events';
import { existsSync, writeFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { Bury, Retry, Skip, Snooze, Worker } from 'holdfast';
import { say } from './features.mjs';

const marks = new AsyncLocalStorage();

const THROWN = {
  error: () => new Error('on purpose'),
  skip: () => new Skip(),
  bury: () => new Bury('on purpose'),
  retry: () => new Retry(),
  snooze: () => new Snooze('1h'),
  retry_later: () => new Retry({ delay: '1h' }),
};

const FOLLOW_UPS = {
  '-': () => {},
  good: (job) => job.followUp('next', { n: job.data.n }),
  too_many: (job) => Array.from({ length: 10_001 }, () => FOLLOW_UPS.good(job)),
  bad_queue: (job) => job.followUp('no:such name', { n: job.data.n }),
  bad_group: (job) => job.followUp('next', { n: job.data.n }, { group: 'g'.repeat(5_000) }),
};

async function afterGate({ data: { gate } }, thrown) {
  while (!existsSync(gate)) await pause(50);
  if (thrown) throw THROWN[thrown]();
}

const callChild = (job) => job.call(`${job.queue}.children`, { n: job.data.n });

const ENDINGS = {
  suspend: async (job) => await callChild(job),
  suspend_caught: (job) => callChild(job).catch(() => {}),
  // A `catch` block never runs at a suspension, so this handler starts its wait and then throws.
  suspend_error(job) {
    callChild(job).catch(() => {});
    throw THROWN.error();
  },
  suspend_finally(job) {
    try {
      return callChild(job).catch(() => {});
    } finally {
      callChild(job);
    }
  },
  suspend_pending: (job) => void callChild(job),
  return: () => {},
  // A file, because the second run may be in another process.
  error_once({ data: { gate, n } }) {
    if (existsSync(`${gate}.${n}`)) return;
    writeFileSync(`${gate}.${n}`, '');
    throw THROWN.error();
  },
  // Not a tail call, which Bun would run without end.
  crash: () => [ENDINGS.crash()],
  leave_state() {
    if (marks.getStore() !== undefined) throw new Error('an earlier job has left its mark');
    marks.enterWith('mark');
  },
  bad_follow_up: FOLLOW_UPS.bad_queue,
  future: (job) => afterGate(job),
  failing_future: (job) => afterGate(job, 'error'),
  burying_future: (job) => afterGate(job, 'bury'),
  futures: (job) => [Promise.resolve(), afterGate(job)],
  failing_futures: (job) => [Promise.reject(THROWN.error()), afterGate(job)],
  nested_futures: (job) => new Map([['parts', [afterGate(job, 'error')]]]),
  *generator() {},
  generators: () => [ENDINGS.generator()],
};

function end(job) {
  const { handler } = job.data;
  if (handler in ENDINGS) return ENDINGS[handler](job);
  if (handler in THROWN) throw THROWN[handler]();
  const members = handler.replace('wrapped_', '').split('+');
  throw new AggregateError(members.map((word) => THROWN[word]()));
}

export default function handle(job) {
  const { n, handler, cancel, follow_up: followUp } = job.data;
  FOLLOW_UPS[followUp](job);
  say('work', { n, token: String(job.token) });
  if (cancel === '-' || handler.includes('future')) return end(job);
  const cancelled = job.signal.aborted ? Promise.resolve() : once(job.signal, 'abort');
  return cancelled.then(() => {
    say('cancelled', { n });
    return end(job);
  });
}

const MIDDLEWARE = {
  '-': (_job, next) => next(),
  rescue: (_job, next) => next().catch(() => {}),
  fail: (_job, next) => next().then(() => Promise.reject(THROWN.error())),
  repeat: (_job, next) => next().catch(next),
  forget: () => {},
  skip: () => new Skip(),
  // The worker awaits a handler that has started, so only one that starts later is out of its sight.
  detach: (job, next) => void afterGate(job).then(next).catch(console.error),
};

export function endings(client, queue) {
  const processes = process.env.ENDINGS_PROCESSES === '1';
  return new Worker(client, queue, processes ? import.meta.url : handle, {
    processes,
    concurrency: Number(process.env.ENDINGS_SLOTS),
    timeout: `${process.env.ENDINGS_TIMEOUT_S}s`,
    stopTimeout: '200ms',
    middleware: [(job, next) => MIDDLEWARE[job.data.middleware](job, next)],
    onEvent: ({ kind, message }) => console.error(kind, message),
  });
}
