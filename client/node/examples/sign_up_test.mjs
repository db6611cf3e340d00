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

test('signing up reaches a real node', async (t) => {
  const node = await startTemporaryNode();
  t.after(() => node.stop());
  const hf = new Client(node.endpoint);

  await signUp(hf, 'anna');
  assert.equal((await hf.getQueue('mail')).counts.delayed, 1);
});
