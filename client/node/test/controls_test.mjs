// Jobs by their dedup keys, the limits of one group, and topics, on a real node.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { Client, FakeHoldfast } from '../dist/index.mjs';
import { all, startCluster, until } from './support/cluster.mjs';

let cluster;
let hf;

before(async () => {
  cluster = await startCluster();
  hf = new Client(cluster.endpoints);
});

after(async () => {
  await hf.close();
  await cluster.stop();
});

const add = ({ queue, dedupKey }, options) =>
  hf.enqueue(queue, {}, { dedupKey, dedupScope: 'done', ...options });

/** A client whose calls go through `call`. */
const through = (call) => Object.create(hf, { service: { value: { call } } });

/** Passes each request of a wait to `change` first, which may delay or replace it. */
function interceptWaits(t, change) {
  const prototype = Object.getPrototypeOf(hf.service.current);
  const { call } = prototype;
  t.mock.method(prototype, 'call', async function (method, request, ...more) {
    const sent = method === 'waitForJob' ? ((await change(request)) ?? request) : request;
    return call.call(this, method, sent, ...more);
  });
}

/** Runs `act` when a wait has found its job by the key, and is about to ask by id. */
function afterLookUp(t, act) {
  let acted;
  interceptWaits(t, async ({ jobId }) => void (jobId && (await (acted ??= act()))));
}

test('a job is found and cancelled by its key', async () => {
  const key = { queue: 'keys', dedupKey: 17 };
  const id = await add(key);
  assert.equal((await hf.getJob(key)).id, id);
  assert.deepEqual([await hf.cancelJob(key), await hf.cancelJob(key)], [true, false]);
  await assert.rejects(hf.getJob(key), { reason: 'JOB_NOT_FOUND' });
  await assert.rejects(hf.waitForJob(key), { reason: 'JOB_NOT_FOUND' });
});

test('a repeated cancel spares a later job with the key', async () => {
  const key = { queue: 'repeat', dedupKey: 'k' };
  await add(key);
  let later;
  const repeating = through(async (method, request) => {
    await hf.service.call(method, request, { requestId: 'same' });
    later = await add(key);
    return hf.service.call(method, request, { requestId: 'same' });
  });
  assert.equal(await repeating.cancelJob(key), true);
  assert.equal((await hf.getJob(key)).id, later);
});

test('a wait stays with its job when the key passes to another one', async (t) => {
  const key = { queue: 'freed', dedupKey: 'k' };
  await add(key, { keepFinished: '1h' });
  afterLookUp(t, async () => {
    await hf.delete((await hf.reserve(key.queue))[0], { result: 'first' });
    await add(key);
  });
  assert.equal(await hf.waitForJob(key, { timeout: '1m' }), 'first');
});

test('a wait finds the successor of a job that has left no record', async (t) => {
  const key = { queue: 'replaced', dedupKey: 'k' };
  await add(key);
  afterLookUp(t, async () => {
    await add(key, { onRepeat: 'replace' });
    (await hf.reserve(key.queue))[0].progress(0.5);
  });
  assert.equal((await hf.waitForProgress(key, { timeout: '1m' })).fraction, 0.5);
});

test('a wait ends if its job has left neither a record nor its key', async (t) => {
  const key = { queue: 'gone', dedupKey: 'k' };
  const jobId = await add(key);
  afterLookUp(t, async () => hf.delete((await hf.reserve(key.queue))[0]));
  await assert.rejects(hf.waitForJob(key), { name: 'ResultLost', jobId });
});

test('a group has its own limits, and an update changes only what it names', async () => {
  const update = async (options) => {
    const { maxReserved, maxRate } = await hf.updateGroup('limits', 42, options);
    return [maxReserved, maxRate];
  };
  const rate = { jobs: 50, period: 60_000, burst: 1 };
  assert.deepEqual(await update({ maxReserved: 2 }), [2, undefined]);
  assert.deepEqual(await update({ maxRate: { jobs: 50, period: '1m' } }), [2, rate]);
  assert.deepEqual(await update({ maxReserved: 'unlimited' }), ['unlimited', rate]);
  assert.deepEqual(await update({ maxReserved: 'inherit', maxRate: 'unlimited' }), [
    undefined,
    'unlimited',
  ]);
  assert.deepEqual(await update({ maxRate: 'inherit' }), [undefined, undefined]);
});

test('a full group rejects its own jobs', async () => {
  await hf.updateQueue('capped', { groupMaxJobs: 5 });
  const limit = async (maxJobs) => (await hf.updateGroup('capped', 'a', { maxJobs })).maxJobs;
  assert.equal(await limit(1), 1);
  for (const group of ['a', 'b', 'b']) await hf.enqueue('capped', 'x', { group });
  const full = { name: 'QueueFull', message: /'a' is full: its limit is 1 job/ };
  await assert.rejects(hf.enqueue('capped', 'x', { group: 'a' }), full);
  assert.deepEqual([await limit('unlimited'), await limit('inherit')], ['unlimited', undefined]);
  await assert.rejects(all(hf.listGroups('')), /queue is empty/);
});

test('a paused group hands out nothing, and keeps its limits when it resumes', async () => {
  for (const group of ['a', 'b']) await hf.enqueue('paused', group, { group });
  await hf.updateGroup('paused', 'a', { maxReserved: 3 });
  await hf.pauseGroup('paused', 'a');
  const reserved = async () => (await hf.reserve('paused', { maxJobs: 2 })).map(({ data }) => data);
  assert.deepEqual(await reserved(), ['b']);
  const [a, ...others] = await all(hf.listGroups('paused', { onlyOverridden: true }));
  assert.deepEqual([a.name, a.wait, a.paused, others], ['a', 'paused', true, []]);
  assert.ok(a.pausedAt instanceof Date);
  const { overriddenGroups, pausedGroups } = (await hf.getQueue('paused')).counts;
  assert.deepEqual([overriddenGroups, pausedGroups], [1, 1]);
  const { paused, maxReserved } = await hf.resumeGroup('paused', 'a');
  assert.deepEqual([paused, maxReserved, await reserved()], [false, 3, ['a']]);
});

test('each subscriber gets the jobs that match its filter', async () => {
  const billing = { queue: 'billing', match: { type: ['paid', { prefix: 'refund.' }] } };
  const first = await hf.subscribe('orders', billing);
  assert.deepEqual([first.created, first.subscriber.match], [true, billing.match]);
  assert.deepEqual(await hf.subscribe('orders', billing), { ...first, created: false });
  await hf.subscribe('orders', { queue: 'audit' });
  const ids = [];
  for (const type of ['paid', 'paid.late', 'refund.full']) {
    ids.push(await hf.enqueue('orders', type, { attributes: { type }, keepFinished: '1h' }));
  }
  await until(async () => (await hf.getQueue('orders')).counts.finished === 3);
  await until(async () => (await all(hf.listQueues('billing')))[0]?.counts.ready === 2);
  const jobs = await hf.reserve('billing', { maxJobs: 3 });
  assert.deepEqual(jobs.map(({ data }) => data).sort(), ['paid', 'refund.full']);
  const states = (await hf.getPushStatus(ids[1])).map((one) => `${one.subscriber} ${one.state}`);
  assert.deepEqual(states.sort(), ['audit done', 'billing skipped']);
});

test('writing back keeps a filter, and unsubscribe removes one subscriber', async () => {
  await hf.subscribe('events', { queue: 'eu', match: { region: 'eu', tier: 1 } });
  await hf.subscribe('events', { queue: 'other', name: 'second' });
  await hf.updatePush('events', { subscribers: (await hf.getPush('events')).subscribers });
  assert.equal(await hf.unsubscribe('events', 'second'), true);
  assert.equal(await hf.unsubscribe('events', 'second'), false);
  const { subscribers } = await hf.getPush('events');
  assert.deepEqual(
    subscribers.map(({ match }) => match),
    [{ region: ['eu'], tier: ['1'] }],
  );
});

test('mistakes are rejected with their cause', async () => {
  const subscribe = (match) => () => hf.subscribe('t', { queue: 'q', match });
  for (const [call, message] of [
    [() => hf.getJob({ queue: 'q' }), /dedupKey: undefined/],
    [() => hf.getJob({ queue: 'q', key: 'k' }), /use 'dedupKey'/],
    [() => hf.waitForJob({ queue: 'q', dedupKey: 'k', timeout: 1 }), /second argument/],
    [() => hf.cancelJob({ id: 1, queue: 'q', dedupKey: 'k' }), /^id: /],
    [() => hf.updateGroup('q', 'g', { maxReserved: null }), /null is not a value/],
    [() => hf.updateGroup('q', 'g', { maxRate: '50/s' }), /not \{ jobs, period \}, 'unlimited'/],
    [() => hf.updateGroup('q', 'g', { paused: true }), /call pauseGroup/],
    [() => hf.subscribe('t', { queue: 'q', filter: {} }), /use 'match'/],
    [subscribe({ type: undefined }), /match.type: undefined/],
    [subscribe({ type: [] }), /no job would match/],
    [subscribe({ type: { startsWith: 'a' } }), /neither a string nor \{ prefix \}/],
  ]) {
    await assert.rejects(call, { name: 'TypeError', message });
  }
});

test('the fake refuses clearly', async () => {
  const key = { queue: 'q', dedupKey: 'k' };
  await assert.rejects(new FakeHoldfast().waitForJob(key), /does not model/);
  for (const call of [
    (client) => client.getJob(key),
    (client) => client.cancelJob(key),
    (client) => client.pauseGroup('q', 'g'),
    (client) => client.subscribe('t', { queue: 'q' }),
    (client) => client.unsubscribe('t', 'q'),
  ]) {
    await assert.rejects(call(new FakeHoldfast()), /does not model/);
  }
});
