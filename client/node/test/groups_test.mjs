// Groups on a real node and in the fake, and the order that a worker keeps.

import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { after, before, test } from 'node:test';
import { Bury, Client, FakeHoldfast, Item, Retry, Snooze, Worker } from '../dist/modules/index.js';
import { all, startCluster, until } from './support/cluster.mjs';

const load = createRequire(import.meta.url);
const { Arrivals } = load('../dist/modules/worker/arrivals.js');
const { Runs } = load('../dist/modules/worker/runs.js');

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
const inGroups = (names) => Array.from(names, (group) => new Item(0, { group }));

/** Makes random calls, and returns all that the queue has said. Time plays no part. */
async function play(hf, queue, seed) {
  let state = seed * 7919 + 1;
  const roll = (sides) => (state = (state * 48271) % 0x7fffffff) % sides;
  const pick = (...choices) => choices[roll(choices.length)];
  const [ids, held, said] = [[], [], []];
  await hf.updateQueue(queue, {
    groupMaxReserved: pick(0, 1, 3),
    groupFailure: ['next', 'wait', 'stop'][seed % 3],
    groupRuns: seed % 2 === 0,
    groupMaxRate: pick({ jobs: 0 }, { jobs: 1, period: '1d', burst: 6 }),
  });
  for (let steps = 0; steps < 80; ++steps) {
    const step = roll(100);
    if (step < 45) {
      const options = { group: pick('a', 'b', 'c', null), priority: pick(1, 2, 2, 2), lease: '1h' };
      ids.push(await hf.enqueue(queue, 0, options));
    } else if (step < 65 || held.length === 0) {
      const jobs = await hf.reserve(queue, { maxJobs: 1 + roll(4) });
      held.push(...jobs);
      said.push(jobs.map(({ id, group }) => `${ids.indexOf(id)} of ${group}`).join());
    } else if (step < 92) {
      const [job] = held.splice(roll(held.length), 1);
      const end = pick('delete', 'delete', 'bury', {}, { delay: '1h' }, { holdGroup: '1h' });
      await (typeof end === 'string' ? hf[end](job) : hf.release(job, end));
    } else {
      const jobs = await all(hf.listJobs(queue, pick('buried', 'delayed')));
      for (const id of jobs.map((job) => job.id).sort((a, b) => a - b)) await hf.kickJobs([id]);
    }
    for await (const one of hf.listGroups(queue)) {
      const counts = [one.ready, one.delayed, one.reserved, one.buried];
      const holder = [one.holdingJobId, one.waitEndsAt].map(Boolean);
      said.push([one.name, one.wait, ids.indexOf(one.oldestJobId), ...counts, ...holder].join());
    }
    const { groups, waitingGroups, stoppedGroups } = (await hf.getQueue(queue)).counts;
    said.push([groups, waitingGroups, stoppedGroups].join());
  }
  return said;
}

test('the fake and the node agree', async () => {
  for (const seed of range(12)) {
    const faked = await play(new FakeHoldfast(), 'play', seed);
    assert.deepEqual(
      { seed, said: faked },
      { seed, said: await play(client, `play${seed}`, seed) },
    );
  }
});

test('ids of tenants are names', async () => {
  for (const hf of [client, new FakeHoldfast()]) {
    await hf.enqueueMany('ids', [0, ...inGroups([7n, 0])], { group: 42 });
    await hf.enqueue('ids', 0, { group: null });
    const listed = await all(hf.listJobs('ids', 'ready', { group: 0 }));
    const jobs = [...listed, ...(await hf.reserve('ids', { maxJobs: 9 }))];
    const groups = jobs.map(({ group }) => group);
    assert.deepEqual(groups, ['0', '42', '7', '0', undefined]);
  }
  for (const group of ['', true, { id: 7 }]) {
    await assert.rejects(client.enqueue('ids', 0, { group }), /^TypeError: group: /);
  }
});

test('a schedule has a group', async () => {
  for (const hf of [client, new FakeHoldfast()]) {
    const schedule = await hf.putSchedule('ticks', 's', 0, { every: '300d', group: 7 });
    const job = await hf.getJob(await hf.runSchedule('ticks', 's'));
    assert.deepEqual([schedule.group, job.group], ['7', '7']);
  }
});

test('groupOrdered sets two options', async () => {
  for (const hf of [client, new FakeHoldfast()]) {
    const update = async (options) => {
      const { groupMaxReserved, groupFailure } = await hf.updateQueue('ordered', options);
      return [groupMaxReserved, groupFailure];
    };
    assert.deepEqual(await update({ groupOrdered: true }), [1, 'wait']);
    assert.deepEqual(await update({ groupOrdered: true, groupFailure: 'stop' }), [1, 'stop']);
    assert.deepEqual(await update({ groupOrdered: false }), [0, 'next']);
    await update({ groupFailure: 'stop' });
    assert.deepEqual(await update({ groupOrdered: true }), [1, 'stop']);
    assert.deepEqual(await update({ groupOrdered: true, groupFailure: 'wait' }), [1, 'wait']);
    await assert.rejects(update({ groupOrdered: true, groupMaxReserved: 2 }), /groupOrdered needs/);
  }
});

test('a list names the job that holds a group', async () => {
  for (const hf of [client, new FakeHoldfast()]) {
    await hf.updateQueue('stuck', { groupOrdered: true, groupFailure: 'stop' });
    await hf.enqueueMany('stuck', inGroups('abcdabc'));
    const [a, b, c] = await hf.reserve('stuck', { maxJobs: 9 });
    await hf.bury(a);
    await hf.release(b, { delay: '1h' });
    const groups = await all(hf.listGroups('stuck', { onlyWaiting: true }));
    assert.deepEqual(
      groups.map(({ name, wait, holdingJobId }) => `${name} ${wait} ${holdingJobId}`),
      [`a buried ${a.id}`, `b retry ${b.id}`, `c limit ${c.id}`],
    );
  }
});

test('the clock of the fake ends holds and refills rates', async () => {
  const hf = new FakeHoldfast();
  const worker = new Worker(
    hf,
    'q',
    (job) => job.attempt < job.data && new Snooze({ holdGroup: '30s' }),
  );
  await hf.updateQueue('q', { groupMaxRate: { jobs: 1, period: '10s' } });
  await hf.enqueueMany('q', [2, 1], { group: 'a' });
  const runs = [];
  for (const step of [0, '29s', '1s', '9s', '1s']) {
    hf.advance(step);
    runs.push(await hf.drain(worker));
  }
  assert.deepEqual(runs, [1, 0, 1, 0, 1]);
});

/** Works on a queue until the worker's counts satisfy `enough`. */
async function work(queue, handler, enough, options = {}) {
  const worker = new Worker(client, queue, handler, options);
  try {
    await until(() => enough(worker.status().counts));
  } finally {
    await worker.close();
  }
}

const RUNS = { groupRuns: true, groupFailure: 'wait' };
for (const [queue, options, bytes] of [
  ['limit', { groupOrdered: true }, 0],
  ['runs', RUNS, 0],
  ['runs-in-several-messages', RUNS, 900_000],
]) {
  test(`order holds across failures: ${queue}`, async () => {
    await client.updateQueue(queue, { ...options, retryPolicy: { backoffMin: 10 } });
    const ran = { a: [], b: [] };
    const items = range(8).map((n) => [n, 'x'.repeat(bytes)]);
    for (const group of Object.keys(ran)) await client.enqueueMany(queue, items, { group });
    const handler = ({ group, data: [n], failures }) => {
      ran[group].push(`${n}.${failures}`);
      if (n % 4 === 0 && failures === 0) throw new Retry();
    };
    await work(queue, handler, ({ done }) => done === 16, { concurrency: 4, prefetch: 12 });
    const order = '0.0 0.1 1.0 2.0 3.0 4.0 4.1 5.0 6.0 7.0'.split(' ');
    assert.deepEqual(ran, { a: order, b: order });
  });
}

test('the rest of a run goes back unrun', async () => {
  await client.updateQueue('rest', { groupRuns: true, groupFailure: 'stop' });
  await client.enqueueMany('rest', range(4), { group: 'a' });
  const ran = [];
  const handler = ({ data }) => ran.push(data) === 2 && new Bury('no');
  await work('rest', handler, ({ returned }) => returned === 2);
  const failures = (await all(client.listJobs('rest', 'ready'))).map((job) => job.failures);
  assert.deepEqual({ ran, failures }, { ran: [0, 1], failures: [0, 0] });
});

test('a stop or a lost lease gives the rest of a run back', async () => {
  await client.updateQueue('stop', { groupRuns: true, cancelMode: 'now' });
  const [first] = await client.enqueueMany('stop', range(3), { group: 'a' });
  const ran = [];
  let go = false;
  const handler = ({ data }) => ran.push(data) && until(() => go);
  const worker = new Worker(client, 'stop', handler, { lease: '1h' });
  await until(() => ran.length > 0);
  await client.deleteJobs([first], { cancelReserved: true });
  await until(() => ran.length === 2 && worker.status().counts.returned >= 2);
  const closed = worker.close();
  await until(async () => (await client.getQueue('stop')).counts.ready === 1);
  go = true;
  await closed;
  assert.deepEqual(ran, [0, 1]);
});

test('without runs, the jobs of a group run in parallel', async () => {
  await client.enqueueMany('parallel', range(4), { group: 'a' });
  let started = 0;
  const handler = () => ++started && until(() => started === 4);
  await work('parallel', handler, ({ done }) => done === 4);
});

test('a worker asks again whether the queue has runs', async () => {
  let calls = 0;
  const call = async () => (++calls === 1 ? Promise.reject(new Error('no leader')) : {});
  const started = [];
  const runs = new Runs({ call }, ({ job }) => started.push(job.id), assert.fail);
  for (const id of [1, 2]) runs.add({ job: { id, queue: 'q', group: 'a' }, grantedAt: 0 });
  await until(() => started.length === 2);
  assert.deepEqual({ calls, started }, { calls: 2, started: [1, 2] });
});

test('after a block, the next message of a run stays behind the check', async () => {
  const leaseRemaining = { seconds: 3600n };
  const job = (id, group) => ({ id, queue: 'q', group, lease: { jobId: id }, leaseRemaining });
  for (const [result, expected] of [
    [{ leaseRemaining }, ['start 3', 'start 1', 'start 2', 'start 4']],
    [{ error: {} }, ['start 3', 'return 2', 'start 4']],
  ]) {
    const steps = [];
    const call = async (method, { leases }) => {
      if (method === 'release') steps.push(`return ${leases[0].jobId}`);
      return { results: leases.map(() => result) };
    };
    const arrivals = new Arrivals({ call }, ({ id }) => steps.push(`start ${id}`));
    arrivals.lastTick -= 10_000;
    arrivals.receive([{ ...job(1, 'a'), leaseRemaining: { seconds: 1n } }]);
    arrivals.receive([job(2, 'a'), job(3, 'b')]);
    await until(() => arrivals.checking === 0);
    arrivals.receive([job(4, 'a')]);
    assert.deepEqual(steps, expected);
  }
});

test('each group gets its own hold, also from a child process', async () => {
  await client.enqueueMany('holds', inGroups(['10m', '30m', '50m']));
  const module = new URL('support/hold_handler.mjs', import.meta.url);
  await work('holds', module, ({ returned }) => returned === 3, { processes: true });
  const tens = (await all(client.listGroups('holds'))).map((group) =>
    Math.round((group.waitEndsAt - group.oldestJobCreatedAt) / 600_000),
  );
  assert.deepEqual(tens, [1, 3, 5]);
});
