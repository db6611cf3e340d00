// Workflows as plain code, on a real node with a test clock.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import {
  Bury,
  Client,
  FakeHoldfast,
  TypedJson,
  Worker,
  startTemporaryNode,
} from '../../dist/index.mjs';
import { all, until } from '../support/cluster.mjs';
import handle, { HANDLERS } from '../support/durable_handler.mjs';

const MODULE = new URL('../support/durable_handler.mjs', import.meta.url);
const DAY_MS = 86_400_000;

/** `drain` runs all queues of HANDLERS, or those of `options.handlers`. */
async function start(t, { processes = false, ...clientOptions } = {}) {
  const node = await startTemporaryNode({ testClock: true });
  const events = [];
  const hf = new Client(node.endpoint, { onEvent: (one) => events.push(one), ...clientOptions });
  t.after(() => hf.close().then(node.stop));
  const add = (queue, data = 0, options = {}) =>
    hf.enqueue(queue, data, { keepFinished: '30d', ...options });
  function drain({ handlers, advance = true, ...options } = {}) {
    const handler = handlers ? (job) => handlers[job.queue](job) : processes ? MODULE : handle;
    const set = { concurrency: 1, maxAttempts: 1, processes: processes && !handlers, ...options };
    const worker = new Worker(hf, Object.keys(handlers ?? HANDLERS), handler, set);
    return node.drain(worker, { advance, timeout: '60s' });
  }
  async function run(queue, data, options) {
    const id = await add(queue, data, options);
    await drain();
    return hf.waitForJob(id, { timeout: '5s' });
  }
  const count = (kind) => events.filter((event) => event.kind === kind).length;
  const rows = async (id) => (await hf.listSteps(id)).map(({ kind, name }) => `${kind} ${name}`);
  return { node, hf, add, drain, run, count, rows };
}

for (const processes of [false, true]) {
  const where = processes ? 'in a child process' : 'in the worker';

  test(`a pipeline runs its step and its follow-up once, ${where}`, async (t) => {
    const { hf, run, count } = await start(t, { processes });
    assert.deepEqual(await run('video'), [2, 4, 6]);
    assert.deepEqual(['log', 'suspended', 'failed', 'lease_lost'].map(count), [1, 2, 0, 0]);
    assert.equal((await hf.getQueue('after')).counts.ready, 1);
  });

  test(`a diamond, nesting, and what children inherit, ${where}`, async (t) => {
    const inject = (attributes) => (attributes.trace = 't');
    const { hf, add, drain, run, count } = await start(t, { processes, inject, codec: TypedJson });
    assert.deepEqual(await run('diamond', 1), [2, 4]);
    // The first side wakes the job, unless both have ended by then.
    assert.ok([3, 4].includes(count('suspended')));
    assert.equal(await run('nested', 3), 3);
    const id = await add('family', 0, { group: 'g', priority: 7 });
    await drain();
    const kin = (...facts) => [id, ...facts, { trace: 't' }];
    const own = [kin('own[0]', null, 0), kin('own[1]', null, 2)];
    assert.deepEqual(await hf.waitForJob(id), [kin('kin', 'g', 7), own, []]);
  });

  test(`a caught failure is undone, and running steps are stored, ${where}`, async (t) => {
    const { run, count } = await start(t, { processes });
    const facts = [true, 'broken[0]', 'broken', 'failed', 'no stock', 2];
    assert.deepEqual(await run('undo'), [1, ...facts, 'undone']);
    assert.deepEqual(await run('overlap'), [new Date(0).toISOString(), 'string', 1]);
    assert.equal(count('log'), 1);
  });

  test(`a kick repeats only the uncaught failures, ${where}`, async (t) => {
    const { hf, add, drain, rows } = await start(t, { processes });
    const id = await add('uncaught');
    await drain();
    await drain({ handlers: { shaky: HANDLERS.broken } });
    await drain({ maxAttempts: 5 });
    const { state, failureRecords } = await hf.getJob(id);
    assert.deepEqual([state, ...failureRecords.map(({ type }) => type)], ['buried', 'ChildFailed']);
    assert.match(failureRecords[0].message, /'shaky' \(job \d+ of shaky\) failed: Bury: no stock/);
    const buried = await rows(id);
    assert.deepEqual(buried.slice(-2), ['reset shaky', 'reset shaky#2[0]']);
    await hf.kickJobs([id]);
    await drain();
    await drain({ handlers: { shaky: HANDLERS.double } });
    await drain();
    assert.deepEqual(await hf.waitForJob(id), [1, 4, [6]]);
    assert.equal((await rows(id)).length, buried.length + 4);
  });

  test(`misuse has clear errors, ${where}`, async (t) => {
    const { run } = await start(t, { processes });
    const messages = await run('misuse');
    const expected = [
      ...Array(6).fill(/inside a step/),
      /only one parent/,
      /Map/,
      /control/,
      /200 bytes/,
    ];
    expected.forEach((pattern, i) => assert.match(messages[i], pattern));
    await assert.rejects(run('random'), /'echo' was first called with other data.* distinct name/);
    await assert.rejects(run('huge'), /buried: Bury: the value of the step 'huge' .* 256 KiB/);
  });

  test(`a second use of a name fails even if it is caught, ${where}`, async (t) => {
    const { run } = await start(t, { processes });
    const pairs = ['step', 'call', 'map', 'sleep'].map((use) => [use, use]);
    for (const pair of [...pairs, ['unnamed', 'step'], ['item', 'map']]) {
      await assert.rejects(run('twice', pair), /the name 'x.*' is used twice.* loop's index/);
    }
    assert.deepEqual(await run('avoiding'), [1, 2, 3]);
  });

  test(`a map that cannot fit buries the job before any child is sent, ${where}`, async (t) => {
    const { hf, add, drain, run } = await start(t, { processes });
    for (const how of ['catches', 'returns']) {
      await assert.rejects(run('widest', how), /Bury: .* 20001 rows .* limit is 20000.* nest maps/);
    }
    const id = await add('widest', 'fits');
    await drain();
    assert.equal((await hf.getJob(id)).openChildren, 1_000);
  });
}

test('a running step is stored before its job fails', async (t) => {
  const { add, drain, rows, count } = await start(t);
  const id = await add('halfway');
  await drain();
  assert.deepEqual([count('buried'), await rows(id)], [1, ['value slow']]);
});

test('a parent can return the results of children that return nothing', async (t) => {
  const { run } = await start(t);
  assert.deepEqual(await run('nothings'), [null, [null]]);
});

test('a failure that nobody asked for buries the job, and another error resets nothing', async (t) => {
  const { hf, add, drain, rows } = await start(t);
  const ids = [await add('unasked'), await add('wrapped')];
  await drain({ maxAttempts: 2 });
  const records = await Promise.all(ids.map(async (id) => (await hf.getJob(id)).failureRecords));
  assert.deepEqual(
    records.map((list) => list.map(({ type }) => type)),
    [['ChildFailed'], ['Error', 'Error']],
  );
  assert.deepEqual(await rows(ids[0]), ['call broken', 'end broken', 'reset broken']);
  assert.deepEqual(await rows(ids[1]), ['call broken', 'end broken']);
});

test('one approval is answered after a kick of its parent, and one times out', async (t) => {
  const { node, hf, add, drain, rows } = await start(t);
  const [answered, late] = [await add('approval'), await add('approval')];
  assert.deepEqual(await drain(), { done: 0, failed: 0, buried: 0, left: 2 });
  await hf.kickJobs([answered]);
  await drain();
  assert.equal((await hf.getQueue('inbox')).counts.ready, 2);
  assert.equal((await hf.getQueue('approval')).counts.suspended, 2);
  await add('approval', 0, { delay: '20d' });
  const listed = await all(hf.listJobs('approval', 'delayed', { suspended: true }));
  const facts = listed.map((job) => [
    job.openChildren,
    job.stepCount,
    job.suspendedAt instanceof Date,
  ]);
  assert.deepEqual(facts, Array(2).fill([1, 1, true]));
  const key = { queue: 'inbox', parentId: answered, step: 'manager' };
  const child = await hf.getJob(key);
  assert.deepEqual([child.parentId, child.stepName], [answered, 'manager']);
  assert.equal(await hf.finishJob(key, { result: 'yes' }), child.id);
  await assert.rejects(hf.finishJob(child.id), { reason: 'JOB_NOT_FOUND' });
  await node.advance('4d');
  await drain({ advance: false });
  assert.deepEqual([await hf.waitForJob(answered), await hf.waitForJob(late)], ['yes', 'expired']);
  assert.deepEqual(await rows(answered), ['call manager', 'end manager']);
});

test('a sleep of days runs beside an open call', async (t) => {
  const { node, add, drain, rows } = await start(t);
  const [id, began] = [await add('sleeper'), await node.now()];
  await drain();
  assert.equal(Math.floor(((await node.now()) - began) / DAY_MS), 3);
  const first = ['timer sleep', 'call echo', 'end echo', 'fired sleep'];
  assert.deepEqual(await rows(id), [...first, 'timer sleep#2']);
});

test('with onFailure wait, the parent waits for a kick of its child', async (t) => {
  const { hf, add, drain } = await start(t);
  const id = await add('patient');
  const { buried, left } = await drain({ handlers: { ...HANDLERS, shaky: HANDLERS.broken } });
  assert.deepEqual([buried, left, await hf.kick('shaky', 1)], [1, 1, 1]);
  await drain({ handlers: { ...HANDLERS, shaky: HANDLERS.double } });
  assert.equal(await hf.waitForJob(id), 10);
});

test('a map of 1,100 takes two rounds', async (t) => {
  const { hf, add, drain, count } = await start(t);
  const id = await add('wide', 1_100);
  await drain({ concurrency: 200 });
  assert.deepEqual(
    await hf.waitForJob(id),
    Array.from({ length: 1_100 }, (_, i) => 2 * i),
  );
  assert.deepEqual([count('suspended'), (await hf.listSteps(id)).length], [2, 2_200]);
});

test('middleware ends normally, and the mark wins over its error and over a timeout', async (t) => {
  const { hf, add, drain, count } = await start(t);
  const seen = [];
  async function around(job, next) {
    seen.push(await next(), job.suspended, await next());
    throw new Bury('too late');
  }
  async function late(job) {
    seen.push('started');
    await once(job.signal, 'abort');
    await job.call('inbox').finally(() => seen.push('finally'));
  }
  const id = await add('late');
  await drain({ handlers: { late }, middleware: [around], timeout: '50ms' });
  assert.deepEqual(seen, ['started', undefined, true, undefined]);
  assert.deepEqual([(await hf.getJob(id)).openChildren, count('buried')], [1, 0]);
});

test('a job that the server buries is reported as buried', async (t) => {
  const { hf, add, drain, count } = await start(t);
  await hf.updateQueue('nested', { groupOrdered: true });
  await add('nested', 1, { group: 'g' });
  assert.deepEqual(await drain(), { done: 0, failed: 1, buried: 1, left: 0 });
  assert.deepEqual(['buried', 'suspended', 'lease_lost'].map(count), [1, 0, 0]);
});

test('a step whose lease is gone ends its handler', async (t) => {
  const { hf, add, drain, count } = await start(t);
  const seen = [];
  async function gone(job) {
    const error = await job.step('s', () => hf.delete(job)).catch((thrown) => thrown);
    seen.push(error.name, job.signal.aborted);
  }
  await add('gone');
  await drain({ handlers: { gone } });
  assert.deepEqual([...seen, count('lease_lost')], ['LeaseLost', true, 1]);
});

test('other modes and the fake reject workflows', async (t) => {
  const { hf, add } = await start(t);
  await add('plain');
  const [job] = await hf.reserve('plain');
  assert.throws(() => job.call('echo'), /only while a Worker's handler of one job runs/);
  await add('many');
  let error;
  Worker.jobs(hf, 'many', ([one]) => one.sleep(1), {
    maxWait: 0,
    onEvent: (event) => (error ??= event.error),
  });
  await until(() => error !== undefined);
  assert.match(error.message, /job.sleep .* Worker.jobs/);
  const fake = new FakeHoldfast();
  t.after(() => fake.close());
  await fake.enqueue('video', 0);
  await assert.rejects(fake.drain(new Worker(fake, 'video', handle)), /does not model workflows/);
  await assert.rejects(fake.listSteps(1), /does not model/);
  await assert.rejects(fake.finishJob(1), /does not model/);
});
