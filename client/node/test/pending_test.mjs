// Pending jobs: release, cancellation and renewal.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { after, before, test } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { Client, FakeHoldfast, QueueFull } from '../dist/index.mjs';
import { startCluster, until } from './support/cluster.mjs';
import { collectWarnings } from './support/logged_warnings.mjs';

// Exits once it has seen two renewals of a job.
const WATCH = `
  const { Client } = await import('${new URL('../dist/index.mjs', import.meta.url)}');
  const [hf, jobId, seen] = [new Client(process.argv[1]), Number(process.argv[2]), new Set()];
  while (seen.size < 3) seen.add((await hf.getJob(jobId)).pendingUntil.getTime());
  await hf.close();
`;

let cluster;
before(async () => (cluster = await startCluster()));
after(() => cluster.stop());

function connect(t) {
  const hf = new Client(cluster.endpoints);
  t.after(() => hf.close());
  hf.backend.pendingJobs().patienceMs = 60_000;
  return hf;
}

test('a job waits for its release, and only the first decision counts', async (t) => {
  const hf = connect(t);
  const job = await hf.enqueuePending('mail', 17);
  assert.equal((await hf.getJob(job.id)).state, 'delayed');
  assert.equal((await hf.getQueue('mail')).counts.pending, 1);
  const results = await Promise.all([job.release(), job.cancel()]);
  assert.deepEqual(results, [{ id: job.id, duplicate: false }, false]);
  const { state, body } = await hf.getJob(job.id);
  assert.deepEqual([state, `${body}`, hf.backend.leases.pending.size], ['ready', '17', 0]);
});

test('a key takes effect at the release, and a cancelled job leaves none', async (t) => {
  const hf = connect(t);
  const add = () => hf.enqueuePending('keys', 1, { dedupKey: 'one' });
  const [cancelled, late, early] = [await add(), await add(), await add()];
  assert.equal(await cancelled.cancel(), true);
  await assert.rejects(cancelled.release(), /after cancel/);
  assert.deepEqual(await early.release(), { id: early.id, duplicate: false });
  assert.deepEqual(await late.release(), { id: early.id, duplicate: true });
});

test('a full queue fails the enqueue, but a purge does not fail the release', async (t) => {
  const hf = connect(t);
  await hf.updateQueue('full', { maxJobs: 1 });
  const job = await hf.enqueuePending('full', 1);
  await assert.rejects(hf.enqueuePending('full', 2), QueueFull);
  await hf.purgeQueue('full');
  assert.equal(await job.release(), undefined);
});

test('renewals go on while the event loop is blocked', async (t) => {
  const hf = connect(t);
  hf.backend.pendingJobs().renewEveryMs = 1;
  const job = await hf.enqueuePending('blocked', 1);
  const words = ['--input-type=module', '-e', WATCH, cluster.endpoints[0], `${job.id}`];
  execFileSync(process.execPath, words, { timeout: 60_000 });
  assert.equal(await job.cancel(), true);
});

test('renewals end when the program can no longer decide', async (t) => {
  setFlagsFromString('--expose-gc');
  const [hf, collect] = [connect(t), runInNewContext('gc')];
  const logged = collectWarnings(t);
  const { id, cancel } = await hf.enqueuePending('dropped', 1);
  await hf.enqueuePending('dropped', 2).then(() => {});
  const { pending } = hf.backend.leases;
  await until(() => (collect(), pending.size < 2), 1_000);
  assert.deepEqual([[...pending.keys()], await cancel()], [[BigInt(id)], true]);
  assert.deepEqual(logged(), ['dropped pending_undecided']);
});

test('close warns only of a job without a decision', async (t) => {
  const [hf, logged] = [connect(t), collectWarnings(t)];
  for (const how of ['release', 'cancel', 'abandon']) await (await hf.enqueuePending(how))[how]();
  const job = await hf.enqueuePending('undecided');
  await hf.close();
  job.abandon();
  assert.deepEqual(logged(), ['undecided pending_undecided']);
});

test('a decision that fails is logged, and retried in the background', async (t) => {
  const hf = connect(t);
  const [kept, undone] = [await hf.enqueuePending('lost', 1), await hf.enqueuePending('lost', 2)];
  const { mock } = t.mock.method(console, 'warn', () => {});
  t.mock.method(hf.service, 'call', () => Promise.reject(new Error('down')), { times: 2 });
  assert.deepEqual([await kept.release(), await undone.cancel()], [undefined, false]);
  assert.match(mock.calls[1].arguments[0], /could not cancel the pending job \d+: down; retrying/);
  await until(async () => (await hf.getQueue('lost')).counts.delayed === 0, 20_000);
  assert.equal((await hf.getJob(kept.id)).state, 'ready');
  await assert.rejects(hf.getJob(undone.id), { reason: 'JOB_NOT_FOUND' });
});

test('an abandoned job is left to its timeout', async (t) => {
  const hf = connect(t);
  const job = await hf.enqueuePending('doubt', 1);
  job.abandon();
  assert.deepEqual([hf.backend.leases.pending.size, await job.cancel()], [0, false]);
  assert.ok((await hf.getJob(job.id)).pendingUntil);
});

test('a cancellation that comes too late is logged', async (t) => {
  const [hf, { mock }] = [connect(t), t.mock.method(console, 'warn', () => {})];
  const job = await hf.enqueuePending('late', 1);
  await hf.purgeQueue('late');
  assert.equal(await job.cancel(), false);
  assert.match(mock.calls[0].arguments[0], /no longer pending/);
});

test('a release does not wait for a silent cluster, but still arrives', async (t) => {
  const hf = connect(t);
  const job = await hf.enqueuePending('silent', 1);
  const [call, { mock }] = [hf.service.call.bind(hf.service), t.mock.method(hf.service, 'call')];
  let respond;
  const gate = new Promise((resolve) => (respond = resolve));
  mock.mockImplementation((...given) => gate.then(() => call(...given)));
  hf.backend.pendingJobs().patienceMs = 1;
  assert.equal(await job.release(), undefined);
  respond();
  await hf.close();
  assert.equal((await connect(t).getJob(job.id)).state, 'ready');
});

test('close waits for a decision in flight', async (t) => {
  const hf = connect(t);
  const job = await hf.enqueuePending('closed', 1);
  assert.deepEqual(await Promise.all([job.cancel(), hf.close()]), [true, undefined]);
  await assert.rejects(hf.enqueuePending('closed', 2), { reason: 'CLIENT_CLOSED' });
});

test('the fake says that it lacks pending jobs', async () => {
  await assert.rejects(new FakeHoldfast().enqueuePending('old', 1), /does not model pending jobs/);
});
