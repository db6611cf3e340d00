// Bulk tasks: they change exactly the jobs that were asked for, once.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { Client, FakeHoldfast, TaskFailed, Unavailable, WaitTimeout } from '../dist/index.mjs';
import { all, startCluster, until } from './support/cluster.mjs';

let cluster;
let hf;

before(async () => {
  cluster = await startCluster();
  hf = new Client(cluster.endpoints, { onEvent: () => {} });
});

after(async () => {
  await hf.close();
  await cluster.stop();
});

/** Adds and buries one job for each group. */
async function bury(queue, groups) {
  const ids = [];
  for (const group of groups) {
    ids.push(await hf.enqueue(queue, `for ${group}`, { group, attributes: { tenant: group } }));
    await hf.bury((await hf.reserve(queue))[0], { error: `no ${group}` });
  }
  return ids;
}

const groupsIn = async (queue, state) =>
  (await all(hf.listJobs(queue, state))).map(({ group }) => group).sort();
const changed = async (starting) => (await hf.waitForTask(await starting)).changed;

test('each filter selects its jobs, which are buried ones by default', async () => {
  const ids = await bury('filters', ['a', 'b', 'c', 'd', 'e', 'f']);
  const filters = [
    { group: 'a' },
    { attributes: { tenant: 'b' } },
    { bodyContains: 'for c' },
    { errorContains: 'no d' },
    { ids: [ids[4]] },
  ];
  for (const filter of filters) assert.equal(await changed(hf.retryJobs('filters', filter)), 1);
  assert.deepEqual(await groupsIn('filters', 'buried'), ['f']);
  assert.equal(await changed(hf.deleteMatchingJobs('filters', 'ready', { group: 'a' })), 1);
  assert.equal(await changed(hf.moveJobs('filters', 'other', { state: 'ready', group: 'b' })), 1);
  assert.equal(await changed(hf.moveJobs('filters', 'other')), 1);
  assert.deepEqual(await groupsIn('filters', 'ready'), ['c', 'd', 'e']);
  assert.deepEqual(await groupsIn('other', 'ready'), ['b', 'f']);
});

test("one tenant's dead letters go back", async () => {
  await hf.updateQueue('mail', { deadLetterQueue: 'dead', retryPolicy: { maxAttempts: 1 } });
  for (const group of ['a', 'b']) {
    await hf.enqueue('mail', {}, { group });
    await hf.release((await hf.reserve('mail'))[0], { failed: true });
  }
  await until(async () => (await all(hf.listQueues('dead')))[0]?.counts.ready === 2);
  const { id } = await hf.sendBackJobs('dead', { group: 'a' });
  const task = await hf.waitForTask(id);
  assert.deepEqual([task.action, task.queue, task.state], ['send_back', 'dead', 'done']);
  assert.deepEqual(await hf.getTask(id), task);
  assert.deepEqual((await all(hf.listTasks()))[0], task);
  assert.equal((await hf.call('listTasks', {})).tasks[0].id, id);
  assert.deepEqual(
    [await groupsIn('mail', 'ready'), await groupsIn('dead', 'ready')],
    [['a'], ['b']],
  );
});

test('a mistake in a filter starts no task', async () => {
  await bury('safe', ['a']);
  const tasks = await all(hf.listTasks());
  const empty = 'group batch attributes bodyContains errorContains suspended ids'
    .split(' ')
    .flatMap((name) => [undefined, null, ''].map((value) => ({ [name]: value })));
  const mistakes = [
    ...empty,
    ...[[], 7, [0], ['7'], new Set([7]), new Array(1001).fill(7)].map((ids) => ({ ids })),
    ...[{}, { tenant: undefined }, new Map([['a', 'b']])].map((attributes) => ({ attributes })),
    ...[{ tenant: 'b' }, { tenant: undefined }, { filter: { group: 'b' } }, { outcome: 'done' }],
    ...[{ suspended: false }, { jobsPerSecond: 0 }, { state: 'reserved' }, { state: '' }],
    ...[null, false, '', 'b', [7], new Map([['group', 'b']])],
  ];
  for (const options of mistakes) {
    await assert.rejects(hf.deleteMatchingJobs('safe', 'buried', options), TypeError);
    await assert.rejects(hf.moveJobs('safe', 'other', options), TypeError);
    await assert.rejects(hf.sendBackJobs('safe', options), TypeError);
    await assert.rejects(hf.retryJobs('safe', options), TypeError);
  }
  await assert.rejects(hf.deleteMatchingJobs('safe'), /^TypeError: state/);
  await assert.rejects(hf.deleteMatchingJobs('safe', 'buried', { state: 'ready' }), /'state'/);
  await assert.rejects(hf.moveJobs('safe', ''), { reason: 'INVALID_FIELD' });
  assert.deepEqual(await all(hf.listTasks()), tasks);
});

test('a start whose response is lost makes one task', async (t) => {
  await bury('once', ['a']);
  const node = hf.service.current;
  const call = node.call.bind(node);
  const lose = async (...parts) => {
    await call(...parts);
    const facts = { reason: 'OUTCOME_UNKNOWN', retryable: true, outcomeKnown: false };
    throw new Unavailable('the response was lost', { ...facts, code: 'UNAVAILABLE' });
  };
  const spy = t.mock.method(node, 'call', lose, { times: 1 });
  const { id } = await hf.retryJobs('once');
  assert.equal(spy.mock.callCount(), 1);
  const tasks = (await all(hf.listTasks())).filter(({ queue }) => queue === 'once');
  assert.deepEqual(
    tasks.map((task) => task.id),
    [id],
  );
});

test('a wait rejects at its timeout, and when the task is cancelled', async () => {
  await hf.enqueueMany('slow', new Array(500).fill(0));
  const task = await hf.deleteMatchingJobs('slow', 'ready', { jobsPerSecond: 1 });
  assert.deepEqual([task.state, task.jobsPerSecond], ['running', 1]);
  await assert.rejects(hf.waitForTask(task, { timeout: 50 }), WaitTimeout);
  const waiting = hf.waitForTask(task).catch((error) => error);
  await hf.cancelTask(task);
  const error = await waiting;
  assert.ok(error instanceof TaskFailed);
  assert.deepEqual([error.reason, error.task.state], ['TASK_CANCELLED', 'cancelled']);
  await assert.rejects(hf.waitForTask('0123456789abcdef'), { reason: 'TASK_NOT_FOUND' });
});

test("a poll ends with the wait or the client's timeout, whichever is first", async (t) => {
  const client = new Client(cluster.endpoints, { timeout: '10m' });
  t.after(() => client.close());
  const spy = t.mock.method(client.service, 'call');
  for (const timeout of ['1m', '1h']) {
    const waiting = client.waitForTask('0123456789abcdef', { timeout });
    await assert.rejects(waiting, { reason: 'TASK_NOT_FOUND' });
  }
  const [first, second] = spy.mock.calls.map((call) => call.arguments[2].timeoutMs);
  assert.deepEqual([first <= 62_000, second], [true, 600_000]);
});

test('a wait rejects with the cause of a failed task', async () => {
  await bury('strict', ['a']);
  const spec = { action: 2, queue: 'strict', state: 4, toOrigin: true, strict: true };
  const { id } = await hf.call('startTask', { spec });
  await assert.rejects(hf.waitForTask(id), { reason: 'TASK_FAILED', message: /0 jobs: \w/ });
});

test('the fake has no tasks', () =>
  assert.rejects(new FakeHoldfast().retryJobs('mail'), /does not model/));
