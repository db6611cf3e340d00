// Unfinished work never counts as done: in a worker, in its child processes and in the fake.
// tests/clients/handler_endings.txt has the rules that all libraries share.

import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { once } from 'node:events';
import { after, before, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { runInNewContext } from 'node:vm';
import { Client, FakeHoldfast, Snooze, Skip, Worker } from '../../dist/index.mjs';
import { startCluster, until } from '../support/cluster.mjs';
import handle, { ENDINGS, LATE_ENDINGS } from '../support/unclear_endings.mjs';

const MODULE = new URL('../support/unclear_endings.mjs', import.meta.url);
const QUIET = { backoff: '1h', onEvent: () => {} };
const KEEP = { keepFinished: '1h' };

let cluster;
let client;

before(async () => {
  cluster = await startCluster();
  client = new Client(cluster.endpoints);
});

after(async () => {
  await client.close();
  await cluster.stop();
});

const settled = (worker) => Object.values(worker.status().counts).reduce((a, b) => a + b);

function start(hf, queue, place, options) {
  const processes = place === 'processes';
  const all = { ...QUIET, processes, concurrency: 1, ...options };
  return new Worker(hf, queue, processes ? MODULE : handle, all);
}

async function expectFate(hf, id, name, expected) {
  const { state, failures, failureRecords, result } = await hf.getJob(id, { withFinished: true });
  let fate = state;
  if (state === 'finished') fate = `finished ${JSON.stringify(result)}`;
  else if (state === 'buried') fate = `buried ${failureRecords[0].message}`;
  else if (failures > 0) fate = `failed ${failureRecords[0].message}`;
  if (typeof expected === 'string') assert.equal(`${name}: ${fate}`, `${name}: ${expected}`);
  else assert.match(fate, expected, `${name}: ${fate}`);
}

for (const place of ['worker', 'processes', 'fake']) {
  test(`${place}: promises, lazy work, groups of errors and the context of a job`, async () => {
    const hf = place === 'fake' ? new FakeHoldfast() : client;
    const names = Object.keys(ENDINGS);
    const ids = await hf.enqueueMany(place, names, KEEP);
    const worker = start(hf, place, place);
    if (place === 'fake') await hf.drain(worker, { retry: true });
    else await until(() => settled(worker) === names.length);
    await worker.close();
    for (const [i, name] of names.entries()) await expectFate(hf, ids[i], name, ENDINGS[name][1]);
  });
}

for (const place of ['worker', 'processes']) {
  test(`${place}: after the timeout, only a verdict counts`, async () => {
    const [queue, names] = [`timeout-${place}`, Object.keys(LATE_ENDINGS)];
    const ids = await client.enqueueMany(queue, names, KEEP);
    const worker = start(client, queue, place, { timeout: '50ms' });
    await until(() => settled(worker) === names.length);
    await worker.close();
    for (const [i, name] of names.entries()) {
      await expectFate(client, ids[i], name, LATE_ENDINGS[name][1]);
    }
  });

  test(`${place}: after a stop, only a verdict counts`, async () => {
    for (const [name, [, , expected]] of Object.entries(LATE_ENDINGS)) {
      const queue = `stop-${place}-${name.replace(' ', '-')}`;
      const id = await client.enqueue(queue, name, KEEP);
      const worker = start(client, queue, place, { stopTimeout: 0 });
      await until(() => worker.status().running === 1);
      await worker.close();
      await expectFate(client, id, name, expected);
    }
  });
}

test('middleware sees that a handler has returned too late, so it can roll back', async () => {
  const id = await client.enqueue('rollback', 'late return');
  const seen = [];
  const middleware = [(_job, next) => next().catch((error) => void seen.push(error.message))];
  const worker = start(client, 'rollback', 'worker', { timeout: '50ms', middleware });
  await until(() => settled(worker) === 1);
  await worker.close();
  assert.deepEqual(seen, ['timed out after 50ms']);
  await expectFate(client, id, 'rollback', 'failed timed out after 50ms');
});

test('a cancelled job is logged neither as a failure nor as one that may run again', async () => {
  const id = await client.enqueue('cancelled');
  const events = [];
  const onEvent = ({ kind, job, message }) => job && events.push(`${kind}: ${message}`);
  const worker = new Worker(client, 'cancelled', (job) => once(job.signal, 'abort'), { onEvent });
  await until(() => worker.status().running === 1);
  await client.cancelJob(id);
  await until(() => settled(worker) === 1);
  await worker.close();
  assert.deepEqual(events, [`lease_lost: job ${id} of cancelled: it was deleted`]);
});

test('each job starts in the context that created the worker', async () => {
  const storage = new AsyncLocalStorage();
  await client.enqueueMany('context', [1, 2, 3]);
  const seen = [];
  const handler = () => (seen.push(storage.getStore()), storage.enterWith('handler'));
  const options = { concurrency: 2, onEvent: () => storage.enterWith('listener') };
  const worker = storage.run('creator', () => new Worker(client, 'context', handler, options));
  await until(() => settled(worker) === 3);
  await worker.close();
  assert.deepEqual(seen, ['creator', 'creator', 'creator']);
});

/** Runs one job in the fake. Returns what `next` has resolved with, and the job if it is left. */
async function drainOne(handler, around = (_job, next) => next()) {
  const hf = new FakeHoldfast();
  await hf.enqueue('q');
  let result;
  const middleware = [around, async (_job, next) => (result = await next())];
  await hf.drain(new Worker(hf, 'q', handler, { middleware }), { retry: true });
  return { result, left: hf.jobs('q')[0] };
}

test('the job waits for the other promises after one has failed', async () => {
  let ended = false;
  const slow = async () => {
    for (let turn = 0; turn < 10; ++turn) await nextTurn();
    ended = true;
  };
  const { left } = await drainOne(() => [Promise.reject(new Error('first')), slow()]);
  assert.deepEqual([ended, left.failures], [true, 1]);
});

test('a Skip among the results does not make middleware roll back the others', async () => {
  const value = [1, new Skip()];
  assert.deepEqual(await drainOne(() => value), { result: value, left: undefined });
});

test('values replace their promises in a copy, which keeps cycles and unchanged parts', async () => {
  const [promise, plain] = [nextTurn(5), [{ a: 1 }]];
  const root = { cache: new Map([['k', promise]]), set: new Set([promise]), plain };
  root.self = Promise.resolve([root]);
  const { result } = await drainOne(() => root);
  assert.deepEqual([result.cache, result.set], [new Map([['k', 5]]), new Set([5])]);
  assert.ok(result.self[0] === result && result.plain === plain);
  assert.equal(root.cache.get('k'), promise);
});

test('promises are found at any depth, and in the objects of another realm', async () => {
  let deep = runInNewContext('({ a: [Promise.resolve(1)] })');
  for (let depth = 0; depth < 20_000; ++depth) deep = [deep];
  let { result } = await drainOne(() => deep);
  while (Array.isArray(result)) [result] = result;
  assert.equal(result.a[0], 1);
});

test('the search calls no getter, and leaves instances and unreadable objects alone', async () => {
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  let reads = 0;
  const lazy = Object.defineProperty({}, 'rows', { enumerable: true, get: () => ++reads });
  const connection = new (class Connection {
    closed = new Promise(() => {});
  })();
  const value = [lazy, connection, proxy, new Array(2 ** 31)];
  const { result, left } = await drainOne(() => value);
  assert.deepEqual([result === value, left, reads], [true, undefined, 0]);
});

test("middleware's own promises count, and it cannot forgive a verdict in a group", async () => {
  const audits = (_job, next) => [next(), Promise.reject(new Error('audit'))];
  assert.equal((await drainOne(() => {}, audits)).left.failureRecords[0].message, 'audit');
  const forgives = (_job, next) => next().catch(() => {});
  const rejecting = (...errors) => drainOne(() => errors.map((e) => Promise.reject(e)), forgives);
  assert.equal((await rejecting(new Error('a'), new Error('b'))).left, undefined);
  assert.equal((await rejecting(new Error('a'), new Snooze())).left.failures, 1);
});
