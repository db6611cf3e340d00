// Every form of handler, in every form of middleware, with every ending: the job is deleted only
// if its handler ran to its end.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, before, test } from 'node:test';
import { Bury, Client, FakeHoldfast, Retry, Snooze, Skip, Worker } from '../../dist/index.mjs';
import { startCluster, until } from '../support/cluster.mjs';
import { HANDLERS, MIDDLEWARE } from '../support/forms.mjs';

const SKIPS_HANDLER = ['never calls next', 'calls next too late'];
const NO_RETRY = { maxAttempts: 1, onEvent: () => {} };

let cluster;
let client;
let queues = 0;

before(async () => {
  cluster = await startCluster();
  client = new Client(cluster.endpoints, { timeout: '60s' });
});

after(async () => {
  await client.close();
  await cluster.stop();
});

async function untilSignal({ signal }) {
  if (!signal.aborted) await once(signal, 'abort');
  signal.throwIfAborted();
}

/** `work` calls `end` if it reaches its end. `state`: where its job must be afterwards. */
const ENDINGS = {
  return: { work: (_job, { end }) => end(), state: 'deleted' },
  exception: {
    work: () => assert.fail('on purpose'),
    state: 'buried',
    forgiven: 'catches everything',
  },
  timeout: { work: untilSignal, options: { timeout: '100ms' }, state: 'buried' },
  hang: {
    work: () => new Promise(() => {}),
    options: { timeout: '100ms', timeoutGrace: '100ms' },
    state: 'buried',
  },
  'lost lease': {
    work: (job) => client.release(job, { delay: '1h' }).then(() => untilSignal(job)),
    options: { lease: '6s' },
    state: 'delayed',
  },
  stop: {
    work: (job, { close }) => (close(), untilSignal(job)),
    options: { stopTimeout: 0 },
    state: 'ready',
  },
};

function settledCount(worker) {
  return Object.values(worker.status().counts).reduce((sum, count) => sum + count);
}

function stateOf(id) {
  return client.getJob(id).then(
    ({ state }) => state,
    ({ reason }) => (reason === 'JOB_NOT_FOUND' ? 'deleted' : reason),
  );
}

async function runCell(ending, form, around) {
  const queue = `cell-${++queues}`;
  const id = await client.enqueue(queue);
  let ended = false;
  const tools = { end: () => void (ended = true), close: () => void worker.close() };
  const handler = HANDLERS[form]((job) => ending.work(job, tools));
  const options = { ...NO_RETRY, ...ending.options, middleware: MIDDLEWARE[around] };
  const worker = new Worker(client, queue, handler, options);
  await until(() => settledCount(worker) > 0);
  await worker.close();

  const runs = !form.includes('generator') && !SKIPS_HANDLER.includes(around);
  const state = !runs ? 'buried' : ending.forgiven === around ? 'deleted' : ending.state;
  assert.deepEqual(
    { form, around, state: await stateOf(id), ended },
    { form, around, state, ended: runs && ending === ENDINGS.return },
  );
}

for (const [name, ending] of Object.entries(ENDINGS)) {
  test(`ending: ${name}`, async () => {
    const cells = Object.keys(HANDLERS).flatMap((form) =>
      Object.keys(MIDDLEWARE).map((around) => runCell(ending, form, around)),
    );
    await Promise.all(cells);
  });
}

test('ending: exit, in a child process', async () => {
  const forms = Object.keys(HANDLERS);
  for (const [around, middleware] of Object.entries(MIDDLEWARE)) {
    const queue = `cell-${++queues}`;
    const ids = await client.enqueueMany(queue, forms);
    const options = { ...NO_RETRY, middleware, processes: true, concurrency: 2 };
    const worker = new Worker(
      client,
      queue,
      new URL('../support/forms.mjs', import.meta.url),
      options,
    );
    await until(() => settledCount(worker) === forms.length);
    await worker.close();
    for (const [i, form] of forms.entries()) {
      const why = SKIPS_HANDLER.includes(around)
        ? /without calling next/
        : form.includes('generator')
          ? /generator/
          : /exited with code 0/;
      const { failureRecords } = await client.getJob(ids[i]);
      assert.match(failureRecords[0].message, why, `${form} in ${around}`);
    }
  }
});

test('generator functions are refused at once', () => {
  const fake = new FakeHoldfast();
  for (const generator of [function* () {}, async function* () {}]) {
    assert.throws(() => new Worker(fake, 'q', generator), /handler: calling a generator/);
    const options = { middleware: [generator] };
    assert.throws(() => new Worker(fake, 'q', () => {}, options), /middleware\[0\]: calling a/);
  }
});

test('a handler that expects a callback is refused at once', () => {
  const fake = new FakeHoldfast();
  const service = {
    handle({ data }, callback) {
      setTimeout(callback, data);
    },
  };
  for (const handler of [
    (_job, done) => setImmediate(done),
    async (_job, cb) => cb(),
    service.handle,
  ]) {
    assert.throws(() => new Worker(fake, 'q', handler), /handler: it gets no callback/);
  }
  new Worker(fake, 'q', (job, token) => [job, token].map((_one, done) => done));
});

test('no middleware drops an outcome, whether it is thrown or returned', async () => {
  const outcomes = [
    [() => new Retry({ delay: '1h' }), 'delayed'],
    [() => new Snooze({ delay: 1e300 }), 'delayed'],
    [() => new Bury('no'), 'buried'],
  ];
  for (const [around, middleware] of Object.entries(MIDDLEWARE)) {
    if (SKIPS_HANDLER.includes(around)) continue;
    for (const [make, state] of outcomes) {
      for (const handler of [make, () => Promise.reject(make())]) {
        const fake = new FakeHoldfast();
        await fake.enqueue('q');
        await fake.drain(new Worker(fake, 'q', handler, { middleware }), { retry: true });
        assert.equal(fake.jobs('q')[0]?.state, state, `${make} in ${around}`);
      }
    }
  }
});

test('middleware can retry, decide without the handler, and give up on it', async () => {
  const fake = new FakeHoldfast();
  const drain = async (queue, around, handler) => {
    await fake.enqueue(queue);
    await fake.drain(new Worker(fake, queue, handler, { middleware: [around] }), { retry: true });
    return fake.jobs(queue)[0]?.state;
  };
  let calls = 0;
  const again = (_job, next) => next().catch(next);
  assert.equal(await drain('again', again, () => assert.ok(++calls > 1)), undefined);
  assert.equal(await drain('skip', () => new Skip(), assert.fail), undefined);
  assert.equal(await drain('spam', () => new Bury('spam'), assert.fail), 'buried');

  let signal;
  const impatient = (_job, next) => Promise.race([next(), Promise.reject(new Error('too slow'))]);
  const slow = (job) => (({ signal } = job), untilSignal(job));
  assert.equal(await drain('race', impatient, slow), 'delayed');
  assert.ok(signal.aborted);
});
