// The handler's module for processes_test.mjs. The attribute `does` chooses what it does.

import { execSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeSync } from 'node:fs';
import { Bury, Retry, Snooze } from '../../dist/index.mjs';

function block() {
  writeSync(1, `blocking in ${process.pid}\n`);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300_000);
}

const kept = [];
/** Signals the child and all its programs, as a supervisor does. */
const STOPS_EARLY = "trap 'exit 0' TERM; kill 0; sleep 300";
const terminate = () => process.kill(process.pid, 'SIGTERM');

const ACTIONS = {
  leak: () => (kept.push(Buffer.alloc(200 << 20, 1)), process.pid),
  ignoreSignal: terminate,
  exitAtSignal: () =>
    new Promise(() => (process.on('SIGTERM', () => process.exit(0)), terminate())),
  program: () => spawn('sh', ['-c', STOPS_EARLY]),
  blockingProgram: () => execSync(STOPS_EARLY),
  pid: () => process.pid,
  echo: ({ id, queue, attempt, token, attributes, data }) => ({
    id,
    queue,
    attempt,
    token,
    attributes,
    data,
  }),
  typed: ({ typedAttributes: { icon } }) => `${icon.type} ${icon.value.toString('hex')}`,
  unclonable: () => () => {},
  error: () =>
    Promise.reject(Object.assign(new RangeError('too far', { cause: 'a reason' }), { code: 7 })),
  retry: () => new Retry('busy', { delay: '1h' }),
  return: () => Promise.reject(new Snooze({ delay: '1h' })),
  bury: () => Promise.reject(new Bury('hopeless')),
  exit: () => process.exit(3),
  kill: () => process.kill(process.pid, 'SIGKILL'),
  stray: () => new Promise(() => setImmediate(() => JSON.parse('{'))),
  terminate: () => (terminate(), once(process, 'SIGTERM')),
  wait: async ({ signal }) => {
    if (!signal.aborted) await once(signal, 'abort');
    throw new Error(`stopped: ${signal.reason.message}`);
  },
  block,
};

export default (job) => ACTIONS[job.attributes.does](job);
