// Work streams that a worker gives up. No job may stay behind on them.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { Client, Worker, startTemporaryNode } from '../../dist/modules/index.js';
import { WorkStream } from '../../dist/modules/worker/work_stream.js';
import { until } from '../support/cluster.mjs';

let node;

before(async () => (node = await startTemporaryNode()));
after(() => node.stop());

function connect(t, endpoints = node.endpoint) {
  const hf = new Client(endpoints, { onEvent: () => {} });
  t.after(() => hf.close());
  return hf;
}

// A subscription with credits took jobs that nobody received, and their leases expired as failures.
test('a worker that closes before its node responds leaves no job reserved', async (t) => {
  const hf = connect(t);
  const id = await hf.enqueue('early', 0, { lease: '1h' });
  const { mock } = t.mock.method(WorkStream.prototype, 'receive', () => {});
  const worker = new Worker(hf, 'early', () => {});
  await until(() => mock.callCount() > 0);
  worker.loops[0].connection.tick();
  await worker.close();
  const jobs = await hf.reserve('early');
  assert.deepEqual(
    jobs.map((job) => [job.id, job.attempt]),
    [[id, 1]],
  );
});

test('a step goes elsewhere if its node falls silent during a drain', async (t) => {
  const hf = connect(t, [node.endpoint, node.endpoint.replace('127.0.0.1', 'localhost')]);
  let silent;
  const { receive } = WorkStream.prototype;
  t.mock.method(WorkStream.prototype, 'receive', function (response) {
    if (silent === undefined && response.results?.length) {
      silent = Object.assign(this, { halfClose() {} });
      receive.call(this, { drain: {} });
    }
    if (this !== silent) receive.call(this, response);
  });
  await hf.enqueue('drained');
  const worker = new Worker(hf, 'drained', (job) => job.step('only', () => 1));
  const [{ connection }] = worker.loops;
  await until(() => silent && connection.stream);
  for (let i = 0; i < 1_000; ++i) connection.tick();
  await until(() => worker.status().counts.done === 1);
});
