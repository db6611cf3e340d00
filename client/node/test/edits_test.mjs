// Edits of failed jobs, and the list of workflows.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { Bury, Client, FakeHoldfast, Worker } from '../dist/index.mjs';
import { all, startCluster, until } from './support/cluster.mjs';

let cluster;
let hf;

before(async () => {
  cluster = await startCluster();
  hf = new Client(cluster.endpoints, { onEvent: () => {} });
});

after(async () => {
  await hf.close();
  await cluster.stop();
});

async function buried(queue, data, options) {
  const id = await hf.enqueue(queue, data, options);
  await hf.bury((await hf.reserve(queue))[0], { error: 'no' });
  return id;
}

test('a changed copy replaces the job', async () => {
  const old = await buried('edit', 'a', { attributes: { kept: '1', gone: '2' }, priority: 7 });
  const changes = { setAttributes: { new: '3' }, removeAttributes: ['gone'] };
  const job = await hf.getJob(
    await hf.editJob('edit', old, { data: 'b', priority: 0, ...changes }),
  );
  assert.deepEqual([job.state, `${job.body}`, job.priority, job.failures], ['ready', '"b"', 0, 0]);
  assert.deepEqual(job.attributes, { kept: '1', new: '3' });
  await assert.rejects(hf.getJob(old), { reason: 'JOB_NOT_FOUND' });
  await assert.rejects(hf.editJob('edit', job.id, {}), { reason: 'JOB_NOT_KICKABLE' });
});

test('null and empty bytes are data', async () => {
  const cases = { 1: undefined, null: null, '': Buffer.alloc(0) };
  for (const [body, data] of Object.entries(cases)) {
    const queue = `data${body}`;
    const old = await buried(queue, 1, { priority: 7 });
    const job = await hf.getJob(await hf.editJob(queue, old, { data }));
    assert.deepEqual([`${job.body}`, job.priority], [body, 7]);
  }
});

test('mistakes change nothing', async () => {
  const old = await buried('mistakes', 1);
  for (const options of [{ to: 'anna' }, { body: 'x' }, 'x', { removeAttributes: 'name' }]) {
    await assert.rejects(hf.editJob('mistakes', old, options), TypeError);
  }
  await assert.rejects(hf.editJob(old, 'mistakes', {}), TypeError);
  assert.equal((await hf.getJob(old)).state, 'buried');
});

test('the fake says that it lacks them', async () => {
  for (const call of [(one) => one.editJob('q', 1, {}), (one) => all(one.listWorkflows())]) {
    await assert.rejects(call(new FakeHoldfast()), /does not model/);
  }
  await assert.rejects(new FakeHoldfast().getJob(1, { withLog: true }), /does not model/);
});

test('workflows are listed by state and across pages', async (t) => {
  const [failed, ...waiting] = await hf.enqueueMany('flows', ['fail', ...Array(120).fill('wait')]);
  await hf.enqueue('flows', 'no workflow', { delay: '1h' });
  const worker = new Worker(hf, 'flows', async (job) => {
    await job.step('first', () => 1);
    if (job.data === 'fail') throw new Bury('no');
    await job.sleep('1h');
  });
  const ids = async (queue, state) =>
    (await all(hf.listWorkflows(queue, { state }))).map(({ id }) => id).sort((a, b) => a - b);
  await until(async () => (await ids('flows', 'waiting')).length === 120).finally(() =>
    worker.close(),
  );
  assert.equal(worker.status().counts.failed, 0);
  assert.deepEqual(await ids('flows', 'failed'), [failed]);
  assert.deepEqual(await ids('flows', 'running'), []);
  assert.deepEqual(await ids(), [failed, ...waiting]);
  await assert.rejects(ids('flows', 'buried'), TypeError);

  // A page for all queues may be incomplete, or may leave queues out.
  const call = hf.service.call.bind(hf.service);
  for (const changes of [{ incompleteQueues: ['flows', 'deleted'] }, { omitsQueues: true }]) {
    const cut = t.mock.method(hf.service, 'call', async (method, request) => {
      const page = await call(method, request);
      if (method !== 'listWorkflows' || request.queue) return page;
      return { jobs: page.jobs.slice(0, 3), ...changes };
    });
    assert.deepEqual(await ids(), [failed, ...waiting]);
    cut.mock.restore();
  }
  await hf.cancelJob(waiting[0]);
  assert.deepEqual(await ids('flows', 'finished'), [waiting[0]]);
});
