// queueConcurrency: each such queue has its own slots, and the worker still acts as one.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { Client, FakeHoldfast, Worker, startTemporaryNode } from '../../dist/index.mjs';
import { until } from '../support/cluster.mjs';

let node;
let hf;

before(async () => {
  node = await startTemporaryNode({ testClock: true });
  hf = new Client(node.endpoint, { onEvent: () => {} });
});

after(async () => {
  await hf.close();
  await node.stop();
});

const reserved = async (queue) => (await hf.getQueue(queue)).counts.reserved;
const fill = (queue, count) => hf.enqueueMany(queue, new Array(count).fill(0));

function gate(t) {
  let open;
  const opened = new Promise((resolve) => (open = resolve));
  t.after(() => open());
  return { open, opened };
}

for (const [slow, fast, slots] of [
  ['own', 'shared', 2],
  ['shared', 'own', 3],
]) {
  test(`a backlog in the ${slow} slots takes nothing from the ${fast} ones`, async (t) => {
    const { open, opened } = gate(t);
    const name = (queue) => `${slow}.${queue}`;
    const options = { concurrency: 3, prefetch: 1, queueConcurrency: { [name('own')]: 2 } };
    const handle = ({ queue }) => queue === name(slow) && opened;
    await fill(name(slow), 10);
    const worker = new Worker(hf, [name(slow), name(fast)], handle, options);
    await until(async () => (await reserved(name(slow))) === slots + 1);
    await fill(name(fast), 20);
    await until(() => worker.status().counts.done === 20);
    assert.deepEqual([worker.status().state, worker.status().running], ['working', slots]);
    assert.equal(await reserved(name(slow)), slots + 1);

    let isClosed = false;
    const closing = worker.close().then(() => (isClosed = true));
    await until(async () => (await reserved(name(slow))) === slots);
    assert.deepEqual([isClosed, worker.status().state], [false, 'closing']);
    open();
    await closing;
    assert.equal(worker.status().counts.done, 20 + slots);
  });
}

test('a queue that is rejected stops the whole worker, with one event', async () => {
  const events = [];
  const options = {
    queueConcurrency: { 'no name': 1, 'nor this': 1 },
    onEvent: (event) => events.push(event),
  };
  const worker = new Worker(hf, ['fine', 'no name', 'nor this'], () => {}, options);
  await assert.rejects(worker.run(), { reason: 'INVALID_FIELD' });
  assert.equal(worker.status().state, 'failed');
  assert.equal(events.filter(({ kind }) => kind === 'refused').length, 1);
});

test('a drain covers all queues, also with many jobs in a call', async () => {
  await fill('bulk.a', 3);
  await hf.enqueue('bulk.b', 0, { delay: '1h' });
  const options = { queueConcurrency: { 'bulk.a': 1, 'bulk.b': 1 }, maxWait: '50s' };
  const worker = Worker.jobs(hf, ['bulk.a', 'bulk.b'], () => {}, options);
  assert.deepEqual(await node.drain(worker), { done: 4, failed: 0, buried: 0, left: 0 });
});

test('a queue with its own slots has its own child processes', async () => {
  const handler = new URL('../support/child_handler.mjs', import.meta.url);
  const options = { processes: true, concurrency: 1, queueConcurrency: { 'kids.b': 1 } };
  const worker = new Worker(hf, ['kids.a', 'kids.b'], handler, options);
  const pidIn = (queue) => hf.enqueueAndWait(queue, 0, { attributes: { does: 'pid' } });
  const pids = await Promise.all(['kids.a', 'kids.b'].map(pidIn));
  await worker.close();
  assert.notEqual(pids[0], pids[1]);
  for (const pid of pids) assert.throws(() => process.kill(pid, 0), { code: 'ESRCH' });
});

test('an unknown queue or a bad number is an error', () => {
  const many = Array.from({ length: 65 }, (_, i) => `q${i}`);
  const tooMany = Object.fromEntries(many.map((queue) => [queue, 1]));
  const mistakes = [{ other: 1 }, { q0: 0 }, { q0: 1.5 }, { q0: '2' }, 2, new Map(), tooMany];
  for (const queueConcurrency of mistakes) {
    const start = () => new Worker(hf, many, () => {}, { queueConcurrency });
    assert.throws(start, /^TypeError: queueConcurrency/);
  }
  const options = { queueConcurrency: { a: 1 } };
  assert.throws(() => new Worker(new FakeHoldfast(), 'a', () => {}, options), /does not model/);
});
