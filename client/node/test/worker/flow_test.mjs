// Blocked queues, cancels that wait, and strict batches.

import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { after, before, test } from 'node:test';
import { Client, Skip, Worker } from '../../dist/modules/index.js';
import { all, startCluster, until } from '../support/cluster.mjs';

const load = createRequire(import.meta.url);
const { Blocked } = load('../../dist/modules/worker/blocked.js');
const { WorkLoop } = load('../../dist/modules/worker/work_loop.js');

let cluster;
let client;

before(async () => {
  cluster = await startCluster();
  client = new Client(cluster.endpoints, { onEvent: () => {} });
});

after(async () => {
  await client.close();
  await cluster.stop();
});

const range = (length) => Array.from({ length }, (_, i) => i);
const countsOf = async (queue) => (await client.getQueue(queue)).counts;
const outcomeOf = async (id) => (await client.getJob(id, { withFinished: true })).outcome;

/** A worker that notes its events, and closes with the test. */
function work(t, hf, queues, handler, options) {
  const events = [];
  const onEvent = (event) => events.push(event);
  const worker = new Worker(hf, queues, handler, { onEvent, stopTimeout: 0, ...options });
  t.after(() => worker.close());
  const kinds = () => events.filter(({ job }) => job).map(({ kind }) => kind);
  return { worker, events, kinds };
}

/** A worker with two slots serves `a` and `b`. Each job of `a` has two follow-ups in `b`. */
function serve(t, hf) {
  const [ran, shipped] = [[], []];
  let pairs = 0;
  async function handler(job) {
    if (job.queue === 'a') {
      ran.push(job.id);
      return range(2).forEach((n) => job.followUp('b', n));
    }
    if (job.data === 'pair' && ++pairs < 2) await until(() => pairs === 2);
    shipped.push(job.id);
  }
  const working = work(t, hf, ['a', 'b'], handler, { concurrency: 2 });
  const stream = () => working.worker.loops[0].connection.stream;
  return { ...working, ran, shipped, stream, skips: () => stream()?.skipped === 'a' };
}

/** `a` has 20 jobs and `b` has 10, which is all that `hf` may store. `b` is paused. */
async function atQuota(t, jobOptions) {
  const { endpoints, stop } = await startCluster();
  const create = (words, env) => {
    const command = ['token', 'create', ...words, `--endpoint=${endpoints[0]}`];
    return execFileSync(process.env.HOLDFAST_BIN, command, { env, stdio: 'pipe' })
      .toString()
      .trim();
  };
  const root = create(['root', '--allow=admin', '--accept=token_protects_nothing']);
  const limits = ['--allow=work:*,enqueue:*,inspect:*', '--max-stored-jobs=30'];
  const token = create(['shop', ...limits], { ...process.env, HOLDFAST_TOKEN: root });
  const [admin, hf] = [root, token].map((one) => new Client(endpoints, { token: one }));
  t.after(() => Promise.all([hf.close(), admin.close()]).then(stop));
  await hf.enqueueMany('b', ['pair', 'pair', ...range(8)]);
  await hf.enqueueMany('a', range(20), jobOptions);
  await admin.pauseQueue('b');
  return { admin, hf };
}

test('a worker drains the target that has used up the outbox', async (t) => {
  await client.updateQueue('b', { maxJobs: 2 });
  await client.enqueueMany('b', ['pair', 'pair']);
  await client.pauseQueue('b');
  await client.enqueueMany('a', range(12));
  let job;
  await assert.rejects(
    async () => {
      for (const size of [10_000, 10_000, 5_000, 1, 1]) {
        [job] = await client.reserve('a');
        await client.complete(job, Array(size).fill({ queue: 'b', data: 0 }));
      }
    },
    { reason: 'OUTBOX_FULL' },
  );
  await client.release(job);
  const backlog = (await countsOf('a')).ready;
  const { worker, events, ran, shipped, skips } = serve(t, client);
  await until(skips);
  const { state, blocked } = worker.status();
  assert.deepEqual([state, blocked], ['blocked', { a: 'OUTBOX_FULL' }]);
  assert.ok(ran.length <= 7);
  await client.resumeQueue('b');
  await until(async () => shipped.length >= 20 && (await countsOf('a')).totalDeleted === 12);
  await until(() => worker.status().state === 'working');
  assert.equal(ran.length, backlog);
  const waits = events.filter(({ queue }) => queue === 'a');
  assert.deepEqual(
    waits.map(({ kind }) => kind),
    ['queue_blocked', 'queue_unblocked'],
  );
  assert.match(waits[0].message, /^jobs of a .*\(OUTBOX_FULL\)$/);
});

test('a pipeline at its quota drains after a new connection', async (t) => {
  const { admin, hf } = await atQuota(t);
  const { worker, ran, shipped, stream, skips } = serve(t, hf);
  await until(skips);
  assert.deepEqual(worker.status().blocked, { a: 'IDENTITY_LIMIT' });
  // A job that is on its way when the stream breaks would wait for the end of its lease.
  await until(async () => (await admin.getQueue('a')).counts.reserved === ran.length);
  stream().cancel();
  await until(skips);
  assert.ok(ran.length <= 7);
  await admin.resumeQueue('b');
  await until(() => shipped.length === 50);
  assert.equal(ran.length, 20);
});

test('the rest of a blocked run takes no slot', async (t) => {
  const { admin, hf } = await atQuota(t, { group: 'tenant' });
  await admin.updateQueue('a', { groupRuns: true });
  const { worker, ran, shipped } = serve(t, hf);
  await until(() => worker.status().blocked);
  await admin.resumeQueue('b');
  await until(() => shipped.length === 50);
  assert.deepEqual(
    ran,
    [...new Set(ran)].sort((x, y) => x - y),
  );
});

test('a cancel ends the wait of a Complete', async (t) => {
  const { admin, hf } = await atQuota(t, { group: 'tenant' });
  await admin.updateQueue('a', { cancelMode: 'wait', groupOrdered: true });
  const { worker, ran, kinds } = serve(t, hf);
  await until(() => worker.status().blocked);
  await admin.pauseQueue('a');
  await admin.cancelJob(ran[0]);
  await until(() => kinds().length > 0);
  assert.deepEqual([kinds(), worker.status().blocked], [['cancelled'], undefined]);
});

test('a queue gets one warning a minute', (t) => {
  const kinds = [];
  const [blocked, held] = [new Blocked(({ kind }) => kinds.push(kind)), { job: { queue: 'a' } }];
  const { mock } = t.mock.method(performance, 'now');
  const note = (seconds, reason = 'DISK_FULL') => {
    mock.mockImplementation(() => seconds * 1_000);
    blocked.note(held, { reason });
  };
  for (const step of [[0, 'OVERLOADED'], [1], [60]]) {
    note(...step);
    blocked.forget(held);
  }
  assert.deepEqual(kinds.splice(0), ['queue_blocked', 'queue_unblocked']);
  for (const seconds of [61, 120, 121]) note(seconds);
  assert.deepEqual(kinds, ['queue_blocked', 'queue_blocked']);
});

/** A worker whose handlers ignore their signals until `end` is called. */
async function workStubbornly(t, queue, options) {
  await client.updateQueue(queue, { cancelMode: 'wait' });
  const started = [];
  let end;
  const ended = new Promise((resolve) => (end = resolve));
  t.after(() => end());
  const handler = (job) => {
    started.push(job);
    job.followUp(`${queue}.next`);
    return ended.then(() => new Skip());
  };
  return { ...work(t, client, queue, handler, options), started, end };
}

test('the lease of a cancelled job is renewed until its handler stops', async (t) => {
  // Without the notice on the stream, only a renewal can show the cancel.
  const { received } = WorkLoop.prototype;
  t.mock.method(WorkLoop.prototype, 'received', function (stream, response) {
    received.call(this, stream, { ...response, cancelled: [] });
  });
  const id = await client.enqueue('renewed', 0, { lease: '2s' });
  const { started, kinds, end } = await workStubbornly(t, 'renewed');
  await until(() => started.length > 0);
  await client.cancelJob(id);
  await until(() => started[0].signal.aborted);
  const { state, cancelRequested, leaseExpiresAt } = await client.getJob(id);
  assert.deepEqual([state, cancelRequested], ['reserved', true]);
  await until(async () => (await client.getJob(id)).leaseExpiresAt - leaseExpiresAt > 1_000);
  end();
  await until(() => kinds().length > 0);
  assert.deepEqual([kinds(), await outcomeOf(id)], [['cancelled'], 'cancelled']);
  assert.deepEqual(await all(client.listQueues('renewed.next')), []);
});

test('a cancelled job that has not started ends at once', async (t) => {
  await client.updateQueue('unstarted', { groupRuns: true });
  const [first, inRun] = await client.enqueueMany('unstarted', [0, 0], { group: 'g', lease: '1h' });
  const prefetched = await client.enqueue('unstarted', 0, { lease: '1h', priority: 2_000 });
  const options = { concurrency: 1, prefetch: 2 };
  const { worker, started, kinds } = await workStubbornly(t, 'unstarted', options);
  await until(() => worker.loops[0].slots.waiting.length === 1 && started.length === 1);
  for (const id of [inRun, prefetched]) {
    await client.cancelJob(id);
    await until(async () => (await outcomeOf(id)) === 'cancelled');
  }
  await until(() => kinds().length === 2);
  assert.deepEqual([started.length, started[0].id], [1, first]);
  assert.deepEqual([kinds(), worker.status().counts.lost], [['cancelled', 'cancelled'], 2]);
});

test('the cancelled job of an abandoned handler ends', async (t) => {
  const id = await client.enqueue('hung', 0, { lease: '1h' });
  const { worker, started, kinds } = await workStubbornly(t, 'hung', { timeoutGrace: 100 });
  await until(() => started.length > 0);
  await client.cancelJob(id);
  await until(() => kinds().join() === 'stuck,cancelled');
  assert.deepEqual([await outcomeOf(id), worker.status().abandoned], ['cancelled', 1]);
});

test('a touch shows the cancel', async () => {
  await client.updateQueue('touched', { cancelMode: 'wait' });
  await client.enqueue('touched');
  const [job] = await client.reserve('touched');
  await client.touch(job);
  assert.equal(job.signal.aborted, false);
  await client.cancelJob(job.id);
  await client.touch(job);
  assert.equal(job.signal.aborted, true);
});

test('a batch waits for a duplicate', async () => {
  for (const name of ['plain', 'strict']) {
    const key = { dedupKey: name };
    const earlier = await client.enqueue('sync', 0, key);
    const batch = client.batch('sync', name, { strict: name === 'strict' });
    assert.equal(await batch.add(0, key), earlier);
    await Promise.all([batch.add(1), batch.close()]);
    const info = await client.getBatch('sync', name);
    assert.deepEqual([batch.duplicates, info.strict, info.total], [1, true, 2]);
    assert.equal((await all(client.listJobs('sync', 'ready', { batch: name }))).length, 2);
  }
  await client.batch('sync', 'strict', { strict: true }).close();
  const third = client.batch('sync', 'third', { strict: true });
  await assert.rejects(third.add(0, { dedupKey: 'plain' }), { reason: 'JOB_IN_OTHER_BATCH' });
  await assert.rejects(third.close(), { reason: 'BATCH_INCOMPLETE' });
});

/** Runs split.mjs. It dies in one call of the batch, if `point` names one. */
function startSplit(t, point) {
  const entry = JSON.stringify(new URL('../../dist/modules/index.js', import.meta.url).href);
  const crash = `
    const call = hf.service.call.bind(hf.service);
    hf.service.call = async (method, request, options) => {
      const step = request.batch && (request.jobs ? 'add' : request.batch.close ? 'close' : 'open');
      if ('${point}' === 'half of ' + step) request.jobs.length = 10;
      const response = await call(method, request, options);
      if ('${point}'.endsWith(step)) process.kill(process.pid, 'SIGKILL');
      return response;
    };`;
  const source = readFileSync(new URL('../../examples/split.mjs', import.meta.url), 'utf8')
    .replace("'holdfast'", entry)
    .replace("'127.0.0.1:7400');", `'${cluster.endpoints[0]}');${crash}`);
  const stdio = ['ignore', 'ignore', 'inherit'];
  const child = spawn(process.execPath, ['--input-type=module', '--eval', source], { stdio });
  t.after(() => child.kill('SIGKILL'));
  return child;
}

test('a killed handler adds its jobs and its join once', { timeout: 120_000 }, async (t) => {
  const queues = ['albums', 'photos', 'covers'];
  for (const queue of queues) {
    await client.updateQueue(queue, { defaultLease: '1s', retryPolicy: {} });
  }
  for (const point of ['after open', 'half of add', 'after add', 'after close']) {
    assert.deepEqual(await once(startSplit(t, point), 'exit'), [null, 'SIGKILL']);
  }
  startSplit(t, 'never');
  const counts = () => Promise.all(queues.map(countsOf));
  await until(async () => (await counts()).every(({ totalDeleted }) => totalDeleted > 0));
  assert.deepEqual(
    (await counts()).map(({ totalEnqueued }) => totalEnqueued),
    [1, 20, 1],
  );
  const [{ state, done }, ...others] = await all(client.listBatches('photos'));
  assert.deepEqual([state, done, others], ['ended', 20, []]);
});

test('the generic call says why a job waits', async () => {
  const id = await client.enqueue('why', 0, { delay: '1h' });
  assert.equal((await client.call('why', { jobId: BigInt(id) })).causes[0].kind, 'delay');
});
