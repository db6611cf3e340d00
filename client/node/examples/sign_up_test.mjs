import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client, FakeHoldfast, Worker, startTemporaryNode } from 'holdfast';

async function signUp(hf, name) {
  await hf.enqueue('mail', { to: name }, { delay: '1h' });
}

test('a new user gets a mail after an hour', async () => {
  const hf = new FakeHoldfast();
  const sent = [];
  const worker = new Worker(hf, 'mail', (job) => sent.push(job.data.to));

  await signUp(hf, 'anna');
  assert.deepEqual(hf.jobs('mail')[0].data, { to: 'anna' });

  hf.advance('1h');
  await hf.drain(worker); // runs what is ready, one job after the other
  assert.deepEqual(sent, ['anna']);
});

test('a new user gets a mail', async (t) => {
  const node = await startTemporaryNode({ testClock: true });
  t.after(() => node.stop());
  const hf = new Client(node.endpoint);
  const sent = [];
  const worker = new Worker(hf, 'mail', (job) => sent.push(job.data.to));

  await signUp(hf, 'anna');
  const result = await node.drain(worker); // skips the hour, and any retries
  assert.deepEqual([result.done, result.failed, sent], [1, 0, ['anna']]);
});
