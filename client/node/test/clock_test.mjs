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
  const worker = () => new Worker(hf, 'q', fail, { ...QUIET, maxAttempts: 0 });
  const tooMany = { name: 'DrainError', message: /more than 5 attempts/ };
  await assert.rejects(node.drain(worker(), { ...PATIENT, maxFailures: 5 }), tooMany);
  await assert.rejects(node.drain(worker(), { timeout: 100 }), /still have work/);
  const invalid = new Worker(hf, ['q', 'a b'], fail, QUIET);
  await assert.rejects(node.drain(invalid, PATIENT), { reason: 'INVALID_FIELD' });
});

test('a node without a clock, or a stopped one, says so', async (t) => {
  await assert.rejects((await start(t, false)).node.advance(1), /no test clock/);
  const { node } = await start(t);
  await node.stop();
  await assert.rejects(node.now(), /the node has stopped/);
});

test('the fake rejects each field that is not on its lists', async () => {
  const fake = new FakeHoldfast();
  const batch = { name: 'b', onEnd: { queue: 'q', job: { envelope: {} } } };
  for (const [what, method, request] of [
    ['enqueue.mustExist', 'enqueue', { mustExist: true }],
    ['enqueue.jobs.buried', 'enqueue', { jobs: [{}, { buried: true }] }],
    ['enqueue.batch.onEnd.job.envelope', 'enqueue', { batch }],
    ['the value 4 of enqueue.jobs.dedupScope', 'enqueue', { jobs: [{ dedupScope: 4 }] }],
    ['listJobs.newestFirst', 'listJobs', { newestFirst: true }],
  ]) {
    const message = `the fake does not model ${what}; use startTemporaryNode`;
    await assert.rejects(fake.call(method, { queue: 'q', ...request }), { message });
  }
  const request = { queue: 'q', jobs: [{ buried: false }], mustExist: false, requestId: 'a' };
  await fake.call('enqueue', request);
  await assert.rejects(fake.call('enqueue', request), /a repeated requestId/);
});
