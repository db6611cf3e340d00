// Worker.run and the signals of the process, and the verdict Snooze.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { Client, Snooze, Worker } from '../../dist/index.mjs';
import { all, startCluster, until } from '../support/cluster.mjs';
import { startProgram } from '../support/program.mjs';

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

/** Starts a program whose handler runs until its input ends. It prints `closing` at a stop. */
async function startBusy(t, queue, options = '{ handleSignals: true }') {
  await hf.enqueue(queue);
  const source = `
    const worker = new Worker(new Client(endpoints), '${queue}', async () => {
      console.log('busy');
      setInterval(() => worker.status().state === 'closing' && console.log('closing'), 10).unref();
      await new Promise((resolve) => process.stdin.on('end', resolve).resume());
    });
    await worker.run(${options});
    console.log('stopped');`;
  const program = startProgram(t, source, cluster.endpoints);
  await until(() => program.output.includes('busy'));
  return program;
}

async function stop(program, signal) {
  program.child.kill(signal);
  await until(() => program.output.includes('closing'));
}

for (const signal of ['SIGTERM', 'SIGINT']) {
  test(`after ${signal}, the running job finishes and run resolves`, async (t) => {
    const program = await startBusy(t, signal);
    await stop(program, signal);
    program.child.stdin.end();
    assert.equal(await program.ended, 0);
    assert.match(program.output, /stopped/);
    assert.equal((await hf.getQueue(signal)).counts.totalDeleted, 1);
  });
}

test('a second signal ends the process', async (t) => {
  const program = await startBusy(t, 'twice');
  await stop(program, 'SIGTERM');
  program.child.kill('SIGINT');
  assert.equal(await program.ended, 'SIGINT');
});

test('by default, run leaves the signals alone', async (t) => {
  const program = await startBusy(t, 'alone', '');
  program.child.kill('SIGTERM');
  assert.equal(await program.ended, 'SIGTERM');
});

test('workers share the listeners, and the last one removes them, even if it fails', async () => {
  const listeners = () => process.listenerCount('SIGTERM') + process.listenerCount('SIGINT');
  const others = listeners();
  const workers = ['a', 'b'].map((queue) => new Worker(hf, queue, () => {}));
  const runs = workers.map((worker) => worker.run({ handleSignals: true }));
  for (const [i, worker] of workers.entries()) {
    assert.equal(listeners(), others + 2);
    await Promise.all([worker.close(), runs[i]]);
  }
  const failing = new Worker(hf, 'no name', () => {}).run({ handleSignals: true });
  await assert.rejects(failing, { reason: 'INVALID_FIELD' });
  assert.equal(listeners(), others);
});

test('Snooze gives the job back without a failure, with its delay and its hold', async () => {
  const verdicts = [
    new Snooze('1h'),
    new Snooze({ delay: '1h' }),
    new Snooze(3_600_000, { holdQueue: '1h' }),
  ];
  await hf.enqueueMany('snoozed', [0, 1, 2]);
  const handle = ({ data, attempt }) => (data === 0 && attempt === 1 ? Snooze : verdicts[data]);
  const worker = new Worker(hf, 'snoozed', handle, { concurrency: 1 });
  await until(() => worker.status().counts.returned === 4);
  await worker.close();
  const jobs = await all(hf.listJobs('snoozed', 'delayed'));
  assert.deepEqual(
    jobs.map(({ failures }) => failures),
    [0, 0, 0],
  );
  assert.ok(jobs.every(({ readyAt }) => readyAt - Date.now() > 3_000_000));
  assert.ok((await hf.getQueue('snoozed')).heldUntil);
  for (const delay of ['soon', -1, new Date()]) {
    assert.throws(() => new Snooze(delay), /^TypeError: delay/);
  }
});
