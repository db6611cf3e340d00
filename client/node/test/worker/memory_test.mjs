// An attempt that has ended keeps nothing alive, even while its settlement waits.

import { createRequire } from 'node:module';
import { test } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { Bury, Client, Snooze, Worker, startTemporaryNode } from '../../dist/modules/index.js';
import { RunningJobs } from '../../dist/modules/worker/running_jobs.js';
import { until } from '../support/cluster.mjs';

const { Settlements } = createRequire(import.meta.url)('../../dist/modules/worker/settlements.js');
setFlagsFromString('--expose-gc');
const collect = runInNewContext('gc');

const ENDINGS = {
  fail: (_job, cause) => Promise.reject(new Error('no', { cause })),
  bury: (_job, cause) => new Bury('no', { cause }),
  snooze: (_job, cause) => Object.assign(new Snooze('1h'), { cause }),
  suspend: async (job, local) => [await job.call('children'), local],
  manyFail: (_jobs, cause) => Promise.reject(new Error('no', { cause })),
  manyFailOne: ([job], cause) => job.fail(new Error('no', { cause })),
};

test("a handler's variables are freed before its job is settled", async (t) => {
  const node = await startTemporaryNode();
  const hf = new Client(node.endpoint, { onEvent: () => {} });
  t.after(() => hf.close().then(() => node.stop()));
  for (const [queue, end] of Object.entries(ENDINGS)) {
    await t.test(queue, async (t) => {
      const { take } = Settlements.prototype;
      // A mock would record the stack of each call.
      Settlements.prototype.take = () => [];
      t.after(() => (Settlements.prototype.take = take));
      let local;
      const handler = (job) => end(job, (local = new WeakRef({})).deref());
      await hf.enqueue(queue);
      if (queue.startsWith('many')) Worker.jobs(hf, queue, handler, { maxJobs: 1, backoff: '1h' });
      else new Worker(hf, queue, handler, { backoff: '1h' });
      await until(() => local);
      await until(() => (collect(), local.deref() === undefined), 5_000);
    });
  }
});

// A busy worker once kept thousands of them.
test('a finished job is freed before the next tick', async (t) => {
  const { mock } = t.mock.method(performance, 'now', () => 0);
  const running = new RunningJobs({});
  t.after(() => running.close());
  const held = new WeakRef({});
  running.add(held.deref());
  running.delete(held.deref());
  mock.restore();
  await until(() => (collect(), held.deref() === undefined), 5_000);
});
