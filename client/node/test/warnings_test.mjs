// Warnings with a real node: those of the server, and those of a running worker.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, before, test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { Client, Item, Snooze, Worker } from '../dist/index.mjs';
import { all, startCluster, until } from './support/cluster.mjs';
import { collectWarnings, rejection } from './support/logged_warnings.mjs';
import { startProgram } from './support/program.mjs';

const DOOMED = { delay: '2h', ttl: '1h' };
const noop = () => {};
let cluster;

before(async () => (cluster = await startCluster()));
after(() => cluster.stop());

function connect(t, warnings = 'error', options = {}) {
  const hf = new Client(cluster.endpoints, { warnings, onEvent: noop, ...options });
  t.after(() => hf.close());
  return hf;
}

test('a warning is logged once for each queue, unless it is silenced', async (t) => {
  const [hf, logged] = [connect(t, 'warn'), collectWarnings(t)];
  for (const queue of 'abcd') await hf.updateQueue(queue, { groupOrdered: true });
  for (const queue of ['a', 'a', 'b']) await hf.enqueue(queue, 1);
  await hf.enqueue('c', 1, { group: 'anna' });
  await connect(t, 'error', { silenceWarnings: ['job_without_group'] }).enqueue('d', 1);
  assert.deepEqual(logged(), ['a job_without_group', 'b job_without_group']);
});

test('the enqueue stream accepts and rejects as a call does', async (t) => {
  const logged = collectWarnings(t);
  for (const accept of [['delay_beyond_ttl'], []]) {
    const hf = connect(t, 'warn', { followLeaders: false, accept });
    await until(async () => (await hf.enqueue('fast')) && hf.service.current.enqueues?.hasWindow);
    const { mock } = t.mock.method(hf.service.current.enqueues, 'send');
    const adding = hf.enqueue('fast', 1, DOOMED);
    await (accept.length > 0 ? adding : assert.rejects(adding, rejection('delay_beyond_ttl')));
    assert.equal(mock.callCount(), 1);
  }
  assert.deepEqual(logged(), []);
});

test('a rejection takes all jobs of its call, and none of other calls', async (t) => {
  const hf = connect(t);
  const [doomed, rejected] = [new Item(0, DOOMED), rejection('delay_beyond_ttl')];
  await Promise.all([
    hf.enqueue('merged', 1),
    assert.rejects(hf.enqueue('merged', 0, DOOMED), rejected),
    hf.enqueueMany('merged', [2, 3]),
    assert.rejects(hf.enqueueMany('merged', [...Array(999).fill(0), doomed]), rejected),
    assert.rejects(hf.enqueueMany('merged', [doomed, ...Array(1_100).fill(0)]), rejected),
    hf.enqueue('merged', 4),
  ]);
  const jobs = await hf.reserve('merged', { maxJobs: 10 });
  assert.deepEqual(
    jobs.map((job) => job.data),
    [1, 2, 3, 4],
  );
});

test('a longer ttl saves the waiting jobs, and a shorter one needs retroactiveTtl', async (t) => {
  const hf = connect(t);
  await hf.updateQueue('backlog', { ttl: '1h' });
  const jobId = BigInt(await hf.enqueue('backlog'));
  const life = async () => {
    const { job } = await hf.call('peek', { jobId });
    return job.expireTime.seconds - job.createTime.seconds;
  };
  await hf.updateQueue('backlog', { ttl: '1d' });
  await until(async () => (await life()) > 80_000n);
  await hf.updateQueue('backlog', { ttl: '2h', retroactiveTtl: true });
  await until(async () => (await life()) < 8_000n);
});

test('updateQueue keeps the backoff, unless the policy is empty or says 0', async (t) => {
  const hf = connect(t);
  const backoffOf = async (queue, retryPolicy) =>
    (await hf.updateQueue(queue, { retryPolicy })).retryPolicy.backoffMin;
  assert.equal(await backoffOf('kept', { maxAttempts: 3 }), 1_000);
  assert.equal(await backoffOf('kept', { backoffMin: 0 }), 0);
  assert.equal(await backoffOf('kept', { maxAttempts: 4 }), 0);
  assert.equal(await backoffOf('empty', {}), 0);
});

test('the cancel mode is auto by default', async (t) => {
  const hf = connect(t);
  assert.equal((await hf.updateQueue('modes', { maxJobs: 9 })).cancelMode, 'auto');
  for (const cancelMode of ['now', 'wait', 'auto']) {
    assert.equal((await hf.updateQueue('modes', { cancelMode })).cancelMode, cancelMode);
  }
});

test('a kick reports the doubles that it skips', async (t) => {
  const [hf, logged] = [connect(t, 'warn'), collectWarnings(t)];
  for (const dedupKey of ['taken', 'free']) {
    await hf.enqueue('doubles', dedupKey, { dedupKey, dedupWindow: '1ms' });
    await hf.bury((await hf.reserve('doubles'))[0]);
  }
  const addRival = () => hf.enqueueWithResult('doubles', 2, { dedupKey: 'taken' });
  await until(async () => !(await addRival()).duplicate);
  assert.equal(await hf.kick('doubles', 5), 1);
  assert.equal((await hf.getQueue('doubles')).counts.buried, 1);
  assert.ok(logged().includes('doubles kick_doubles_job'));
});

test("a group's limit of 0 is rejected, and 'unlimited' is not", async (t) => {
  const hf = connect(t, 'warn');
  await hf.updateGroup('tenants', 'anna', { maxReserved: 'unlimited', maxRate: 'unlimited' });
  for (const zero of [{ maxReserved: 0 }, { maxRate: { jobs: 0 } }]) {
    await assert.rejects(hf.updateGroup('tenants', 'ben', zero), rejection('zero_is_unlimited'));
  }
  assert.equal((await all(hf.listGroups('tenants'))).length, 1);
});

test('a snooze warns only after the timeout', async (t) => {
  const [hf, logged] = [connect(t), collectWarnings(t)];
  const handler = async ({ queue, signal }) => {
    if (queue === 'late') await once(signal, 'abort');
    throw new Snooze('1h');
  };
  const worker = new Worker(hf, ['early', 'late'], handler, { timeout: '10ms' });
  for (const queue of ['early', 'late']) await hf.enqueue(queue);
  await until(() => worker.status().counts.returned === 2);
  assert.deepEqual(logged(), ['late snooze_after_timeout']);
});

test("a handler's wait warns only if its job needs the same slots", async (t) => {
  const [hf, logged] = [connect(t), collectWarnings(t)];
  const handler = ({ data }) => data && hf.enqueueAndWait(data);
  new Worker(hf, ['outer', 'shared', 'own'], handler, { queueConcurrency: { own: 1 } });
  for (const inner of ['own', 'shared']) await hf.enqueueAndWait('outer', inner);
  assert.deepEqual(logged(), ['shared wait_for_own_worker']);
});

test('work that a handler of many jobs leaves warns, but progress is no such work', async (t) => {
  const [hf, logged] = [connect(t), collectWarnings(t)];
  Worker.jobs(hf, 'rows', (jobs) => [...jobs, 1].forEach(() => pause(1)), { maxJobs: 1 });
  new Worker(
    hf,
    'steps',
    (job) => Array.from({ length: 99 }, (_, i) => job.progress(i / 99)).length,
  );
  for (const queue of ['steps', 'rows']) await hf.enqueueAndWait(queue);
  assert.deepEqual(logged(), ['rows work_left_running']);
});

test('prefetched jobs warn only in a queue with a rate', async (t) => {
  const [hf, logged] = [connect(t), collectWarnings(t)];
  await hf.updateQueue('paced', { maxRate: { jobs: 100 } });
  const { mock } = t.mock.method(hf.service, 'call');
  for (const queue of ['free', 'paced']) {
    const question = () => mock.calls.find((call) => call.arguments[1].name === queue)?.result;
    await hf.enqueueMany(queue, [1, 2]);
    const worker = new Worker(hf, queue, () => until(question), { concurrency: 1, prefetch: 1 });
    await until(() => worker.status().counts.done === 2);
  }
  assert.deepEqual(logged(), ['paced prefetch_with_rate']);
});

test('a worker warns if nothing handles SIGTERM, but not in a test', async (t) => {
  const programs = [
    ['', 1],
    ['worker.run();', 1],
    ['worker.run({ handleSignals: true });', 0],
    ["setTimeout(() => process.once('SIGTERM', () => worker.close()), 0);", 0],
    ["process.env.NODE_ENV = 'test';", 0],
    ['worker.close();', 0],
  ];
  const run = async ([rest, count]) => {
    // Timers of the same length fire in order, so the program ends after the library's check.
    const source = `process.env.NODE_TEST_CONTEXT = process.env.NODE_ENV = '';
      const worker = new Worker(new Client(endpoints), 'idle', () => {});
      ${rest}
      setTimeout(() => process.exit(0), 2_000);`;
    const program = startProgram(t, source, cluster.endpoints);
    assert.equal(await program.ended, 0, program.output);
    assert.equal(program.output.split('[no_signal_handler]').length - 1, count, rest);
  };
  await Promise.all(programs.map(run));
});
