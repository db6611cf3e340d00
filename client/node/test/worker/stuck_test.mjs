// Handlers that hang, block the event loop or end the process. None does so silently.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { promisify } from 'node:util';
import { Client, Worker } from '../../dist/index.mjs';
import { startCluster, until } from '../support/cluster.mjs';
import { startProgram } from '../support/program.mjs';

const SHORT = { timeout: '200ms', timeoutGrace: '300ms' };

let cluster;
let client;

before(async () => {
  cluster = await startCluster();
  client = new Client(cluster.endpoints);
});

after(async () => {
  await client.close();
  await cluster.stop();
});

/** Waits until `holdfast workers` shows exactly these reports of trouble. */
function untilListed(queue, ...expected) {
  const flags = ['--endpoint', cluster.endpoints[0], '--format', 'json', '--queue', queue];
  return until(async () => {
    const { stdout } = await promisify(execFile)(process.env.HOLDFAST_BIN, ['workers', ...flags]);
    const listed = JSON.parse(stdout)
      .filter((row) => row.stuck_time || row.abandoned_handlers)
      .map((row) => `${row.stuck_time ? 'stuck' : 'working'} ${row.abandoned_handlers}`);
    return listed.join() === expected.join();
  }, 10_000);
}

test('hung handlers give their slots back, and the worker says that it is stuck', async () => {
  const ids = await client.enqueueMany('hung', ['hang', 'hang', 'good']);
  const [events, wakers] = [[], []];
  const handler = (job) => job.data === 'hang' && new Promise((wake) => wakers.push(wake));
  const onEvent = (event) => events.push(event);
  const options = { ...SHORT, concurrency: 2, maxAttempts: 1, onEvent };
  const worker = new Worker(client, 'hung', handler, options);
  await until(() => worker.status().counts.done === 1 && worker.status().counts.buried === 2);
  assert.deepEqual([worker.status().state, worker.status().abandoned], ['stuck', 2]);
  const stuck = events.filter(({ kind }) => kind === 'stuck').map(({ job }) => job.id);
  assert.deepEqual(stuck, ids.slice(0, 2));
  await untilListed('hung', 'stuck 2');

  for (const wake of wakers) wake();
  await until(() => worker.status().state === 'working');
  await untilListed('hung');
  await worker.close();
  assert.equal((await client.getJob(ids[0])).failureRecords[0].message, 'timed out after 200ms');
});

test('a hung handler gives its slot back when its job is deleted, even without a timeout', async () => {
  const [id] = await client.enqueueMany('deleted', ['hang', 'good']);
  const handler = (job) => job.data === 'hang' && new Promise(() => {});
  const options = { ...SHORT, timeout: 0, concurrency: 1, onEvent: () => {} };
  const worker = new Worker(client, 'deleted', handler, options);
  await until(() => worker.status().running === 1);
  await client.deleteJobs([id], { cancelReserved: true });
  await until(() => worker.status().counts.done === 1);
  assert.deepEqual([worker.status().abandoned, worker.status().counts.lost], [1, 1]);
  await worker.close();
});

test('a worker with 1000 abandoned handlers ends, and run() says why', async () => {
  await client.enqueueMany('leak', new Array(1_000).fill(0));
  const options = { ...SHORT, concurrency: 500, maxAttempts: 1, onEvent: () => {} };
  const worker = new Worker(client, 'leak', () => new Promise(() => {}), options);
  await assert.rejects(worker.run(), { reason: 'WORKER_STUCK' });
});

/** A worker whose handler blocks on the job 'block', until the file `gate` exists. */
function blockingWorker(queue, gate = '') {
  const options = { ...SHORT, name: 'parser', concurrency: 1, prefetch: 1 };
  return `import { existsSync } from 'node:fs';
    const cell = new Int32Array(new SharedArrayBuffer(4));
    const worker = new Worker(new Client(endpoints), '${queue}', (job) => {
      if (job.data !== 'block') console.log('ran attempt', job.attempt);
      else while (!existsSync(${JSON.stringify(gate)})) Atomics.wait(cell, 0, 0, 20);
    }, ${JSON.stringify(options)});`;
}

test('a blocked event loop fails its job and gives back the waiting ones', async (t) => {
  await client.updateQueue('blocked', { retryPolicy: { maxAttempts: 1 } });
  const [blocker, next] = await client.enqueueMany('blocked', ['block', 'next']);
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-gate-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const gate = join(folder, 'open');
  const program = startProgram(t, blockingWorker('blocked', gate), cluster.endpoints);
  await until(async () => (await client.getJob(blocker)).state === 'buried');
  const [{ message, worker }] = (await client.getJob(blocker)).failureRecords;
  assert.deepEqual(
    [message, worker],
    ['timed out after 200ms, and the event loop is blocked', 'parser'],
  );
  await until(async () => (await client.getJob(next)).state === 'ready');
  assert.equal((await client.getJob(next)).failures, 0);
  await until(() => /the worker is stuck: job \d+ timed out/.test(program.output));
  await untilListed('blocked', 'stuck 1');

  // The worker recovers, and does not run the copy that was given back.
  writeFileSync(gate, '');
  await until(() => program.output.includes('ran attempt 2'));
  await untilListed('blocked');
  assert.doesNotMatch(program.output, /ran attempt 1/);
  assert.equal((await client.getJob(blocker)).state, 'buried');
});

test('with run(), a process whose event loop stays blocked is killed', async (t) => {
  const id = await client.enqueue('doomed', 'block');
  const source = `${blockingWorker('doomed')} await worker.run();`;
  const program = startProgram(t, source, cluster.endpoints);
  await until(() => program.child.signalCode !== null);
  assert.equal(await program.ended, 'SIGKILL');
  assert.match(program.output, /killing the process/);
  await until(async () => (await client.getJob(id)).failures === 1);
});

test('a handler that blocks after its worker has closed loses its job at the timeout', async (t) => {
  const id = await client.enqueue('late');
  const source = `const worker = new Worker(new Client(endpoints), 'late', async () => {
    await worker.close();
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300_000);
  }, { timeout: '5s', timeoutGrace: 0, stopTimeout: 0, lease: '10s' });
  setInterval(() => {}, 1_000);`;
  startProgram(t, source, cluster.endpoints);
  await until(async () => (await client.getJob(id)).failures === 1);
});

test('process.exit in a handler is logged, and the job stays', async (t) => {
  const id = await client.enqueue('exit');
  const source = `new Worker(new Client(endpoints), 'exit', () => process.exit(0));`;
  const program = startProgram(t, source, cluster.endpoints);
  await program.ended;
  assert.match(program.output, new RegExp(`exits with code 0 while handlers run: job ${id} of`));
  assert.equal((await client.getJob(id)).attempts, 1);
});

test('nothing that a handler or a listener throws stops the worker', async (t) => {
  await client.enqueueMany('odd', [0, 1, 2, 3, 4, 5]);
  const source = `
    const { proxy, revoke } = Proxy.revocable({}, {});
    revoke();
    const overflow = () => overflow();
    const odd = [undefined, Object.create(null), Symbol('s'), proxy];
    const hf = new Client(endpoints);
    const worker = new Worker(hf, 'odd', (job) => {
      if (job.data === 5) void hf.close();
      else throw job.data < 4 ? odd[job.data] : overflow();
    }, { concurrency: 1, maxAttempts: 1 });
    new Worker(hf, 'other', () => {}, { onEvent: async () => { throw new Error('listener'); } });
    await worker.run();`;
  const program = startProgram(t, source, cluster.endpoints);
  assert.equal(await program.ended, 0, program.output);
  assert.match(program.output, /onEvent threw: Error: listener/);
  const { counts } = await client.getQueue('odd');
  assert.deepEqual([counts.buried, counts.totalDeleted], [5, 1]);
});
