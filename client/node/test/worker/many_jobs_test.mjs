// Worker.jobs on a real node.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, before, test } from 'node:test';
import * as openTelemetry from '@opentelemetry/api';
import {
  InMemorySpanExporter,
  NodeTracerProvider,
  SimpleSpanProcessor,
} from '@opentelemetry/sdk-trace-node';
import {
  Bury,
  Client,
  FakeHoldfast,
  HoldfastError,
  Item,
  Retry,
  Snooze,
  Skip,
  Worker,
  startTemporaryNode,
} from '../../dist/index.mjs';
import { all, until } from '../support/cluster.mjs';
import { collectWarnings } from '../support/logged_warnings.mjs';
import { startProgram } from '../support/program.mjs';

let node;
let hf;

before(async () => {
  node = await startTemporaryNode({ testClock: true });
  hf = new Client(node.endpoint, { onEvent: () => {} });
});

after(async () => {
  await hf.close();
  await node.stop();
});

const range = (length) => Array.from({ length }, (_, i) => i);
const dataOf = (jobs) => jobs.map(({ data }) => data);
const countsOf = async (queue) => (await hf.getQueue(queue)).counts;
const failuresOf = async (queue, state) =>
  (await all(hf.listJobs(queue, state))).map(({ body, failures }) => `${body}:${failures}`).sort();
const RUNS = { groupRuns: true, groupFailure: 'wait' };

/** Starts a worker that `t` closes. `calls` gets the data of each call. Only full calls start. */
function start(t, queues, handler, options = {}) {
  const calls = [];
  const noting = (jobs, call) => (calls.push(dataOf(jobs)), handler(jobs, call));
  const worker = Worker.jobs(hf, queues, noting, { maxWait: '1h', ...options });
  t.after(() => worker.close());
  const reaches = (wanted) =>
    until(() => Object.entries(wanted).every(([name, n]) => worker.status().counts[name] === n));
  const settles = (count) =>
    until(() => Object.values(worker.status().counts).reduce((a, b) => a + b) >= count);
  return { worker, calls, reaches, settles };
}

/** A promise for handlers, with the method `open`. */
function gate(t) {
  let open;
  const promise = new Promise((resolve) => (open = resolve));
  t.after(() => open());
  return Object.assign(promise, { open });
}

test('a backlog gives full calls, as many at once as the concurrency', async (t) => {
  await hf.enqueueMany('backlog', range(1_500));
  const go = gate(t);
  const { worker, calls, reaches } = start(t, 'backlog', () => go);
  await until(() => worker.status().running === 10);
  assert.equal((await countsOf('backlog')).reserved, 1_000);
  go.open();
  await reaches({ done: 1_500 });
  assert.deepEqual([calls.length, calls.flat()], [15, range(1_500)]);
});

test('maxWait starts a call that is not full', async (t) => {
  for (const maxWait of [0, 50]) {
    await hf.enqueueMany(`few-${maxWait}`, range(3));
    const { calls, reaches } = start(t, `few-${maxWait}`, () => {}, { maxWait });
    await reaches({ done: 3 });
    assert.deepEqual(calls, [[0, 1, 2]]);
  }
});

test('queues that share one slot do not keep each other from filling up', async (t) => {
  await hf.enqueueMany('idle', range(3));
  for (const n of range(8))
    for (const queue of ['left', 'right']) await hf.enqueue(queue, queue + n);
  const options = { maxJobs: 4, concurrency: 1 };
  const { calls, reaches } = start(t, ['idle', 'left', 'right'], () => {}, options);
  await reaches({ done: 16 });
  const full = (queue, first) => range(4).map((n) => queue + (first + n));
  assert.deepEqual(calls.sort(), [
    full('left', 0),
    full('left', 4),
    full('right', 0),
    full('right', 4),
  ]);
});

test('each job has its own verdict, result and follow-ups', async (t) => {
  const ids = await hf.enqueueMany('own', range(6), { keepFinished: '1h' });
  const later = { delay: '1h' };
  const errors = [new Retry(later), new Snooze(later), new Bury('no'), Skip];
  const handler = (jobs) =>
    jobs.reverse().map(async (job) => {
      if (job.data < 4) job.fail(errors[job.data]);
      if (job.data !== 3) job.followUp('own.next', job.data);
      return job.data * 10;
    });
  await start(t, 'own', handler, { maxJobs: 6 }).reaches({
    done: 3,
    failed: 1,
    returned: 1,
    buried: 1,
  });
  assert.deepEqual(await failuresOf('own', 'delayed'), ['0:1', '1:0']);
  assert.deepEqual(await Promise.all(ids.slice(3).map((id) => hf.waitForJob(id))), [
    undefined,
    40,
    50,
  ]);
  await until(async () => (await all(hf.listQueues('own.next')))[0]?.counts.ready === 2);
  assert.deepEqual(await failuresOf('own.next', 'ready'), ['4:0', '5:0']);
});

// The jobs whose promises were rejected used to be deleted.
test('after allSettled, the rejected jobs fail', async (t) => {
  await hf.enqueueMany('settled', range(4));
  const send = async ({ data }) => data % 2 && Promise.reject(data === 1 ? new Error('no') : 'no');
  const handler = (jobs) => Promise.allSettled(jobs.reverse().map(send));
  await start(t, 'settled', handler, { maxJobs: 4 }).reaches({ done: 2, failed: 2 });
  assert.deepEqual(await failuresOf('settled', 'delayed'), ['1:1', '3:1']);
});

test('allSettled of only some jobs fails them all', async (t) => {
  await hf.enqueueMany('some', range(2));
  const handler = () => Promise.allSettled([Promise.reject(new Error('no'))]);
  await start(t, 'some', handler, { maxJobs: 2 }).reaches({ failed: 2 });
  assert.deepEqual(await failuresOf('some', 'delayed'), ['0:1', '1:1']);
});

test("a program's own status `rejected` is a result", async (t) => {
  const ids = await hf.enqueueMany('review', range(2), { keepFinished: '1h' });
  const results = ['spam', 'scam'].map((reason) => ({ status: 'rejected', reason }));
  start(t, 'review', () => results, { maxJobs: 2 });
  assert.deepEqual(await Promise.all(ids.map((id) => hf.waitForJob(id))), results);
});

test('results of the wrong length are lost, and the record says so', async (t) => {
  const [id] = await hf.enqueueMany('short', range(2), { keepFinished: '1h' });
  start(t, 'short', () => ['one'], { maxJobs: 2 });
  await assert.rejects(hf.waitForJob(id), /is done, but the handler returned 1 results for 2 jobs/);
});

test('no job gets the result of one that the handler has removed from its array', async (t) => {
  const ids = await hf.enqueueMany('shifted', range(3), { keepFinished: '1h' });
  start(t, 'shifted', (jobs) => dataOf([jobs.shift(), ...jobs]), { maxJobs: 3 });
  for (const id of ids) await assert.rejects(hf.waitForJob(id), { name: 'ResultLost' });
});

test('a throw fails all, and then each runs alone', async (t) => {
  await hf.updateQueue('poison', { retryPolicy: { maxAttempts: 2, backoffMin: 1 } });
  await hf.enqueueMany('poison', range(3));
  const handler = (jobs) => assert.ok(!dataOf(jobs).includes(1));
  const { calls, reaches } = start(t, 'poison', handler, { maxJobs: 3 });
  await reaches({ done: 2, failed: 4 });
  assert.deepEqual([calls[0], calls.slice(1).sort()], [range(3), [[0], [1], [2]]]);
  assert.deepEqual(await failuresOf('poison', 'buried'), ['1:2']);
});

const ONCE = { retryPolicy: { maxAttempts: 1 } };
const ENDLESS = { retryPolicy: { maxAttempts: Infinity, backoffMin: 1 } };
const HURRIED = { timeout: '1s', timeoutGrace: 10 };

for (const [queue, settings, options] of [
  ['once', ONCE, {}],
  ['once-by-worker', {}, { maxAttempts: 1 }],
]) {
  test(`a job with one attempt reaches the handler once: ${queue}`, async (t) => {
    const warnings = collectWarnings(t);
    await hf.updateQueue(queue, settings);
    await hf.enqueueMany(queue, range(3));
    const handler = (jobs) => assert.ok(!dataOf(jobs).includes(1));
    const { calls, settles } = start(t, queue, handler, { maxJobs: 3, ...options });
    await settles(3);
    assert.deepEqual([calls, await failuresOf(queue, 'buried')], [[[0], [1], [2]], ['1:1']]);
    assert.deepEqual(warnings(), [`${queue} bulk_runs_alone`]);
  });
}

for (const [Ending, buried] of [
  [Bury, ['1:1']],
  [Skip, []],
]) {
  test(`a shared ${Ending.name} takes an attempt, and each job is retried alone`, async (t) => {
    const queue = `counted-${Ending.name}`;
    await hf.updateQueue(queue, { retryPolicy: { maxAttempts: 5, backoffMin: '1h' } });
    await hf.enqueueMany(queue, range(6));
    const handler = (jobs) => dataOf(jobs).includes(1) && Ending;
    const { calls, reaches } = start(t, queue, handler, { maxJobs: 6, concurrency: 1 });
    await reaches({ failed: 6, done: 6 - buried.length, buried: buried.length });
    assert.deepEqual(
      calls.slice(1).sort(),
      range(6).map((n) => [n]),
    );
    assert.deepEqual(await failuresOf(queue, 'buried'), buried);
  });
}

/** Adds jobs that have failed once. */
async function addFailed(t, queue, count) {
  await hf.updateQueue(queue, { retryPolicy: { maxAttempts: 4, backoffMin: '1h' } });
  await hf.enqueueMany(queue, range(count));
  const { worker, reaches } = start(t, queue, () => assert.fail(), { maxJobs: count });
  await reaches({ failed: count });
  await worker.close();
  await hf.waitForTask(await hf.retryJobs(queue, { state: 'delayed' }));
}

test('calls of retried jobs double while they succeed, and shrink after a failure', async (t) => {
  await addFailed(t, 'outage', 26);
  const handler = () => assert.notEqual(calls.length, 5);
  const options = { maxJobs: 8, concurrency: 1, prefetch: 30 };
  const { calls, reaches } = start(t, 'outage', handler, options);
  await reaches({ done: 18, failed: 8 });
  assert.deepEqual(
    calls.map(({ length }) => length),
    [1, 2, 4, 8, 8, 1, 2],
  );
});

test('a job that always fails its call buries no other job', async (t) => {
  await addFailed(t, 'isolated', 30);
  const handler = (jobs) => dataOf(jobs).includes(20) && new Retry({ delay: 0 });
  const { calls, reaches } = start(t, 'isolated', handler, { concurrency: 1, maxWait: 0 });
  await reaches({ done: 29 });
  await until(async () => (await countsOf('isolated')).buried === 1);
  const own = calls.filter((call) => call.includes(20));
  assert.deepEqual([own.length, own.at(-1)], [3, [20]]);
});

test('jobs that were lost with their worker run alone', async (t) => {
  await hf.enqueueMany('lost', range(4));
  const source = `const crash = () => process.kill(process.pid, 'SIGKILL');
    Worker.jobs(new Client(endpoints), 'lost', crash, { maxJobs: 4, onDisconnect: 'release' });`;
  await startProgram(t, source, node.endpoint).ended;
  const { calls, reaches } = start(t, 'lost', () => {});
  await reaches({ done: 4 });
  assert.equal(calls.length, 4);
});

for (const [reason, shared, warned] of [
  ['NOT_PERMITTED', [range(2)], ['NOT_PERMITTED bulk_attempts_unknown']],
  ['OUTCOME_UNKNOWN', [], []],
]) {
  test(`a policy that cannot be read buries no other job: ${reason}`, async (t) => {
    const warnings = collectWarnings(t);
    await hf.updateQueue(reason, ONCE);
    await hf.enqueueMany(reason, range(2));
    t.mock.method(hf.service, 'call', () => Promise.reject(new HoldfastError('', { reason })));
    const handler = (jobs) => assert.ok(!dataOf(jobs).includes(1));
    const { calls, reaches } = start(t, reason, handler, { maxJobs: 2 });
    await reaches({ done: 1, failed: 1 });
    assert.deepEqual([calls, warnings()], [[...shared, [0], [1]], warned]);
  });
}

const hang = () => hf.updateQueue('hang', ONCE).then(() => new Promise(() => {}));
for (const [queue, settings, options, onBadJob, buried] of [
  ['stricter', {}, {}, () => hf.updateQueue('stricter', ONCE).then(() => assert.fail()), ['1:1']],
  ['bury', ENDLESS, {}, () => new Bury('no'), ['1:0']],
  ['skip', ENDLESS, {}, () => Promise.reject(new Skip()), []],
  ['hang', {}, HURRIED, (jobs) => (jobs.length > 1 ? hang() : Bury), ['1:0']],
]) {
  test(`a shared end costs the other jobs nothing: ${queue}`, async (t) => {
    await hf.updateQueue(queue, settings);
    await hf.enqueueMany(queue, range(3));
    const handler = (jobs) => {
      assert.ok(jobs.every(({ attempt, signal }) => attempt === 1 && !signal.aborted));
      for (const job of jobs) if (job.data !== 1) job.followUp(`${queue}.next`, job.data);
      return dataOf(jobs).includes(1) && onBadJob(jobs);
    };
    const { calls } = start(t, queue, handler, { maxJobs: 3, ...options });
    await until(async () => calls.length === 4 && (await countsOf(queue)).reserved === 0);
    assert.deepEqual(calls, [range(3), [0], [1], [2]]);
    assert.deepEqual(await failuresOf(queue, 'buried'), buried);
    await until(async () => (await all(hf.listQueues(`${queue}.next`)))[0]?.counts.ready >= 2);
    assert.deepEqual(await failuresOf(`${queue}.next`, 'ready'), ['0:0', '2:0']);
  });
}

const SLOW = { retryPolicy: { backoffMin: '1h' } };
for (const [queue, settings, options, error, again] of [
  ['ttl-policy', SLOW, {}, new Error('no'), [[0], [1], [2]]],
  ['ttl-backoff', {}, { backoff: '1h' }, new Error('no'), [[0], [1], [2]]],
  ['ttl-delay', {}, {}, new Retry({ delay: '1h' }), [[0], [1], [2]]],
  ['ttl-long-enough', SLOW, {}, new Retry({ delay: '1m' }), []],
]) {
  test(`jobs run again alone if their ttl ends before the retry: ${queue}`, async (t) => {
    await hf.updateQueue(queue, settings);
    await hf.enqueueMany(queue, range(3), { ttl: '10m' });
    const handler = (jobs) => dataOf(jobs).includes(1) && Promise.reject(error);
    const { calls, settles } = start(t, queue, handler, { maxJobs: 3, ...options });
    await settles(3);
    assert.deepEqual(calls, [range(3), ...again]);
  });
}

test('a job with a ttl does not wait for the retry of an earlier job of its run', async (t) => {
  await hf.updateQueue('ttl-run', { ...RUNS, ...SLOW });
  await hf.enqueueMany('ttl-run', [0, new Item(1, { ttl: '10m' }), 2], { group: 'g' });
  const handler = (jobs) => assert.ok(!dataOf(jobs).includes(2));
  const { calls, settles } = start(t, 'ttl-run', handler, { maxJobs: 3 });
  await settles(3);
  assert.deepEqual(calls, [range(3), [0], [1], [2]]);
});

test('the error of a call is reported, even if each job then succeeds alone', async (t) => {
  await hf.updateQueue('too-many', SLOW);
  await hf.enqueueMany('too-many', range(2), { ttl: '10m' });
  const warn = t.mock.method(console, 'warn', () => {});
  const logging = new Client(node.endpoint);
  t.after(() => logging.close());
  const handler = (jobs) => assert.ok(jobs.length === 1, 'too many rows');
  const worker = Worker.jobs(logging, 'too-many', handler, { maxJobs: 2, maxWait: '1h' });
  await until(() => worker.status().counts.done === 2);
  const lines = warn.mock.calls.map((call) => call.arguments[0]);
  assert.equal(lines.length, 1);
  assert.match(lines[0], /of too-many and 1 more failed; .* alone: .*too many rows/);
});

test('a job that cannot be decoded fails without a call, unless the worker is raw', async (t) => {
  await hf.updateQueue('broken', SLOW);
  const [, id] = await hf.enqueueMany('broken', [0, Buffer.from('{'), 2]);
  const { calls, reaches } = start(t, 'broken', () => {}, { maxJobs: 2 });
  await reaches({ done: 2, failed: 1 });
  assert.deepEqual(calls, [[0, 2]]);
  assert.equal((await hf.getJob(id)).failureRecords[0].type, 'SyntaxError');

  await hf.enqueue('raw', Buffer.from('{'));
  let body;
  const worker = Worker.jobs(hf, 'raw', ([job]) => ({ body } = job), { maxJobs: 1, raw: true });
  await until(() => body).finally(() => worker.close());
  assert.equal(String(body), '{');
});

test('collected jobs keep their leases, can be cancelled, and go back at a stop', async (t) => {
  const [first, second] = await hf.enqueueMany('collected', range(3), { lease: '2s' });
  const { worker, calls, reaches } = start(t, 'collected', () => {});
  await until(async () => (await countsOf('collected')).reserved === 3);
  const { leaseExpiresAt } = await hf.getJob(first);
  await until(async () => (await hf.getJob(first)).leaseExpiresAt - leaseExpiresAt > 100);
  await hf.cancelJob(second);
  await reaches({ lost: 1 });
  await worker.close();
  assert.deepEqual([calls, await failuresOf('collected', 'ready')], [[], ['0:0', '2:0']]);
});

for (const cancelMode of ['now', 'wait']) {
  test(`the others go on if a job is cancelled in a call: ${cancelMode}`, async (t) => {
    const queue = `cancel-${cancelMode}`;
    await hf.updateQueue(queue, { ...RUNS, cancelMode });
    const ids = await hf.enqueueMany(queue, range(3), { group: 'g' });
    const go = gate(t);
    let seen;
    const handler = (jobs, call) => ((seen = [...jobs, call]), go);
    const { worker, calls, reaches } = start(t, queue, handler, { maxJobs: 3, timeoutGrace: 0 });
    await until(() => seen);
    await hf.cancelJob(ids[1]);
    await until(() => seen[1].signal.aborted);
    worker.loops[0].tick();
    assert.deepEqual(
      seen.map(({ signal }) => signal.aborted),
      [false, true, false, false],
    );
    assert.equal((await countsOf(queue)).reserved, cancelMode === 'wait' ? 3 : 2);
    go.open();
    await reaches({ done: 2, lost: 1 });
    assert.deepEqual([calls.length, worker.status().abandoned], [1, 0]);
  });
}

test('a handler that stops for one cancelled job does not fail the others', async (t) => {
  const [id] = await hf.enqueueMany('aborted', range(3));
  const handler = async ([{ signal }]) => {
    await Promise.all([once(signal, 'abort'), hf.cancelJob(id)]);
    signal.throwIfAborted();
  };
  const { reaches } = start(t, 'aborted', handler, { maxJobs: 3 });
  await reaches({ lost: 1, returned: 2, failed: 0 });
});

test('a timeout gives the signal of the call, and fails its jobs', async (t) => {
  await hf.updateQueue('slow', { retryPolicy: { backoffMin: '1h' } });
  const [id] = await hf.enqueueMany('slow', range(2));
  const handler = (_jobs, { signal }) => once(signal, 'abort');
  await start(t, 'slow', handler, { maxJobs: 2, timeout: 10 }).reaches({ failed: 2 });
  assert.match((await hf.getJob(id)).failureRecords[0].message, /timed out after 10ms/);
});

test('a failed job returns the later jobs of its run, and no others', async (t) => {
  await hf.updateQueue('runs', { ...RUNS, retryPolicy: { backoffMin: '1h' } });
  const items = (group) => range(4).map((n) => new Item(group + n, { group }));
  await hf.enqueueMany('runs', [...items('a'), ...items('b')]);
  const handler = (jobs) => jobs.find(({ data }) => data === 'a1').fail(new Error('no'));
  const { calls, reaches } = start(t, 'runs', handler, { maxJobs: 8 });
  await reaches({ done: 5, failed: 1, returned: 2 });
  assert.deepEqual(calls, ['a0 a1 a2 a3 b0 b1 b2 b3'.split(' ')]);
  assert.deepEqual(await failuresOf('runs', 'ready'), ['"a2":0', '"a3":0']);
});

// The handler leaves out the jobs after a failed one. In the next tests, they were once completed.
for (const cancelMode of ['now', 'wait']) {
  test(`a failed job returns its run even if it is cancelled: ${cancelMode}`, async (t) => {
    const queue = `left-out-${cancelMode}`;
    await hf.updateQueue(queue, { ...RUNS, cancelMode });
    const [id] = await hf.enqueueMany(queue, range(3), { group: 'g' });
    const handler = async ([job]) => {
      await Promise.all([once(job.signal, 'abort'), hf.cancelJob(id)]);
      job.fail(new Error('no'));
    };
    const { worker, settles } = start(t, queue, handler, { maxJobs: 3 });
    await settles(3);
    assert.equal(worker.status().counts.returned, 2);
  });
}

test('a failed job returns a later run of its group, also past a dropped job', async (t) => {
  await hf.updateQueue('left-out', { ...RUNS, ...SLOW });
  const [, dropped] = await hf.enqueueMany('left-out', range(2), { group: 'g', priority: 5 });
  const handler = ([job]) => job.fail(new Error('no'));
  const { worker, calls, settles } = start(t, 'left-out', handler, { maxJobs: 3 });
  await until(async () => (await countsOf('left-out')).reserved === 2);
  await hf.cancelJob(dropped);
  await settles(1);
  // More urgent jobs arrive as a second run.
  await hf.enqueueMany('left-out', [2, 3], { group: 'g', priority: 1 });
  await settles(4);
  assert.deepEqual([calls, worker.status().counts.returned], [[[0, 2, 3]], 2]);
});

test('without runs, a failed job does not affect its group', async (t) => {
  await hf.enqueueMany('no-runs', range(3), { group: 'g' });
  const handler = ([job]) => job.fail(new Bury('no'));
  await start(t, 'no-runs', handler, { maxJobs: 3 }).reaches({ done: 2, buried: 1, returned: 0 });
});

test('a long run keeps its order across calls, and so do its follow-ups', async (t) => {
  await hf.updateQueue('long', RUNS);
  await hf.enqueueMany('long', range(20), { group: 'g' });
  const handler = (jobs) => jobs.forEach((job) => job.followUp('long.next', job.data));
  const { calls, reaches } = start(t, 'long', handler, { maxJobs: 5 });
  await reaches({ done: 20 });
  assert.deepEqual([calls.length, calls.flat()], [4, range(20)]);
  await until(async () => (await all(hf.listQueues('long.next')))[0]?.counts.ready === 20);
  assert.deepEqual(dataOf(await hf.reserve('long.next', { maxJobs: 20 })), range(20));
});

for (const [queue, settings, counts] of [
  ['again', ENDLESS, { failed: 0, returned: 1 }],
  ['again-counted', {}, { failed: 4 }],
]) {
  test(`jobs of a run that must run again alone do so in order: ${queue}`, async (t) => {
    await hf.updateQueue(queue, { groupRuns: true, groupFailure: 'stop', ...settings });
    await hf.enqueueMany(queue, range(4), { group: 'g' });
    const handler = (jobs) => dataOf(jobs).includes(2) && new Bury('no');
    const { calls, reaches } = start(t, queue, handler, { maxJobs: 4 });
    await reaches({ done: 2, buried: 1, ...counts });
    assert.deepEqual(calls, [range(4), [0], [1], [2]]);
  });
}

test('a failed call counts for each job of a run', async (t) => {
  await hf.updateQueue('run-fails', { ...RUNS, retryPolicy: { maxAttempts: 2, backoffMin: '1h' } });
  await hf.enqueueMany('run-fails', range(3), { group: 'g' });
  await start(t, 'run-fails', () => assert.fail('down'), { maxJobs: 3 }).settles(3);
  assert.deepEqual(await failuresOf('run-fails', 'delayed'), ['0:1', '1:1', '2:1']);
});

for (const [groupFailure, backoffMin] of Object.entries({ wait: '10ms', next: '1h' })) {
  test(`a run with a bad job keeps its order and its limit: ${groupFailure}`, async (t) => {
    const [queue, retryPolicy] = [`run-${groupFailure}`, { maxAttempts: 2, backoffMin }];
    await hf.updateQueue(queue, { groupRuns: true, groupFailure, retryPolicy });
    await hf.enqueueMany(queue, range(4), { group: 'g' });
    const handler = (jobs) => assert.ok(!dataOf(jobs).includes(2), 'bad');
    const { calls, reaches } = start(t, queue, handler, { maxJobs: 4 });
    await reaches({ done: 3 });
    assert.deepEqual(calls, [range(4), [0], [1], [2], [3]]);
    assert.deepEqual(await failuresOf(queue, 'buried'), ['2:2']);
  });
}

test('a stop waits for the running call, and settles its whole run', async (t) => {
  await hf.updateQueue('stop', RUNS);
  await hf.enqueueMany('stop', range(5), { group: 'g' });
  const go = gate(t);
  const handler = (jobs) => (jobs.forEach((job) => job.followUp('stop.next')), go);
  const { worker, calls } = start(t, 'stop', handler, { maxJobs: 3 });
  await until(() => calls.length === 1);
  const closed = worker.close();
  await until(async () => (await countsOf('stop')).reserved === 3);
  go.open();
  await closed;
  assert.deepEqual(await failuresOf('stop', 'ready'), ['3:0', '4:0']);
  assert.equal(worker.status().counts.done, 3);
});

test('a drain does not wait for maxWait', async (t) => {
  await hf.enqueueMany('drained', range(3));
  assert.equal((await node.drain(start(t, 'drained', () => {}).worker)).done, 3);
});

test('a call has one span, with links to its producers', async (t) => {
  const exporter = new InMemorySpanExporter();
  new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register();
  const traced = new Client(node.endpoint, { openTelemetry });
  t.after(() => traced.close());
  const traces = ['1', '2'].map((digit) => digit.repeat(32));
  for (const id of traces) {
    await hf.enqueue('traced', 0, { attributes: { traceparent: `00-${id}-${'a'.repeat(16)}-01` } });
  }
  let active;
  Worker.jobs(traced, 'traced', () => void (active = openTelemetry.trace.getActiveSpan()), {
    maxJobs: 2,
    maxWait: '1h',
  });
  await until(() => exporter.getFinishedSpans().length > 0);
  const [span] = exporter.getFinishedSpans();
  assert.equal(span, active);
  assert.deepEqual(
    span.links.map(({ context }) => context.traceId),
    traces,
  );
});

test('what cannot work is rejected at once', () => {
  for (const [options, message] of [
    [{ maxJobs: 0 }, /maxJobs: 0 is not a whole number from 1 to 1000/],
    [{ maxJobs: 1_001 }, /maxJobs: 1001/],
    [{ maxJobs: 1_000, concurrency: 101 }, /more than 100000 jobs/],
    [{ maxWait: 'soon' }, /maxWait: 'soon' is not a duration/],
    [{ batchSize: 5 }, /'maxJobs'/],
    [{ processes: true }, /cannot use child processes/],
    [{ middleware: [() => {}] }, /wrap the handler/],
  ]) {
    assert.throws(() => Worker.jobs(hf, 'q', () => {}, options), { name: 'TypeError', message });
  }
  assert.throws(() => new Worker(hf, 'q', () => {}, { maxJobs: 5 }), /call Worker.jobs/);
  const fake = new FakeHoldfast();
  assert.throws(() => Worker.jobs(fake, 'q', () => {}), /does not model Worker.jobs/);
  assert.throws(() => fake.makeJob(0).fail(new Error()), /only for handlers of Worker.jobs/);
});
