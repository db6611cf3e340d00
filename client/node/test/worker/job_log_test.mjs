// job.log: where its lines go, and what a failure record keeps of them.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { after, before, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { buildSync } from 'esbuild';
import { Bury, Client, Worker } from '../../dist/index.mjs';
import { all, startCluster, until } from '../support/cluster.mjs';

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

const withStack = (stack) => Object.assign(new Error('failed'), { stack });
const stackOf = async (id) => (await hf.getJob(id)).failureRecords[0]?.stack;

/** Runs one job until it has failed, and returns the stack of that failure. */
async function failOnce(queue, handler, options = {}, data = {}) {
  await hf.updateQueue(queue, { retryPolicy: { maxAttempts: 1 } });
  const id = await hf.enqueue(queue, data);
  const worker = new Worker(hf, queue, handler, options);
  await until(async () => (await stackOf(id)) !== undefined).finally(() => worker.close());
  return stackOf(id);
}

test('a failure ends with the last progress and the log', async () => {
  const cases = [
    [[0.29, 'resizing'], 'Error: x', 'Error: x\n\nLast progress: 29% resizing\nLog:\none\n100%s'],
    [[0], 'Error: x', 'Error: x\n\nLast progress: 0%\nLog:\none\n100%s'],
    [[null, '€'.repeat(99)], 'x', `x\n\nLast progress: ${'€'.repeat(66)}\nLog:\none\n100%s`],
    [undefined, undefined, 'Log:\none\n100%s'],
  ];
  for (const [progress, stack, expected] of cases) {
    const handler = (job) => {
      job.log('one');
      if (progress) job.progress(...progress);
      job.log('100%s');
      throw stack ? withStack(stack) : 'only a text';
    };
    assert.equal(await failOnce('form', handler), expected);
  }
});

test('without a log, the stack has no progress', async () => {
  const handler = (job) => (job.progress(0.5), Promise.reject(withStack('Error: x')));
  assert.equal(await failOnce('silent', handler), 'Error: x');
});

test('the last 4 KiB are kept in whole characters, and the stack makes room', async () => {
  const stack = await failOnce('long', (job) => {
    for (let i = 0; i < 20; ++i) job.log('😀'.repeat(1_500));
    job.log('half \ud83d');
    throw withStack('s'.repeat(20_000));
  });
  const [trace, log] = stack.split('\n\nLog:\n');
  assert.equal(log, `...\n${'😀'.repeat(1_021)}\nhalf \ufffd`);
  assert.match(trace, /^s+$/);
  assert.equal(Buffer.byteLength(stack), 8_192);
});

test('lines go to onEvent, or else to standard output', async (t) => {
  const lines = [];
  const onEvent = ({ kind, message, job }) => kind === 'log' && lines.push([message, job.id]);
  const handler = (job) => (job.log('hello'), new Bury('no'));
  assert.match(await failOnce('lines', handler, { onEvent }), /^Bury: no[^]*\n\nLog:\nhello$/);
  assert.deepEqual(lines, [[`job ${lines[0][1]} of lines: hello`, lines[0][1]]]);

  const plain = new Client(cluster.endpoints);
  t.after(() => plain.close());
  const info = t.mock.method(console, 'info', () => {});
  const id = await plain.enqueue('reserved');
  const [job] = await plain.reserve('reserved');
  job.log('by hand');
  await plain.bury(job, { error: 'no' });
  assert.deepEqual(info.mock.calls[0].arguments, [`holdfast: job ${id} of reserved: by hand`]);
  assert.equal(await stackOf(id), 'Log:\nby hand');
});

test('a handler that hangs or blocks beyond its timeout leaves its log', async () => {
  const options = { timeout: 10, timeoutGrace: 10 };
  const hang = (job) => (job.log('waiting'), new Promise(() => {}));
  assert.match(await failOnce('hung', hang, options), /timed out[^]*\n\nLog:\nwaiting$/);
  const block = (job) => {
    job.log('computing');
    job.progress(0.5);
    // The renewal thread acts after a second of silence, and then the job counts as taken.
    const [held] = worker.loops[0].running.active;
    while (!held.wasTaken) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
  };
  const id = await hf.enqueue('blocked');
  const worker = new Worker(hf, 'blocked', block, options);
  await until(() => worker.status().counts.failed > 0).finally(() => worker.close());
  await until(async () => (await stackOf(id)) !== undefined);
  assert.equal(await stackOf(id), 'Last progress: 50%\nLog:\ncomputing');
});

test('a child process logs through its worker, even if it is killed', async () => {
  const module = new URL('../support/log_handler.mjs', import.meta.url);
  for (const data of ['throw', 'die']) {
    const lines = [];
    const onEvent = ({ kind, message }) => kind === 'log' && lines.push(message);
    const stack = await failOnce('child', module, { processes: true, onEvent }, data);
    assert.ok(stack.endsWith('\n\nLast progress: 40% resizing\nLog:\nopened { page: 1 }'), stack);
    assert.match(lines.join(), /^job \d+ of child: opened \{ page: 1 \}$/);
  }
});

test('jobs that fail together each keep their whole log', async () => {
  await hf.updateQueue('together', { retryPolicy: { backoffMin: '1h' } });
  await hf.enqueueMany('together', new Array(100).fill(0));
  const line = ({ id }) => String(id).padStart(4_096, '.');
  const worker = Worker.jobs(hf, 'together', (jobs) => {
    for (const job of jobs) job.log(line(job));
    throw withStack('Error: x');
  });
  await until(() => worker.status().counts.failed === 100).finally(() => worker.close());
  const jobs = await all(hf.listJobs('together', 'delayed'));
  assert.equal(jobs.length, 100);
  for (const job of jobs)
    assert.equal(job.failureRecords[0].stack, `Error: x\n\nLog:\n${line(job)}`);
});

const peek = (id) => hf.getJob(id, { withLog: true });

test('the log of a running job can be read, beside its progress and its longer lease', async () => {
  const id = await hf.enqueue('running', 0, { lease: '1h' });
  const seen = [];
  const worker = new Worker(hf, 'running', async (job) => {
    job.progress(0.4, 'resizing');
    await until(async () => (await peek(id)).progress);
    await hf.touch(job, '9h');
    for (const log of ['one', 'one\ntwo']) {
      job.log(log.slice(-3));
      await until(async () => (await peek(id)).log === log);
    }
    seen.push(await peek(id), await hf.getJob(id));
  });
  await until(() => seen.length > 0).finally(() => worker.close());
  const [{ progress, logReceivedAt, leaseExpiresAt, createdAt }, plain] = seen;
  assert.deepEqual([progress.fraction, progress.text], [0.4, 'resizing']);
  assert.ok(logReceivedAt - createdAt >= 2_000);
  assert.ok(leaseExpiresAt - createdAt > 8 * 3_600_000);
  assert.equal(plain.log, undefined);
});

test('the log arrives while its handler blocks the event loop', async () => {
  const id = await hf.enqueue('blocking');
  const reader = `
    import { Client } from '${new URL('../../dist/index.mjs', import.meta.url)}';
    const hf = new Client(${JSON.stringify(cluster.endpoints)});
    let log;
    while (!(log = (await hf.getJob(${id}, { withLog: true })).log))
      await new Promise((resolve) => setTimeout(resolve, 50));
    console.log(log);
    await hf.close();`;
  let read;
  const worker = new Worker(hf, 'blocking', (job) => {
    job.log('computing');
    read = spawnSync(process.execPath, ['--input-type=module', '-e', reader], { timeout: 60_000 });
  });
  await until(() => read, 120_000).finally(() => worker.close());
  assert.equal(String(read.stdout), 'computing\n');
});

test('logs wait two seconds, and a tick sends the five that have waited longest', async () => {
  // The package has this module only within the text of the renewal thread.
  const source = fileURLToPath(new URL('../../src/job/renewal/live_logs.ts', import.meta.url));
  const [{ text }] = buildSync({ entryPoints: [source], write: false }).outputFiles;
  const url = `data:text/javascript,${encodeURIComponent(text)}`;
  const { isLogDue, noteUnsentLog, sendLogs } = await import(url);
  const leases = [9, 8, 7, 6, 5, 4, 3].map((id) => ({ id }));
  for (const lease of leases) noteUnsentLog(lease, BigInt(lease.id));
  noteUnsentLog(leases.at(-1), 1_000_000n);
  const sent = [];
  const tick = async (time) => {
    const due = leases.filter((lease) => isLogDue(lease, time));
    sendLogs(
      due,
      () => time,
      async ({ id }) => (sent.push(id), id !== 4),
    );
    await Promise.resolve();
    return sent.splice(0);
  };
  assert.deepEqual(await tick(2_000_000n), []);
  assert.deepEqual(await tick(3_000_000n), [3, 4, 5, 6, 7]);
  assert.deepEqual(await tick(4_000_000n), [8, 9]);
  // Only the log whose call has failed is sent again.
  assert.deepEqual(await tick(9_000_000n), [4]);
});
