// Checks what depends on the runtime: threads and their clocks, TLS, and child processes.
// tests/clients/runtimes runs it in Bun and Deno, with the variables of a node that needs TLS.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { Client, Worker, startTemporaryNode } from '../dist/index.mjs';
import { until } from './support/cluster.mjs';

const LEASE_MS = 6_000;
const hf = Client.fromEnvironment();
const block = (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

async function runsOnce(queue, work) {
  const handler = async (job) => (await work(job), job.attempt);
  const worker = new Worker(hf, queue, handler, { lease: LEASE_MS, concurrency: 1 });
  assert.equal(await hf.enqueueAndWait(queue, 0, { timeout: '60s' }), 1);
  await worker.close();
}

const CHECKS = {
  async 'a worker that starts late renews its leases'() {
    await pause(LEASE_MS);
    await runsOnce('late', () => pause(1.5 * LEASE_MS));
  },
  'a handler that blocks keeps its lease': () => runsOnce('blocking', () => block(1.5 * LEASE_MS)),
  async 'the thread fails a job that blocks beyond its timeout'() {
    await hf.updateQueue('stuck', { retryPolicy: { maxAttempts: 1 } });
    const id = await hf.enqueue('stuck');
    const worker = new Worker(hf, 'stuck', () => block(5_000), { timeout: '1s', timeoutGrace: 0 });
    await until(async () => (await hf.getJob(id)).state === 'buried');
    assert.match((await hf.getJob(id)).failureRecords[0].message, /the event loop is blocked/);
    await worker.close();
  },
  async 'a cancel reaches the handler'() {
    await hf.enqueue('cancelled');
    const handler = ({ id, signal }) => Promise.all([once(signal, 'abort'), hf.cancelJob(id)]);
    const worker = new Worker(hf, 'cancelled', handler, { onEvent: () => {} });
    await until(() => worker.status().counts.lost === 1);
    await worker.close();
  },
  async 'a workflow stores steps and calls a handler for many jobs'() {
    Worker.jobs(hf, 'double', (jobs) => jobs.map(({ data }) => 2 * data), { maxJobs: 2 });
    new Worker(hf, 'flow', async (job) => {
      const [first, second] = [
        await job.step('a', () => pause(1, 1)),
        await job.step('b', () => 2),
      ];
      return await job.map('double', [first, second]);
    });
    assert.deepEqual(await hf.enqueueAndWait('flow', 0, { timeout: '60s' }), [2, 4]);
  },
  async 'enqueues move to a stream, and large jobs arrive whole'() {
    await until(async () => (await hf.enqueue('stream')) && hf.service.current.enqueues?.takes({}));
    for (const bytes of [1 << 10, 60 << 10, 900 << 10]) {
      const body = Buffer.alloc(bytes, 'abc');
      assert.ok(body.equals((await hf.getJob(await hf.enqueue('stream', body))).body));
    }
  },
  async 'a certificate for another name is rejected'() {
    const wrong = Client.fromEnvironment({ tls: { serverName: 'other.invalid' }, timeout: '3s' });
    await assert.rejects(wrong.enqueue('q'), { name: 'Unavailable' });
    await wrong.close();
  },
  async 'a temporary node starts and stops'() {
    const node = await startTemporaryNode();
    const own = new Client(node.endpoint);
    assert.equal((await own.getJob(await own.enqueue('q'))).state, 'ready');
    await own.close();
    await node.stop();
  },
  'child processes are rejected'() {
    const start = () => new Worker(hf, 'q', import.meta.url, { processes: true });
    assert.throws(start, { name: 'TypeError', message: /not supported in Bun or Deno/ });
  },
};

for (const [name, check] of Object.entries(CHECKS)) {
  await check();
  console.log(`passed: ${name}`);
}
await hf.close();
