// Results, waits, progress and records, on a real node and in the fake.

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { Bury, Client, FakeHoldfast, Item, TypedJson, Worker } from '../dist/modules/index.js';
import { all, startCluster, until } from './support/cluster.mjs';
import { startProgram } from './support/program.mjs';
import handle, { KEPT, LOST, VALUES } from './support/result_handler.mjs';

const { Settlements } = createRequire(import.meta.url)('../dist/modules/worker/settlements.js');
const MODULE = new URL('support/result_handler.mjs', import.meta.url);
const QUIET = { onEvent: () => {}, timeout: '60s' };
const HOUR = 3_600_000;

let cluster;
let queues = 0;

before(async () => (cluster = await startCluster()));
after(() => cluster.stop());

const range = (length) => Array.from({ length }, (_, i) => i);
const take = async (hf, queue) => (await hf.reserve(queue, { wait: '60s' }))[0];
const errorOf = (promise) => promise.then(assert.fail, (error) => error);

function check(name, makeClient, body) {
  test(name, { timeout: 120_000 }, async (t) => {
    const hf = makeClient();
    t.after(() => hf.close());
    await body(hf, `queue-${++queues}`, t);
  });
}

function onNode(name, body, options = {}) {
  check(name, () => new Client(cluster.endpoints, { ...QUIET, ...options }), body);
}

function everywhere(name, body, options = {}) {
  onNode(name, body, options);
  check(`${name}, in the fake`, () => new FakeHoldfast(options), body);
}

async function checkValues(hf, queue, handler, options, attributes) {
  const ids = await hf.enqueueMany(queue, range(VALUES.length), { keepFinished: '1h', attributes });
  new Worker(hf, queue, handler, { name: 'anna', ...options });
  const results = await Promise.all(ids.slice(0, KEPT.length).map((id) => hf.waitForJob(id)));
  assert.deepEqual(results, [...KEPT.slice(0, -1), '990 cents']);
  for (const [i, [, message]] of LOST.entries()) {
    const expected = { name: 'ResultLost', reason: 'RESULT_LOST', outcome: 'done', message };
    await assert.rejects(hf.waitForJob(ids[KEPT.length + i]), expected);
  }
  const records = await all(hf.listJobs(queue, 'finished'));
  assert.deepEqual(
    records.map(({ outcome, worker }) => `${outcome} ${worker}`),
    ids.map(() => 'done anna'),
  );
}

everywhere('what a handler returns is the result, and never fails the job', async (hf, queue) => {
  await checkValues(hf, queue, handle, { middleware: [async (_, next) => void (await next())] });
  await checkValues(hf, `${queue}b`, handle, {}, { next: 'yes' });
});

onNode('results come from child processes', (hf, queue) =>
  checkValues(hf, queue, MODULE, { processes: true, concurrency: 1 }),
);

const REVERSED = {
  encode: (value) => TypedJson.encode(value).reverse(),
  decode: (bytes) => TypedJson.decode(Buffer.from(bytes).reverse()),
};

everywhere(
  'a result is encoded by the codec, and only if it is needed',
  async (hf, queue) => {
    const encoded = [];
    const handler = ({ data }) => ({ toJSON: () => (encoded.push(data), { n: BigInt(data) }) });
    await hf.enqueue(queue, 1);
    new Worker(hf, queue, handler, { concurrency: 1 });
    assert.deepEqual([await hf.enqueueAndWait(queue, 2), encoded], [{ n: 2n }, [2]]);
  },
  { codec: REVERSED },
);

everywhere('a wait rejects with the last failure', async (hf, queue) => {
  const retryPolicy = { maxAttempts: 2, backoffMin: 1 };
  await hf.updateQueue(queue, { retryPolicy, deadLetterQueue: 'dead' });
  new Worker(hf, queue, (job) => {
    throw job.data ? new Bury('hopeless') : new RangeError(`attempt ${job.attempt}`);
  });
  const buried = await errorOf(hf.enqueueAndWait(queue, true));
  assert.match(`${buried.reason} ${buried}`, /^JOB_BURIED JobFailed: .*is buried: Bury: hopeless$/);
  await assert.rejects(hf.rerunJob(buried.jobId), { reason: 'JOB_NOT_FINISHED' });
  const { outcome, failure, job } = await errorOf(hf.enqueueAndWait(queue, false));
  const facts = [outcome, failure.type, failure.message, job.targetQueue];
  assert.deepEqual(facts, ['dead_letter', 'RangeError', 'attempt 2', 'dead']);
});

everywhere('records are read, listed, run again and purged', async (hf, queue) => {
  const info = await hf.updateQueue(queue, { keepFinished: '1h', keepFinishedMaxJobs: 0 });
  const limits = [info.keepFinished, info.keepFinishedMaxJobs, info.keepFinishedMaxBytes];
  assert.deepEqual(limits, [HOUR, 1e6, 2 ** 30]);
  const items = [new Item('a', { attributes: { k: 'v' } }), 'b'];
  const [done, cancelled] = await hf.enqueueMany(queue, items, { group: 'g' });
  await hf.delete(await take(hf, queue), { result: { n: 1 } });
  assert.deepEqual([await hf.cancelJob(cancelled), await hf.cancelJob(done)], [true, false]);
  await assert.rejects(hf.waitForJob(cancelled), { name: 'JobFailed', outcome: 'cancelled' });
  await assert.rejects(hf.getJob(done), { reason: 'JOB_NOT_FOUND', message: /pass withFinished/ });
  const record = await hf.getJob(done, { withFinished: true });
  assert.deepEqual([record.state, record.result, record.attempts], ['finished', { n: 1 }, 1]);
  const filters = [{ outcome: 'cancelled' }, { attributes: { k: 'v' } }, { bodyContains: 'b' }];
  const lists = await Promise.all(filters.map((one) => all(hf.listJobs(queue, 'finished', one))));
  assert.deepEqual(
    lists.map((list) => list.map(({ id }) => id)),
    [[cancelled], [done], [cancelled]],
  );
  const [again, job] = [await hf.rerunJob(done), await take(hf, queue)];
  assert.deepEqual([job.id, job.data, job.group], [again, 'a', 'g']);
  await hf.complete(job, [], { result: 'text' });
  assert.equal(await hf.waitForJob(again), 'text');
  await hf.updateQueue(queue, { keepFinishedMaxJobs: 2 });
  await until(async () => (await hf.getQueue(queue)).counts.finished === 2);
  assert.deepEqual([await hf.purgeQueue(queue), await hf.purgeQueue(queue, ['finished'])], [0, 2]);
  const gone = { reason: 'JOB_NOT_FOUND', message: /no record was kept.*set keepFinished/ };
  await assert.rejects(hf.waitForJob(again), { ...gone, jobId: again });
  await assert.rejects(hf.getJob(again, { withFinished: true }), gone);
  await assert.rejects(hf.rerunJob(again), gone);
});

everywhere('a wait sees progress, and says that a job has no record', async (hf, queue) => {
  await hf.enqueue(queue);
  const [job, seen] = [await take(hf, queue), []];
  job.progress(0.4, 'é'.repeat(600));
  const onProgress = (progress) => (seen.push(progress), hf.delete(job));
  await assert.rejects(hf.waitForJob(job.id, { onProgress }), {
    reason: 'NO_RECORD',
    jobId: job.id,
  });
  assert.deepEqual([seen.length, seen[0].fraction, seen[0].text], [1, 0.4, 'é'.repeat(512)]);
  assert.equal(await hf.waitForProgress(job.id, { after: seen[0] }), undefined);
});

async function extendAndReport(hf, job) {
  job.progress(0);
  const first = await hf.waitForProgress(job.id);
  await hf.touch(job, '1d');
  for (const n of range(100)) job.progress(null, `${n}`);
  let last = first;
  while (last.text !== '99') last = await hf.waitForProgress(job.id, { after: last });
  const { leaseExpiresAt, createdAt } = await hf.getJob(job.id);
  return [first.fraction, `${last.fraction}`, Math.round((leaseExpiresAt - createdAt) / HOUR)];
}

everywhere('the latest progress wins, and keeps an extended lease', async (hf, queue) => {
  await hf.enqueue(queue, null, { lease: '10m' });
  const job = await take(hf, queue);
  assert.deepEqual(await extendAndReport(hf, job), [0, 'undefined', 24]);
  for (const bad of [[40], [NaN], [-0.1], ['0.4'], [true], [], [0.4, 7]]) {
    assert.throws(() => job.progress(...bad), /^TypeError: progress: /);
  }
  new Worker(hf, queue, (own) => extendAndReport(hf, own));
  assert.deepEqual(await hf.enqueueAndWait(queue, null, { lease: '10m' }), [0, 'undefined', 24]);
});

everywhere('a wait follows a replaced job, whose delay has a limit', async (hf, queue) => {
  const options = { dedupKey: 'k', onRepeat: 'replace', delay: '9h', keepFinished: '1h' };
  const first = await hf.enqueue(queue, 1, options);
  const second = await hf.getJob(await hf.enqueue(queue, 2, { ...options, maxDelay: '1h' }));
  assert.equal(Math.round((second.readyAt - second.createdAt) / 1000), 3600);
  await hf.kickJobs([second.id]);
  await hf.delete(await take(hf, queue), { result: 2 });
  assert.equal(await hf.waitForJob(first), 2);
});

everywhere('jobs and schedules take times', async (hf, queue) => {
  const now = Math.floor((hf.now ?? Date.now()) / 1000) * 1000;
  const items = [0, new Item(1, { delay: 0 }), new Item(2, { runAt: '1960-01-01T00:00Z' })];
  const ids = await hf.enqueueMany(queue, items, { runAt: new Date(now + 2 * HOUR) });
  const jobs = await Promise.all(ids.map(hf.getJob, hf));
  assert.equal(jobs.map(({ state }) => state).join(), 'delayed,ready,ready');
  assert.equal(Math.round((jobs[0].readyAt - now) / HOUR), 2);
  for (const runAt of [5, new Date(NaN), '2027-01-05T09:00', '2027-02-30T09:00Z']) {
    await assert.rejects(hf.enqueue(queue, 0, { runAt }), /runAt: .* is not a time/);
  }
  await assert.rejects(hf.enqueue(queue, 0, { runAt: new Date(), delay: 0 }), /not both/);
  await assert.rejects(hf.enqueue(queue, 0, { maxDelay: 5 }), { reason: 'INVALID_FIELD' });
  const start = new Date(now + 50 * HOUR);
  const saved = await hf.putSchedule(queue, 's', 0, { every: '7h', start });
  assert.deepEqual([saved.start, Math.round((saved.nextAt - now) / HOUR)], [start, 50]);
  const ticks = await hf.previewSchedule({ every: '7h', start }, 2);
  assert.deepEqual(ticks, [start, new Date(now + 57 * HOUR)]);
});

everywhere('waits end with their timeout, their signal or their client', async (hf, queue) => {
  const jobId = await hf.enqueue(`${queue}.parked`);
  const stop = new AbortController();
  const aborted = range(100).map(() => errorOf(hf.waitForJob(jobId, { signal: stop.signal })));
  const closed = errorOf(hf.waitForJob(jobId));
  new Worker(hf, queue, (job) => 2 * job.data);
  const results = await Promise.all(range(50).map((n) => hf.enqueueAndWait(queue, n / 2)));
  assert.deepEqual(results, range(50));
  const late = { name: 'WaitTimeout', jobId };
  await assert.rejects(hf.waitForProgress(jobId, { timeout: 50, after: { version: 1 } }), late);
  stop.abort('enough');
  assert.deepEqual(new Set(await Promise.all(aborted)), new Set(['enough']));
  assert.equal(await errorOf(hf.enqueueAndWait(queue, 0, { signal: stop.signal })), 'enough');
  assert.equal((await hf.getQueue(queue)).counts.totalEnqueued, 50);
  await hf.close();
  assert.deepEqual([(await closed).reason, (await closed).jobId], ['CLIENT_CLOSED', jobId]);
});

test('a wait on the fake moves its clock, and catches up with the progress', async () => {
  const [hf, seen] = [new FakeHoldfast(), []];
  new Worker(hf, 'q', (job) => range(3).map((n) => job.progress(n / 2)).length);
  const { jobId } = await errorOf(hf.enqueueAndWait('q', 0, { delay: '2h', timeout: '1h' }));
  const onProgress = ({ fraction }) => seen.push(fraction);
  assert.deepEqual([await hf.waitForJob(jobId, { onProgress }), seen], [3, [0, 0.5, 1]]);
  hf.advance('59m');
  assert.equal(hf.jobs('q', 'finished').length, 1);
  hf.advance('1m');
  assert.deepEqual(hf.jobs('q', 'finished'), []);
});

test('merged deletes keep results with their leases, in messages under 1 MiB', () => {
  const settlements = new Settlements();
  const resultOf = (n) => (n % 2 ? { value: Buffer.alloc(256 << 10, n) } : undefined);
  for (const n of range(20)) {
    const verdict = { kind: 'done', result: resultOf(n) };
    settlements.add({ lease: { jobId: n }, verdict, settled: () => {} });
  }
  const sent = range(4).map(() => settlements.take({})[0].deleteJobs);
  assert.equal(settlements.hasUnsent, false);
  for (const { leases, results } of sent) {
    assert.ok(results.filter(({ value }) => value).length < 4);
    leases.forEach(({ jobId }, i) => assert.deepEqual(results[i].value, resultOf(jobId)?.value));
  }
});

onNode('progress arrives while a handler blocks, also in a child process', async (hf, queue, t) => {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-progress-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const source = `
    const hf = new Client(endpoints);
    new Worker(hf, '${queue}a', (await import('${MODULE}')).default);
    new Worker(hf, '${queue}b', '${MODULE}', { processes: true });`;
  startProgram(t, source, cluster.endpoints);
  for (const name of ['a', 'b']) {
    const file = join(folder, name);
    const options = { attributes: { file }, onProgress: () => writeFileSync(file, '') };
    assert.equal(await hf.enqueueAndWait(queue + name, null, options), true);
  }
});

test('a wait survives the death of its node', { timeout: 180_000 }, async (t) => {
  const three = await startCluster(3);
  const [hf, seen] = [new Client(three.endpoints, QUIET), []];
  t.after(() => hf.close().then(() => three.stop()));
  const onProgress = ({ fraction }) => seen.push(fraction);
  const result = hf.enqueueAndWait('q', null, { lease: '1h', onProgress });
  const job = await take(hf, 'q');
  job.progress(0.1);
  await until(() => seen.includes(0.1));
  three.nodes[three.endpoints.indexOf(hf.service.current.name)].signal('SIGKILL');
  job.progress(0.2);
  await until(() => seen.includes(0.2));
  await hf.delete(job, { result: 'survived' });
  assert.equal(await result, 'survived');
});
