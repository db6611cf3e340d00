// What a worker promises, on one real node.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { Bury, Client, Retry, Snooze, Worker } from '../../dist/index.mjs';
import { startCluster, until } from '../support/cluster.mjs';
import { startProgram } from '../support/program.mjs';

let cluster;
let client;
const events = [];
const options = { onEvent: (event) => events.push(event) };

before(async () => {
  cluster = await startCluster();
  client = new Client(cluster.endpoints, options);
});

after(async () => {
  await client.close();
  await cluster.stop();
});

function block(ms) {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

/** Works on a queue until `condition` holds, then closes the worker. */
async function work(queue, handler, condition, workerOptions = {}) {
  const worker = new Worker(client, queue, handler, workerOptions);
  try {
    await until(condition);
  } finally {
    await worker.close();
  }
  return worker.status();
}

test('one client serves a worker for each of many queues', async () => {
  // The lease table used to be full after eight workers.
  const workers = Array.from({ length: 30 }, (_, i) => new Worker(client, `many-${i}`, () => {}));
  await client.enqueue('many-29');
  await until(() => workers[29].status().counts.done === 1);
  await Promise.all(workers.map((worker) => worker.close()));
});

test('a job arrives as it was enqueued, and is gone when its handler returns', async () => {
  const data = { to: 'anna', n: [1, 2.5, null], text: 'ä€😀' };
  const id = await client.enqueue('mail', data, { attributes: { kind: 'welcome' } });
  const seen = [];
  const status = await work(
    'mail',
    (job) => seen.push(job),
    () => seen.length === 1,
  );
  assert.deepEqual(seen[0].data, data);
  assert.equal(seen[0].id, id);
  assert.equal(seen[0].token, 1n);
  assert.equal(seen[0].attributes.kind, 'welcome');
  assert.equal(status.counts.done, 1);
  await assert.rejects(client.getJob(id), { reason: 'JOB_NOT_FOUND' });
});

test('what a handler throws is kept with its job', async () => {
  const id = await client.enqueue('why', {});
  let attempts = 0;
  const handler = () => {
    if (++attempts === 1) throw new Retry('busy', { delay: 0, cause: new RangeError('full') });
    throw new Bury('hopeless');
  };
  await work('why', handler, () => attempts === 2);
  const [first, last] = (await client.getJob(id)).failureRecords;
  assert.match(first.stack, /worker_test[^]*Caused by: RangeError: full/);
  assert.ok(first.worker.endsWith(`:${process.pid}`));
  assert.deepEqual([last.cause, last.type, last.message], ['buried', 'Bury', 'hopeless']);
});

test('failure records name the worker', async () => {
  const id = await client.enqueue('named');
  const failed = async () => (await client.getJob(id)).failures > 0;
  await work('named', () => assert.fail(), failed, { name: 'mailer-1' });
  assert.equal((await client.getJob(id)).failureRecords[0].worker, 'mailer-1');
});

test('bytes arrive as they were sent', async () => {
  const bytes = Buffer.from([0, 255, 10, 128]);
  await client.enqueue('raw', bytes);
  const [job] = await client.reserve('raw');
  assert.deepEqual(job.body, bytes);
  assert.throws(() => job.data, SyntaxError);
  await client.delete(job);
});

test('an exception is a failure, reported with its text, and the job comes back', async () => {
  const id = await client.enqueue('failing', {});
  const attempts = [];
  const handler = (job) => {
    attempts.push(job.attempt);
    if (job.attempt === 1) throw new Error('no such person');
  };
  await work('failing', handler, () => attempts.length === 2, { backoff: '50ms' });
  assert.deepEqual(attempts, [1, 2]);
  const failed = events.find((event) => event.kind === 'failed' && event.job.id === id);
  assert.match(failed.error.message, /no such person/);
});

test('Retry, Snooze and Bury do what they say', async () => {
  for (const data of ['retry', 'return', 'bury']) await client.enqueue('fates', data);
  let ran = 0;
  const handler = (job) => {
    ran += 1;
    if (job.data === 'retry') throw new Retry({ delay: '1h' });
    if (job.data === 'return') throw new Snooze({ delay: '2h' });
    throw new Bury('never again');
  };
  await work('fates', handler, () => ran === 3);
  const delayed = [];
  for await (const job of client.listJobs('fates', 'delayed')) delayed.push(job.failures);
  assert.deepEqual(delayed, [1, 0]);
  for await (const job of client.listJobs('fates', 'buried')) {
    assert.equal(job.buriedReason, 'worker');
  }
  assert.equal((await client.getQueue('fates')).counts.buried, 1);
});

test("a job is buried at the lower of its worker's and its queue's limits", async () => {
  await client.enqueue('poison', {});
  await client.updateQueue('strict', { retryPolicy: { maxAttempts: 2 } });
  await client.enqueue('strict', {});
  const handler = () => {
    throw new Error('poison');
  };
  const buried = async () =>
    (await client.getQueue('poison')).counts.buried === 1 &&
    (await client.getQueue('strict')).counts.buried === 1;
  await work(['poison', 'strict'], handler, buried, { maxAttempts: 3, backoff: 10 });
  const reasons = [];
  for (const queue of ['poison', 'strict']) {
    for await (const job of client.listJobs(queue, 'buried'))
      reasons.push(`${job.buriedReason} ${job.failures}`);
  }
  assert.deepEqual(reasons, ['attempts 3', 'attempts 2']);
});

test('a handler that blocks the event loop for longer than its lease runs once', async () => {
  await client.enqueue('slow', {}, { lease: '3s' });
  let runs = 0;
  const handler = (job) => {
    runs += 1;
    block(7_000);
    assert.equal(job.signal.aborted, false);
  };
  const empty = async () => runs > 0 && (await client.getQueue('slow')).counts.totalDeleted === 1;
  const status = await work('slow', handler, empty);
  assert.equal(runs, 1);
  assert.equal(status.counts.done, 1);
  const blocked = events.find((event) => event.kind === 'blocked');
  assert.match(blocked.message, /for \d+s: job \d+ of slow/);
});

test('the signal is given when the job is deleted under its handler', async () => {
  const id = await client.enqueue('cancelled', {});
  let reason;
  const handler = async (job) => {
    await client.deleteJobs([id], { cancelReserved: true });
    await until(() => job.signal.aborted);
    reason = job.signal.reason;
  };
  const status = await work('cancelled', handler, () => reason !== undefined);
  assert.equal(reason.reason, 'LEASE_INVALID');
  assert.equal(status.counts.lost, 1);
});

test('a job that runs for too long gets its signal', async () => {
  await client.enqueue('endless', {});
  let why;
  const handler = async (job) => {
    await pause(10_000, undefined, { signal: job.signal }).catch(() => undefined);
    why = job.signal.reason.message;
  };
  await work('endless', handler, () => why !== undefined, { timeout: '300ms' });
  assert.equal(why, 'timed out after 300ms');
});

test('close waits for running handlers and takes no more jobs', async () => {
  for (let i = 0; i < 4; ++i) await client.enqueue('closing', i);
  let begun = 0;
  let ended = 0;
  let mayEnd = false;
  const handler = async () => {
    begun += 1;
    await until(() => mayEnd);
    ended += 1;
  };
  const counts = async () => (await client.getQueue('closing')).counts;
  const limits = { concurrency: 2, prefetch: 1, stopTimeout: '10m' };
  const worker = new Worker(client, 'closing', handler, limits);
  await until(async () => begun === 2 && (await counts()).reserved === 3);
  const endedAtClose = worker.close().then(() => ended);
  await pause(300); // enough for a close that does not wait
  mayEnd = true;
  assert.equal(await endedAtClose, 2);
  assert.equal(begun, 2);
  const { ready, reserved } = await counts();
  assert.deepEqual([ready, reserved], [2, 0]);
});

test('after stopTimeout handlers get their signal, and their jobs go back unharmed', async () => {
  const id = await client.enqueue('stubborn', {});
  let begun = false;
  const handler = async (job) => {
    begun = true;
    await pause(60_000, undefined, { signal: job.signal });
  };
  await work('stubborn', handler, () => begun, { stopTimeout: '100ms' });
  const job = await client.getJob(id);
  assert.deepEqual([job.state, job.failures], ['ready', 0]);
});

test('middleware runs around the handler', async () => {
  await client.enqueue('wrapped', {});
  const steps = [];
  const around = (name) => async (_job, next) => {
    steps.push(`${name} begins`);
    await next();
    steps.push(`${name} ends`);
  };
  const middleware = [around('outer'), around('inner')];
  await work(
    'wrapped',
    () => void steps.push('handler'),
    () => steps.length === 5,
    { middleware },
  );
  const expected = ['outer begins', 'inner begins', 'handler', 'inner ends', 'outer ends'];
  assert.deepEqual(steps, expected);
});

test('a worker that cannot work says why and ends', async () => {
  const worker = new Worker(client, 'not a name', () => undefined);
  await assert.rejects(worker.run(), { reason: 'INVALID_FIELD' });
  assert.equal(worker.status().state, 'failed');
  await worker.close();
});

/** Runs a program of a few lines and expects that it ends by itself. */
async function endsByItself(t, source, endpoints) {
  const program = startProgram(t, source, endpoints);
  await until(() => program.child.exitCode !== null);
  assert.equal(await program.ended, 0, program.output);
}

test('a program that only enqueues ends by itself', (t) =>
  endsByItself(t, `await new Client(endpoints).enqueue('short', {});`, cluster.endpoints));

test('a program ends by itself when its worker is closed', (t) =>
  endsByItself(
    t,
    `const worker = new Worker(new Client(endpoints), 'short', () => void worker.close());
     await worker.run();`,
    cluster.endpoints,
  ));

test('close completes without a server', (t) =>
  endsByItself(
    t,
    `const client = new Client(endpoints, { timeout: '1s' });
     client.enqueue('nowhere', {}).catch((error) => {
       if (!error.outcomeKnown) throw error;
     });
     new Worker(client, 'nowhere', () => undefined);
     setTimeout(() => client.close(), 300);`,
    ['127.0.0.1:1', '127.0.0.1:2'],
  ));
