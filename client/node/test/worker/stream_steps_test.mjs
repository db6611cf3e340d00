// The values of steps travel on the Work stream, or else as calls.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { Client, Worker, startTemporaryNode } from '../../dist/modules/index.js';
import { WorkStream } from '../../dist/modules/worker/work_stream.js';

let node;
let queues = 0;

before(async () => (node = await startTemporaryNode()));
after(() => node.stop());

/** Checks that the step is stored once. Returns how many calls of AddSteps that took. */
async function countCalls(t, value, beforeResponse = () => {}) {
  const hf = new Client(node.endpoint, { onEvent: () => {} });
  t.after(() => hf.close());
  const { mock } = t.mock.method(hf.service, 'call');
  const { receive } = WorkStream.prototype;
  t.mock.method(WorkStream.prototype, 'receive', function (response) {
    beforeResponse(response, this);
    receive.call(this, response);
  });
  const queue = `steps-${++queues}`;
  new Worker(hf, queue, async (job) => {
    await job.step('only', () => value);
    return [job.attempt, ...(await hf.listSteps(job.id)).map(({ result }) => result)];
  });
  assert.deepEqual(await hf.enqueueAndWait(queue, 0, { timeout: '60s' }), [1, value]);
  return mock.calls.filter((call) => call.arguments[0] === 'addSteps').length;
}

test('a small value needs no call', async (t) => assert.equal(await countCalls(t, 1), 0));

test('a large value is a call', async (t) =>
  assert.equal(await countCalls(t, 'x'.repeat(9_000)), 1));

test('a value is stored once if the stream breaks before its result', async (t) => {
  const cut = ({ results }, stream) => results[0]?.stepCount && stream.cancel();
  assert.equal(await countCalls(t, 1, cut), 1);
});

test('a value is stored once if its outcome is unknown', async (t) => {
  const doubt = ({ results: [result] }) => result?.stepCount && (result.error = { code: 2 });
  assert.equal(await countCalls(t, 1, doubt), 1);
});
