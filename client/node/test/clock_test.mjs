// The test clock of a temporary node, and drain.
// client/python/tests/clock_test.py has the server's rules.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bury, Client, FakeHoldfast, Worker, startTemporaryNode } from '../dist/index.mjs';

const HOUR_MS = 3_600_000;
const PATIENT = { timeout: '60s' };
const QUIET = { onEvent() {} };

function fail() {
  throw new Error('the gateway is down');
}

async function start(t, testClock = true) {
  const node = await startTemporaryNode({ testClock });
  const hf = new Client(node.endpoint);
  t.after(() => hf.close().then(node.stop));
  return { node, hf };
}

test('a delay of a day and three retries', async (t) => {
  const { node, hf } = await start(t);
  const [began, first, hours] = [performance.now(), await node.now(), []];
  async function handler(job) {
    hours.push(Math.floor(((await node.now()) - first) / HOUR_MS));
    if (job.attempt <= 3) fail();
  }
  await hf.enqueue('q', 0, { delay: '1d' });
  const worker = new Worker(hf, 'q', handler, { ...QUIET, backoff: () => '1h' });
  const result = await node.drain(worker, PATIENT);
  t.diagnostic(`a day and three retries took ${Math.round(performance.now() - began)} ms`);
  assert.deepEqual(result, { done: 1, failed: 3, buried: 0, left: 0 });
  assert.deepEqual(hours, [24, 25, 26, 27]);
  await assert.rejects(node.drain(worker), /each drain needs a new one/);
});

test('without advance, only the ready jobs run', async (t) => {
  const { node, hf } = await start(t);
  await hf.enqueue('q', 0, { delay: '1h' });
  await hf.enqueue('q', 0, { delay: '2h' });
  await node.advance('1h');
  const worker = new Worker(hf, 'q', () => Promise.reject(new Bury('no')), QUIET);
  const result = await node.drain(worker, { ...PATIENT, advance: false });
  assert.deepEqual(result, { done: 0, failed: 1, buried: 1, left: 1 });
});

test('endless work ends at a limit', async (t) => {
  const { node, hf } = await start(t);
  await hf.enqueue('q', 0);
  const worker = () => new Worker(hf, 'q', fail, { ...QUIET, maxAttempts: Infinity });
  const tooMany = { name: 'DrainError', message: /more than 5 attempts/ };
  await assert.rejects(node.drain(worker(), { ...PATIENT, maxFailures: 5 }), tooMany);
  // The timeout must pass before the 25th failure, which buries the job.
  await assert.rejects(node.drain(worker(), { timeout: 1 }), /still have work/);
});

test('a hung handler is named and cancelled', { timeout: 120_000 }, async (t) => {
  const { node, hf } = await start(t);
  await hf.enqueue('q', 0);
  let worker;
  await new Promise((started) => {
    const hang = (job) => new Promise((end) => started((job.signal.onabort = end)));
    worker = new Worker(hf, 'q', hang, { ...QUIET, stopTimeout: '1h' });
  });
  await assert.rejects(node.drain(worker, { timeout: 1 }), /a handler is still running/);
});

test('an invalid queue name is rejected', async (t) => {
  const { node, hf } = await start(t);
  const worker = new Worker(hf, ['q', 'a b'], fail, QUIET);
  await assert.rejects(node.drain(worker, PATIENT), { name: 'TypeError', message: /"a b" needs/ });
  assert.equal(worker.status().state, 'closed');
});

test('a node without a clock, or a stopped one, says so', async (t) => {
  await assert.rejects((await start(t, false)).node.advance(1), /no test clock/);
  const { node } = await start(t);
  await node.stop();
  await assert.rejects(node.now(), /the node has stopped/);
});

test('the fake rejects each field that is not on its lists', async () => {
  const fake = new FakeHoldfast();
  for (const [what, method, request] of [
    ['enqueue.batch.strict', 'enqueue', { batch: { name: 'b', strict: true } }],
    ['deadLetterChain', 'updateQueue', { queue: { name: 'q', deadLetterChain: true } }],
    ['the value 4 of enqueue.jobs.dedupScope', 'enqueue', { jobs: [{ dedupScope: 4 }] }],
    ['listJobs.filter.follows', 'listJobs', { filter: { follows: '1' } }],
  ]) {
    const message = `the fake does not model ${what}; use startTemporaryNode`;
    await assert.rejects(fake.call(method, { queue: 'q', ...request }), { message });
  }
});

test('the fake accepts what version 0.2.0 accepted, and keeps its errors', async () => {
  const fake = new FakeHoldfast();
  const leases = [{ jobId: 1n, token: 1n }];
  const enqueue = { queue: 'q', jobs: [{ buried: true, envelope: {} }], mustExist: true };
  for (const [method, request] of [
    ['enqueue', { ...enqueue, requestId: 'a' }],
    ['enqueue', { ...enqueue, requestId: 'a' }],
    ['reserve', { queues: ['q'], noteStart: true }],
    ['touch', { leases, progress: [{ text: 'half' }], allowLate: true }],
    ['delete', { leases, allowLate: true }],
    ['listJobs', { queue: 'q', newestFirst: true, scanLimit: 5, filter: { minFailures: 1 } }],
    ['kick', { queue: 'q', maxJobs: 1, from: 1 }],
    ['listQueues', { order: 1, search: 'q' }],
    ['previewSchedule', { timing: { every: { seconds: 60n } }, afterTime: { seconds: 1n } }],
  ]) {
    await fake.call(method, request);
  }
  await assert.rejects(fake.previewSchedule({ cron: '@daily' }), /does not evaluate cron/);
  const defaults = { retryPolicy: { maxAttempts: 1 } };
  await assert.rejects(fake.call('updateQueueDefaults', defaults), /has no cluster defaults/);
  await assert.rejects(fake.enqueue('q', 1n, { priority: -1 }), /BigInt/i);
});
