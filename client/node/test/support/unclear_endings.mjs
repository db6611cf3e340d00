// Handlers whose end is easy to mistake for success. As a handler's module, it runs the one that
// the job's data names.

import { AsyncLocalStorage } from 'node:async_hooks';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { PassThrough, Readable, Writable, pipeline } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Bury, Retry, Snooze, Skip } from '../../dist/index.mjs';

const marks = new AsyncLocalStorage();
const later = (value) => nextTurn(value);
const fail = (error = new Error('on purpose')) => Promise.reject(error);
const failLater = (error) => later().then(() => fail(error));
const group = (...errors) => fail(new AggregateError(errors));
const snooze = () => new Snooze({ delay: '1h' });
const generator = function* () {};
const shell = (command) => spawn('sh', ['-c', command]);
const source = () => Readable.from([1, 2]).map(later);
const sink = (options) =>
  new Writable({ objectMode: true, write: (_c, _e, done) => done(), ...options });
const failsToFlush = () => sink({ final: (done) => void failLater().catch(done) });
const endless = (destination) => new PassThrough().pipe(destination);

/** Has the methods by which the library recognizes one of RxJS. */
class Observable {
  subscribe() {}
  pipe() {}
  forEach() {}
}

async function endedChild() {
  const child = shell('exit 1');
  await once(child, 'exit');
  return child;
}

async function leaveMark() {
  const found = marks.getStore();
  marks.enterWith('before await');
  await later();
  marks.enterWith('after await');
  return found ?? 'clean';
}

/** By name: the handler, and the job's fate. That is its state and its result or failure. */
export const ENDINGS = {
  map: [() => [1, 2].map(async (n) => later(2 * n)), 'finished [2,4]'],
  nested: [() => ({ a: [later({ b: later(1) })], c: 2 }), 'finished {"a":[{"b":1}],"c":2}'],
  thenable: [() => [{ then: (resolve) => resolve(7) }], 'finished [7]'],
  'in a Set': [() => new Set([failLater()]), 'failed on purpose'],
  'key of a Map': [() => new Map([[failLater(), 1]]), 'failed on purpose'],
  'value of a Map': [() => new Map([[1, { a: failLater() }]]), 'failed on purpose'],
  'rejected in a promise': [() => [later().then(() => [fail()]), later()], 'failed on purpose'],
  'without a reason': [() => [Promise.reject()], 'failed undefined'],
  'two rejections': [() => [fail(), failLater(new Error('too'))], /^failed 2 .*purpose.*too/],
  'error after verdicts': [
    () => [...Array.from({ length: 30 }, () => fail(new Bury('no'))), failLater()],
    /^failed 31 .*\[Error: on purpose/,
  ],
  'returned verdict': [() => [later(1), later(new Bury('no'))], 'buried no'],
  'lazy work': [() => ({ rows: new Set([later([generator()])]) }), /^failed .*generator/],
  'lazy iterator': [() => [[1].values().map?.(String) ?? generator()], /^failed .*has not run/],
  'skip and skip': [() => group(new Skip(), new Skip()), 'finished undefined'],
  'skip and snooze': [() => group(new Skip(), new AggregateError([snooze()])), 'delayed'],
  'snooze and retry': [() => group(snooze(), new Retry('busy')), /^failed .*busy/],
  'retry and bury': [() => group(new Retry(), new Bury('no')), /^buried .*no/],
  'bury and error': [() => group(new Bury('no'), new Error('real')), /^failed .*real/],
  'empty group': [() => group(), 'failed '],
  'skip as a cause': [() => fail(new Error('real', { cause: new Skip() })), 'failed real'],
  'verdicts in an array': [
    () => Promise.all([1, snooze(), later(new Retry('busy'))]),
    /^failed .*busy/,
  ],
  'snooze in an array': [() => [new Skip(), snooze()], 'delayed'],
  'settled verdict': [() => Promise.allSettled([fail(), fail(new Bury('no'))]), 'buried no'],
  'settled group': [
    () => Promise.allSettled([group(snooze(), new Error('real'))]),
    /^failed .*real/,
  ],
  'settled error': [() => Promise.allSettled([fail()]), 'finished undefined'],
  'class Retry': [() => Retry, /^failed .*(Retry|retried)/],
  'class Bury in an array': [() => [1, Bury], /^buried/],
  'class in an object': [() => ({ Bury }), 'finished undefined'],
  'async function': [() => async () => {}, /^failed .*a function, whose code has not run/],
  'plain function': [() => () => {}, 'finished undefined'],
  Observable: [() => new Observable(), /^failed .*lastValueFrom/],
  Subject: [() => Object.assign(new Observable(), { next() {} }), 'finished undefined'],
  'unread stream': [source, /^failed .*a stream, whose code has not run/],
  'iterator of promises': [() => new Map([[1, later(5)]]).values(), 'finished [5]'],
  'iterator that fails': [() => new Set([failLater()]).values(), 'failed on purpose'],
  'child that fails': [
    () => [shell('exit 3')],
    'failed the child process sh ended with the exit code 3',
  ],
  'child that is missing': [() => later('/nonexistent').then(spawn), /^failed .*ENOENT/],
  'child with much output': [() => shell('head -c 1000000 /dev/zero'), 'finished undefined'],
  'child that has ended': [endedChild, 'finished undefined'],
  'child in an object': [() => ({ child: shell('exit 1') }), 'finished undefined'],
  pipe: [() => source().pipe(sink()), 'finished undefined'],
  'pipe that stays open': [() => source().pipe(sink(), { end: false }), 'finished undefined'],
  'pipe that fails': [() => source().pipe(failsToFlush()), 'failed on purpose'],
  'pipeline that fails': [() => pipeline(source(), failsToFlush(), () => {}), 'failed on purpose'],
  'standard output': [() => endless(process.stdout), 'finished undefined'],
  'idle stream': [() => new PassThrough(), 'finished undefined'],
  'first mark': [leaveMark, 'finished "clean"'],
  'second mark': [leaveMark, 'finished "clean"'],
};

/** The same for handlers that end after their signal, with their fates after a timeout and a stop. */
export const LATE_ENDINGS = {
  'late return': [() => 'half', 'failed timed out after 50ms', 'ready'],
  'late error': [fail, 'failed timed out after 50ms, and then threw Error: on purpose', 'ready'],
  'late skip': [() => new Skip(), 'finished undefined', 'finished undefined'],
  'late retry': [() => new Retry('busy'), 'failed busy', 'failed busy'],
};

export default function handle(job) {
  if (job.data in ENDINGS) return ENDINGS[job.data][0]();
  const cancelled = job.signal.aborted ? later() : once(job.signal, 'abort');
  return cancelled.then(() => LATE_ENDINGS[job.data][0]());
}
