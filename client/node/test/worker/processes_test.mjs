// Handlers in child processes.

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { Client, FakeHoldfast, Item, TypedJson, Worker } from '../../dist/index.mjs';
import { startCluster, until } from '../support/cluster.mjs';
import { startProgram } from '../support/program.mjs';

const MODULE = new URL('../support/child_handler.mjs', import.meta.url);

let cluster;
let client;
let folder;

before(async () => {
  cluster = await startCluster();
  client = new Client(cluster.endpoints, { codec: TypedJson, onEvent: () => {} });
  folder = mkdtempSync(join(tmpdir(), 'holdfast-modules-'));
});

after(async () => {
  await client.close();
  await cluster.stop();
  rmSync(folder, { recursive: true });
});

/** Runs a job for each action. Returns their ids, and what the middleware got for each. */
async function work(queue, actions, options = {}, data = {}, jobOptions = {}) {
  const items = actions.map((does) => new Item(data, { attributes: { does } }));
  const ids = await client.enqueueMany(queue, items, jobOptions);
  const results = new Map();
  const watch = async (job, next) => {
    const outcome = next();
    results.set(job.id, await outcome.catch((error) => error));
    return outcome;
  };
  const defaults = { processes: true, concurrency: 1, backoff: '1h', middleware: [watch] };
  const worker = new Worker(client, queue, MODULE, { ...defaults, ...options });
  await until(() => results.size === ids.length);
  await worker.close();
  return { ids, results: ids.map((id) => results.get(id)) };
}

async function fates(ids) {
  const jobs = await Promise.all(ids.map((id) => client.getJob(id)));
  return jobs.map(({ state, failureRecords }) => [state, failureRecords[0]?.message]);
}

test('children are reused, at most `concurrency` of them, and end with the worker', async () => {
  const { results } = await work('reuse', new Array(20).fill('pid'), { concurrency: 2 });
  const pids = new Set(results);
  assert.ok(pids.size <= 2 && !pids.has(process.pid), [...pids].join());
  for (const pid of pids) assert.throws(() => process.kill(pid, 0), { code: 'ESRCH' });
});

test('a job arrives whole, and a child survives a SIGTERM that is meant for the worker', async () => {
  const data = { at: new Date(5), n: 2n ** 70n };
  const { ids, results } = await work('echo', ['echo', 'unclonable', 'terminate'], {}, data);
  const attributes = { does: 'echo' };
  assert.deepEqual(results[0], {
    id: ids[0],
    queue: 'echo',
    attempt: 1,
    token: 1n,
    attributes,
    data,
  });
  assert.equal((await client.getQueue('echo')).counts.totalDeleted, 3);
});

test('a child is replaced after a number of jobs, or above a size, and no job fails', async () => {
  for (const [queue, options, firstOfChild] of [
    ['by-jobs', { maxJobsPerChild: 2 }, [0, 0, 2, 2, 4]],
    ['by-size', { maxMemoryPerChild: 200 << 20 }, [0, 0, 0, 3, 3]],
  ]) {
    const { results: pids } = await work(queue, ['pid', 'pid', 'leak', 'pid', 'pid'], options);
    assert.deepEqual(
      pids.map((pid) => pids.indexOf(pid)),
      firstOfChild,
    );
    assert.equal((await client.getQueue(queue)).counts.totalDeleted, 5);
    for (const pid of pids) assert.throws(() => process.kill(pid, 0), { code: 'ESRCH' });
  }
});

test('limits for children need children, and a plausible size', () => {
  for (const [options, message] of [
    [{ maxJobsPerChild: 5 }, /maxJobsPerChild: only a worker with processes/],
    [{ maxMemoryPerChild: 2 ** 30 }, /maxMemoryPerChild: only a worker with processes/],
    [{ processes: true, maxJobsPerChild: 0 }, /maxJobsPerChild: 0/],
    [{ processes: true, maxMemoryPerChild: 500_000 }, /the unit is bytes/],
  ]) {
    assert.throws(() => new Worker(client, 'q', MODULE, options), { name: 'TypeError', message });
  }
});

// Such jobs were once deleted as done, or counted as failed.
for (const [does, outcome] of [
  ['terminate', 'returned'],
  ['exitAtSignal', 'returned'],
  ['program', 'returned'],
  ['blockingProgram', 'returned'],
  ['ignoreSignal', 'done'],
]) {
  test(`after a SIGTERM for all processes, the job is ${outcome}: ${does}`, async () => {
    await client.enqueue(does, 0, { attributes: { does } });
    const middleware = [(_job, next) => (void worker.close(), next())];
    const worker = new Worker(client, does, MODULE, {
      processes: true,
      middleware,
      concurrency: 1,
      stopTimeout: '5m',
    });
    await worker.run();
    const counts = Object.entries(worker.status().counts).filter(([, count]) => count > 0);
    assert.deepEqual(counts, [[outcome, 1]]);
  });
}

test('typed attributes reach a child', async () => {
  const typedAttributes = { icon: { type: 'Binary', value: new Uint8Array([0, 255]) } };
  const { results } = await work('typed', ['typed'], {}, {}, { typedAttributes });
  assert.deepEqual(results, ['Binary 00ff']);
});

test('a job of 1 MiB reaches a child and comes back', async () => {
  const bytes = new Uint8Array(3 << 18).subarray(100).fill(7);
  const { results } = await work('large', ['echo'], {}, bytes);
  assert.deepEqual(results[0].data, bytes);
});

test('errors and outcomes reach the middleware and the job', async () => {
  const { ids, results } = await work('outcomes', ['error', 'retry', 'return', 'bury']);
  assert.ok(results[0] instanceof RangeError && results[0].code === 7);
  assert.deepEqual(await fates(ids), [
    ['delayed', 'too far'],
    ['delayed', 'busy'],
    ['delayed', undefined],
    ['buried', 'hopeless'],
  ]);
  const [{ type, stack }] = (await client.getJob(ids[0])).failureRecords;
  assert.match(`${type} ${stack}`, /^RangeError [^]*child_handler[^]*Caused by: a reason/);
});

test('a job that ends its process fails alone', async () => {
  const { ids } = await work('crash', ['exit', 'kill', 'stray', 'pid']);
  const [exit, kill, stray] = await fates(ids.slice(0, 3));
  assert.deepEqual(exit, ['delayed', "the handler's process exited with code 3"]);
  assert.deepEqual(kill, ['delayed', "the handler's process was killed by SIGKILL"]);
  assert.match(stray[1], /exited with code 1: .*JSON/);
  assert.equal((await client.getQueue('crash')).counts.totalDeleted, 1);
});

test('the timeout gives the signal, and kills a child that does not stop', async () => {
  const { ids } = await work('slow', ['wait', 'block'], { timeout: '200ms' });
  const [waited, blocked] = await fates(ids);
  assert.match(waited[1], /timed out after 200ms/);
  assert.deepEqual(blocked, ['delayed', "timed out after 200ms; the handler's process was killed"]);
});

test('a child is killed when its lease is lost, and when the worker closes', async () => {
  const [first, second] = await client.enqueueMany('cut', [1, 2], {
    attributes: { does: 'block' },
  });
  const started = [];
  const middleware = [(job, next) => (started.push(job.id), next())];
  const options = { processes: true, concurrency: 1, stopTimeout: 0, middleware };
  const worker = new Worker(client, 'cut', MODULE, options);
  await until(() => started.includes(first));
  await client.deleteJobs([first], { cancelReserved: true });
  await until(() => started.includes(second));
  await worker.close();
  await until(async () => (await client.getJob(second)).state === 'ready');
  assert.equal((await client.getJob(second)).failures, 0);
});

test('a blocked child dies with its parent', async (t) => {
  await client.enqueue('orphan', {}, { attributes: { does: 'block' } });
  const source = `new Worker(new Client(endpoints), 'orphan', '${MODULE}', { processes: true });`;
  const program = startProgram(t, source, cluster.endpoints);
  await until(() => program.output.includes('blocking in'));
  program.child.kill('SIGKILL');
  // The child shares the program's standard output, which closes only when both are gone.
  let closed = false;
  void program.ended.then(() => (closed = true));
  await until(() => closed);
});

test('a module that does not load ends the worker before it takes a job', async () => {
  const id = await client.enqueue('broken');
  const modules = {
    'throws.mjs': ['throw new Error("no database")', /no database/],
    'recursive.mjs': [
      `import { FakeHoldfast, Worker } from '${new URL('../../dist/index.mjs', import.meta.url)}';
       new Worker(new FakeHoldfast(), 'q', import.meta.url, { processes: true });
       export default () => {};`,
      /cannot start a worker with child processes/,
    ],
    'empty.cjs': ['', /default export .* is not a function/],
  };
  for (const [name, [source, message]] of Object.entries(modules)) {
    writeFileSync(join(folder, name), source);
    const worker = new Worker(client, 'broken', join(folder, name), { processes: true });
    await assert.rejects(worker.run(), { reason: 'WORKER_NOT_STARTED', message });
  }
  assert.equal((await client.getJob(id)).attempts, 0);
  assert.throws(() => new Worker(client, 'q', 'missing.mjs', { processes: true }), /no file/);
  assert.throws(() => new Worker(client, 'q', () => {}, { processes: true }), /path or URL/);
  assert.throws(() => new Worker(client, 'q', MODULE), /set processes: true/);
});

test('a job does not pay for a module that fails to load later', async () => {
  const module = join(folder, 'changing.cjs');
  // The first job breaks the module, and ends the only child.
  const breaks = "require('fs').writeFileSync(__filename, 'throw new Error(`no database`)')";
  writeFileSync(module, `module.exports = () => { ${breaks}; process.exit(1); }`);
  const [, id] = await client.enqueueMany('reload', [1, 2]);
  const events = [];
  const onEvent = (event) => {
    if (event.job?.id === id) events.push(event);
    if (event.kind === 'no_child') writeFileSync(module, 'module.exports = () => {}');
  };
  const options = { processes: true, concurrency: 1, maxAttempts: 1, onEvent };
  const worker = new Worker(client, 'reload', module, options);
  await until(() => worker.status().counts.done + worker.status().counts.buried === 2);
  await worker.close();
  assert.deepEqual(
    events.map(({ kind }) => kind),
    ['no_child', 'returned', 'done'],
  );
  assert.match(events[0].message, /no database/);
});

test("CommonJS modules work, with the fake too, and a module's codec decodes in the child", async () => {
  const modules = {
    'plain.cjs': ['module.exports = (job) => job.data', { n: 1 }],
    'compiled.cjs': [
      'exports.default = (job) => job.data; exports.codec = { decode: (bytes) => bytes.length }',
      7,
    ],
  };
  for (const [name, [source, expected]] of Object.entries(modules)) {
    writeFileSync(join(folder, name), source);
    const fake = new FakeHoldfast();
    await fake.enqueue('q', { n: 1 });
    const middleware = [async (_job, next) => assert.deepEqual(await next(), expected)];
    const worker = new Worker(fake, 'q', join(folder, name), { processes: true, middleware });
    assert.equal(await fake.drain(worker), 1);
    await worker.close();
  }
});
