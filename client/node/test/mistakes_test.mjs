// The warnings that the library finds without a server, each beside a correct program.

import assert from 'node:assert/strict';
import { stat } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { test } from 'node:test';
import { setImmediate as turn, setTimeout as pause } from 'node:timers/promises';
import { inspect } from 'node:util';
import {
  FakeHoldfast,
  Item,
  Outbox,
  Retry,
  Skip,
  TypedJson,
  Worker,
} from '../dist/modules/index.js';
import { toRemainingMs, toTimeMs } from '../dist/modules/model/duration.js';
import { collectWarnings, rejection } from './support/logged_warnings.mjs';

const { Warnings } = createRequire(import.meta.url)('../dist/modules/model/warnings.js');
const CHILD = new URL('support/mistaken_handler.mjs', import.meta.url);
const IDS = '{"to":"anna","id":9007199254740995,"more":[9007199254740997,-9007199254740995,1]}';
const noop = () => {};
const fail = () => Promise.reject(new Error('down'));

/** Runs one job of the queue `q`, and returns the client. */
async function runOne(handler, { data = {}, job, queue, codec, ...options } = {}) {
  const hf = new FakeHoldfast({ warnings: 'error', codec, onEvent: noop });
  if (queue) await hf.updateQueue('q', queue);
  await hf.call('enqueue', {
    queue: 'q',
    jobs: [{ body: Buffer.from(typeof data === 'string' ? data : JSON.stringify(data)), ...job }],
  });
  const worker = new Worker(hf, 'q', handler, options);
  await hf.drain(worker, { retry: true });
  await worker.close();
  return hf;
}

const report = (job, next) => next().catch(noop);
const rethrow = (job, next) => next().catch((error) => Promise.reject(error));
const skipNow = async () => {
  throw new Skip();
};
const skipLater = async () => {
  await turn();
  throw new Skip();
};
const keeps = { job: { keepFinished: { seconds: 60n } } };

// The code, the arguments of runOne that cause it, and those that do not.
const CASES = [
  [
    'error_swallowed',
    [[fail, { middleware: [report] }]],
    [
      [fail, { middleware: [rethrow] }],
      [noop, { middleware: [report] }],
      [fail, { middleware: [(job, next) => next().catch(() => new Skip())] }],
      [
        (job) => ((job.tries = (job.tries ?? 0) + 1) === 1 ? fail() : 1),
        { middleware: [(job, next) => next().catch(next)] },
      ],
    ],
  ],
  [
    'error_swallowed',
    [
      [() => void new Retry()],
      [() => turn().then(() => void new Retry())],
      [CHILD, { processes: true, data: { drops: true } }],
    ],
    [
      [skipLater],
      [() => Skip],
      [() => new Skip()],
      [() => Promise.allSettled([skipNow()])],
      [(job) => (job.attempt === 1 ? new Retry() : 1)],
      [
        (job) => ((job.tries = (job.tries ?? 0) + 1) === 1 ? Promise.reject(new Retry()) : 1),
        { middleware: [(job, next) => next().catch(next)] },
      ],
    ],
  ],
  [
    'work_left_running',
    [
      [async () => [1, 2].forEach(async (ms) => await pause(ms))],
      [() => void stat(CHILD)], // Node 26 does not list readFile among its active resources.
      [CHILD, { processes: true, data: { leaves: true } }],
    ],
    [
      [async () => void (await pause(1))],
      [() => [1, 2].map((ms) => pause(ms))],
      [() => Promise.race([turn(), pause(50)])],
      [() => [1, 2].forEach((ms) => setTimeout(noop, ms).unref())],
      [() => void setTimeout(noop, 1)], // As a metrics library does, to flush its buffer.
      [CHILD, { processes: true }],
    ],
  ],
  [
    'skip_in_branch',
    [
      [async () => void (await Promise.all([skipLater(), pause(1)]))],
      [() => Promise.all([1, 2].map(skipNow))],
    ],
    [[skipNow], [skipLater], [() => [1, 2].map(skipNow)]],
  ],
  [
    'result_lost',
    [
      [() => new Map(), keeps],
      [() => 'x'.repeat(300 << 10), keeps],
    ],
    [
      [() => 'small', keeps],
      [() => new Map(), { job: { dedupKey: 'nobody reads the result' } }],
    ],
  ],
];

for (const [code, wrong, right] of CASES) {
  test(`${code} is logged for the mistake, and not for a correct handler`, async (t) => {
    const logged = collectWarnings(t);
    for (const one of [...wrong, ...right]) {
      await runOne(...one);
      assert.deepEqual(logged(), wrong.includes(one) ? [`q ${code}`] : [], `${one[0]}`);
    }
  });
}

test('progress after the end is work left running, unless the job has failed', async (t) => {
  const logged = collectWarnings(t);
  for (const end of [noop, fail]) {
    let kept;
    await runOne((job) => end((kept = job)));
    kept.progress(0.5);
    assert.deepEqual(logged(), end === noop ? ['q work_left_running'] : []);
  }
});

test('a time in place of a duration is logged, and a long duration is not', (t) => {
  const warn = t.mock.method(console, 'warn', noop);
  for (const span of ['3650d', 3650 * 86_400_000, Number.MAX_SAFE_INTEGER])
    toRemainingMs(span, 'a');
  assert.equal(warn.mock.callCount(), 0);
  assert.equal(toRemainingMs(Date.now() + 1_000, 'duration'), 3650 * 86_400_000);
  void new Retry({ delay: Date.now() + 1_000 });
  const names = warn.mock.calls.map(
    ({ arguments: [line] }) => /(\w+): .* ten years/.exec(line.slice(9))[1],
  );
  assert.deepEqual(names, ['duration', 'delay']);
});

// `job.timer` takes no text as a time.
test('the error for an invalid Date does not advise text', () => {
  assert.throws(() => toTimeMs(new Date(NaN), 'time'), {
    message: 'time: an invalid Date is not a time',
  });
});

test('a number that looks like seconds is rejected before anything is added', async () => {
  const hf = new FakeHoldfast({ warnings: 'error' });
  const database = { query: () => assert.fail('the row was written') };
  for (const wrong of [{ ttl: 600 }, { keepFinished: 86_400 }, { dedupWindow: 3_600 }]) {
    for (const call of [
      () => hf.enqueue('q', 1, wrong),
      () => hf.enqueueMany('q', [1, new Item(2, wrong)]),
      () => hf.updateQueue('q', wrong),
      () => hf.putSchedule('q', 'tick', 1, { every: '1m', ...wrong }),
      () => new Outbox({ warnings: 'error' }).enqueue(database, 'q', 1, wrong),
    ]) {
      await assert.rejects(call, rejection('tiny_duration'));
    }
  }
  assert.deepEqual(hf.jobs('q'), []);
  for (const ttl of ['600ms', 0, 5_000]) await hf.enqueue('q', 1, { ttl, delay: 5 });
});

test('a lease or an interval that looks like seconds is rejected', async () => {
  const hf = new FakeHoldfast({ warnings: 'error' });
  await hf.enqueue('q', 1, { lease: '30ms' });
  const [job] = await hf.reserve('q', { lease: 30_000 });
  for (const call of [
    () => hf.enqueue('q', 2, { lease: 30 }),
    () => hf.updateQueue('q', { defaultLease: 300 }),
    () => hf.reserve('q', { lease: 30 }),
    () => hf.touch(job, 120),
    () => hf.putSchedule('q', 'tick', 1, { every: 3_600 }),
    async () => new Worker(hf, 'q', noop, { lease: 30 }),
  ]) {
    await assert.rejects(call, rejection('tiny_duration'), `${call}`);
  }
  await hf.putSchedule('q', 'tick', 1, { every: 5_000 });
});

test('a warning about a follow-up never rejects the completion', async (t) => {
  const logged = collectWarnings(t);
  const hf = await runOne((job) => job.followUp('second', 1, { ttl: 600 }));
  await hf.complete((await hf.reserve('second'))[0], [{ queue: 'third', ttl: 600 }]);
  assert.equal(hf.jobs('third').length, 1);
  assert.deepEqual(logged(), ['second tiny_duration', 'third tiny_duration']);
});

test('no limit of attempts is Infinity, or the policy that getQueue returned', async () => {
  new Worker(new FakeHoldfast({ accept: ['zero_is_unlimited'] }), 'q', noop, { maxAttempts: 0 });
  const hf = new FakeHoldfast();
  const zero = rejection('zero_is_unlimited');
  await assert.rejects(hf.updateQueue('q', { retryPolicy: { maxAttempts: 0 } }), zero);
  assert.throws(() => new Worker(hf, 'q', noop, { maxAttempts: 0 }), zero);
  new Worker(hf, 'q', noop, { maxAttempts: Infinity });
  const { retryPolicy } = await hf.updateQueue('q', { retryPolicy: { maxAttempts: Infinity } });
  assert.equal(retryPolicy.maxAttempts, 0);
  await hf.updateQueue('q', { retryPolicy });
});

test('the lower limit applies, and the last attempt makes a dead letter', async () => {
  for (const [limit, maxAttempts] of [
    [5, 2],
    [2, 5],
  ]) {
    let runs = 0;
    const queue = { retryPolicy: { maxAttempts: limit, backoffMin: 0 }, deadLetterQueue: 'dead' };
    const hf = await runOne(() => fail((runs += 1)), { queue, maxAttempts });
    assert.deepEqual([runs, hf.jobs('q').length, hf.jobs('dead').length], [2, 0, 1]);
  }
});

test('the longer backoff applies', async () => {
  for (const [backoffMin, backoff] of [
    ['1h', 0],
    [0, '1h'],
  ]) {
    const hf = await runOne(fail, {
      queue: { retryPolicy: { maxAttempts: 5, backoffMin } },
      backoff,
    });
    hf.advance('30m');
    assert.deepEqual(
      hf.jobs('q').map((job) => [job.state, job.failures]),
      [['delayed', 1]],
    );
  }
});

test('options win over the variables, which may have spaces and capitals', (t) => {
  const { env } = process;
  t.after(() => (process.env = env));
  process.env = { HOLDFAST_WARNINGS: ' Error ', HOLDFAST_SILENCE_WARNINGS: 'x, Delay_Beyond_Ttl,' };
  const { rejected } = new Warnings({});
  assert.match(rejected, /job_without_group/);
  assert.doesNotMatch(rejected, /delay_beyond_ttl|follow_up_dropped|tiny_duration/);
  assert.match(new Warnings({ silenceWarnings: [] }).rejected, /delay_beyond_ttl/);
  assert.equal(new Warnings({ warnings: 'warn' }).rejected, '');
  process.env = { HOLDFAST_WARNINGS: 'off' };
  assert.throws(() => new FakeHoldfast(), /^TypeError: HOLDFAST_WARNINGS: .* warn, error/);
});

test('the log shows each code once for a queue, and mentions each limit once', (t) => {
  const logged = collectWarnings(t);
  const log = new Warnings({ silenceWarnings: ['quiet'] });
  const receive = (code, queue) =>
    log.received('kick', { warnings: [{ code, queue, message: 'Two\nlines.' }] });
  for (const code of ['new', 'new', 'quiet']) receive(code, 'q0');
  log.received('getOverview', { warnings: ['about the cluster'] });
  assert.deepEqual(logged(), ['q0 new']);
  for (let i = 0; i < 300; ++i) receive('new', `q${i}`);
  assert.deepEqual(logged().slice(98), ['q99 new', 'new']);
  for (let i = 1; i < 300; ++i) receive(`code${i}`, 'q');
  assert.deepEqual(logged().slice(198), ['q code199', 'code200']);
});

test('data with large numbers can be logged with its exact digits', (t) => {
  const logged = collectWarnings(t);
  const { data } = new FakeHoldfast().makeJob(Buffer.from(IDS), { queue: 'q' });
  assert.throws(() => data.more[0], /^RangeError: the number 9007199254740997 /);
  assert.deepEqual(Object.keys(data), ['to', 'id', 'more']);
  assert.deepEqual(inspect(data).match(/-?\d+/g), IDS.match(/-?\d+/g));
  assert.deepEqual(logged(), []);
  assert.equal(JSON.stringify(data), JSON.rawJSON ? IDS : IDS.replace(/-?\d{16}/g, '"$&"'));
  assert.deepEqual(logged(), JSON.rawJSON ? [] : ['q large_number_as_text']);
});

test('data with large numbers is passed on exactly, also through a child process', async (t) => {
  const logged = collectWarnings(t);
  const rename = (job, next) => next((job.data.to = 'ben'));
  for (const codec of [undefined, TypedJson]) {
    const hf = await runOne(CHILD, { data: IDS, codec, processes: true, middleware: [rename] });
    assert.equal(String(hf.jobs('copies')[0].body), IDS.replace('anna', 'ben'));
  }
  assert.deepEqual(logged(), []);
});
