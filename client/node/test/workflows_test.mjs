// Follow-ups, batches and dead letters, on a real node and in the fake.

import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { after, before, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import {
  Client,
  FakeHoldfast,
  HoldfastError,
  Item,
  TypedJson,
  Unavailable,
  Worker,
} from '../dist/modules/index.js';
import { all, startCluster, until } from './support/cluster.mjs';
import handle, { ENDINGS } from './support/follow_up_handler.mjs';

const { sendComplete } = createRequire(import.meta.url)('../dist/modules/worker/completion.js');
const OPTIONS = { codec: TypedJson, inject: (to) => (to.trace = 't'), onEvent: () => {} };

let cluster;
let client;

before(async () => {
  cluster = await startCluster();
  client = new Client(cluster.endpoints, OPTIONS);
});

after(async () => {
  await client.close();
  await cluster.stop();
});

const range = (length) => Array.from({ length }, (_, i) => i);
const answer = (promise) => promise.catch((error) => error.reason ?? Promise.reject(error));
const dataOf = (job) => TypedJson.decode(job.body);
const timeless = (info) => info && { ...info, jobId: 0, createdAt: 0, leftAt: 0, endedAt: 0 };
const settled = (worker) => Object.values(worker.status().counts).reduce((a, b) => a + b);

async function jobsOf(hf, queue, states = ['ready', 'delayed', 'reserved', 'buried']) {
  const lists = await Promise.all(states.map((state) => answer(all(hf.listJobs(queue, state)))));
  return lists.filter((list) => list !== 'QUEUE_NOT_FOUND').flat();
}

async function awaitJobs(hf, queue, count) {
  await until(async () => (await jobsOf(hf, queue, ['ready'])).length >= count);
  return jobsOf(hf, queue, ['ready']);
}

/** Makes random calls. Each job has a priority of its own, so arrival times play no part. */
async function player(hf, seed) {
  let [dice, n] = [seed * 7919 + 1, 0];
  const roll = (sides) => (dice = (dice * 48271) % 0x7fffffff) % sides;
  const [queue, dead, held] = [`play-${seed}`, `play-${seed}.dead`, []];
  const own = () => ({ priority: ++n, group: `g${n}`, attributes: { n: `${n}` } });
  const jobs = async () => {
    const lists = [queue, dead].map((one) => jobsOf(hf, one, ['ready', 'reserved', 'buried']));
    return (await Promise.all(lists)).flat().sort((a, b) => a.priority - b.priority);
  };
  await hf.updateQueue(queue, { deadLetterQueue: dead, retryPolicy: { maxAttempts: 1 } });
  await hf.updateQueue(dead, { deadLetterQueue: queue, retryPolicy: { maxAttempts: 1 } });
  return {
    state: async () => [
      ...(await jobs()).map((job) => [
        [job.queue, job.state, job.priority, job.attributes, job.group, job.batch],
        [timeless(job.origin), timeless(job.endedBatch), job.failureRecords.length],
      ]),
      ...(await all(hf.listBatches(queue))).map(timeless),
    ],
    async step(number) {
      const [kind, name] = [roll(100), `b${number >> 3}`];
      if (kind < 25) {
        const ends = { onSuccess: { queue: dead, ...own() }, onEnd: { queue: dead, ...own() } };
        const batch = hf.batch(queue, name, ends);
        await batch.addMany(range(roll(3)).map(() => new Item(0, own())));
        return roll(10) < 7 && batch.close();
      }
      if (kind < 30) return (await hf.cancelBatch(queue, name)).cancelRequested;
      if (kind < 35) return hf.kick(queue, 100);
      const last = kind < 40 && (await jobs()).at(-1);
      if (last) return hf.deleteJobs([last.id], { cancelReserved: true });
      held.push(...(await hf.reserve(roll(3) ? queue : dead, { lease: '1h' })));
      const job = kind >= 50 && held.shift();
      if (!job) return undefined;
      const targets = range(roll(3)).map(() => (roll(2) ? queue : dead));
      const followUps = targets.map((to) => ({ queue: to, joinBatch: to === job.queue, ...own() }));
      const mode = ['fail', 'fail', 'bury'][roll(6)];
      return hf.complete(job, followUps, { mode, error: mode });
    },
  };
}

test('the fake and the node agree', async () => {
  for (const seed of range(Number(process.env.SEEDS ?? 3))) {
    const [fake, node] = [
      await player(new FakeHoldfast(OPTIONS), seed),
      await player(client, seed),
    ];
    for (const number of range(50)) {
      const place = `seed ${seed}, step ${number}`;
      assert.deepEqual(await answer(node.step(number)), await answer(fake.step(number)), place);
      const expected = await fake.state();
      await until(async () => isDeepStrictEqual(await node.state(), expected)).catch(async () =>
        assert.deepEqual([place, await node.state()], [place, expected]),
      );
    }
  }
});

for (const place of ['node', 'fake']) {
  const connect = () => (place === 'node' ? client : new FakeHoldfast(OPTIONS));

  test(`${place}: a batch with a failed add stays open`, async () => {
    const hf = connect();
    await hf.updateQueue('small', { maxJobs: 1 });
    for (const [name, items] of Object.entries({ refused: [1, 2], unencoded: [new Map()] })) {
      const batch = hf.batch('small', name);
      const adding = assert.rejects(batch.addMany(items));
      await assert.rejects(batch.close(), { reason: 'BATCH_INCOMPLETE' });
      await adding;
    }
    assert.equal((await hf.getBatch('small', 'refused')).state, 'open');
    await hf.batch('small', 'refused').close();
    await assert.rejects(hf.batch('small', 'refused').add(3), { reason: 'BATCH_CLOSED' });
  });

  test(`${place}: an empty addMany opens the batch`, async () => {
    const hf = connect();
    const batch = hf.batch('empty', 'b', { onEnd: { queue: 'empty.end' } });
    assert.deepEqual(await batch.addMany([]), []);
    assert.equal((await hf.getBatch('empty', 'b')).state, 'open');
    await batch.close();
    assert.equal((await awaitJobs(hf, 'empty.end', 1))[0].endedBatch.total, 0);
  });

  test(`${place}: close waits for the adds, and members add members`, async () => {
    const hf = connect();
    const batch = hf.batch('tree', { onSuccess: { queue: 'tree.end', data: 1n } });
    await Promise.all([batch.add(2), batch.addMany([0, 0]), batch.close()]);
    const worker = new Worker(hf, 'tree', (job) => {
      const joinBatch = job.batch === batch.name;
      if (job.data > 0) range(2).forEach(() => job.followUp('tree', job.data - 1, { joinBatch }));
    });
    await hf.drain?.(worker);
    const [end] = await awaitJobs(hf, 'tree.end', 1);
    await worker.close();
    assert.deepEqual([dataOf(end), end.endedBatch.total, end.endedBatch.done], [1n, 9, 9]);
    assert.deepEqual(await all(hf.listBatches('tree', { onlyRunning: true })), []);
  });

  test(`${place}: a full target gets its jobs later and in order`, async () => {
    const hf = connect();
    await hf.updateQueue('narrow', { maxJobs: 1 });
    await hf.enqueue('wide');
    const [job] = await hf.reserve('wide');
    for (const n of range(3)) job.followUp('narrow', n);
    await hf.delete(job);
    assert.equal((await awaitJobs(hf, 'narrow', 1)).length, 1);
    await hf.updateQueue('narrow', { maxJobs: 0 });
    assert.deepEqual((await awaitJobs(hf, 'narrow', 3)).map(dataOf), [0, 1, 2]);
  });

  test(`${place}: an expired job becomes a dead letter`, async () => {
    const hf = connect();
    await hf.updateQueue('brief', { deadLetterQueue: 'brief.dead' });
    const id = await hf.batch('brief', 'b').add(1, { ttl: 1 });
    hf.advance?.('1s');
    const [{ origin }] = await awaitJobs(hf, 'brief.dead', 1);
    assert.deepEqual([origin.jobId, origin.reason], [id, 'expired']);
    assert.equal((await hf.getBatch('brief', 'b')).failed, 1);
  });

  test(`${place}: wrong batches and follow-ups are refused`, async () => {
    const hf = connect();
    const open = (name, options) => hf.batch('wrong', name, options).close();
    const complete = (...rest) => hf.complete({ id: 1, token: 1n }, ...rest);
    for (const [field, call] of [
      ...['', 'a\n', 'é'.repeat(101)].map((name) => ['batch.name', () => open(name)]),
      ['batch.keep', () => open('b', { keep: '31d' })],
      ['batch.on_end.queue', () => open('b', { onEnd: { queue: 'a b' } })],
      ['batch.on_end.join_batch', () => open('b', { onEnd: { queue: 'q', joinBatch: true } })],
      ['follow_ups[0].job.lease', () => complete([{ queue: 'q', lease: '31d' }])],
      ['failure', () => complete([], { mode: 'delete', error: 'x' })],
      ['delay', () => complete([], { mode: 'bury', delay: 1 })],
      ['queue.dead_letter_queue', () => hf.updateQueue('wrong', { deadLetterQueue: 'wrong' })],
    ]) {
      await assert.rejects(call, { field });
    }
  });
}

test('only a handler that succeeds adds its follow-ups', async () => {
  const again = (job, next) => next().catch((e) => (e.message === 'repeated' ? next() : e));
  const forgive = async (job, next) => {
    const result = await next();
    if (result instanceof Error && result.message !== 'forgiven') throw result;
  };
  for (const queue of ['fake', 'inline', 'processes']) {
    const hf = queue === 'fake' ? new FakeHoldfast(OPTIONS) : client;
    const ids = await hf.enqueueMany(queue, ENDINGS);
    const processes = queue === 'processes';
    const handler = processes ? new URL('support/follow_up_handler.mjs', import.meta.url) : handle;
    const options = { processes, concurrency: 1, backoff: '1h', middleware: [forgive, again] };
    const worker = new Worker(hf, queue, handler, options);
    if (queue === 'fake') await hf.drain(worker, { retry: true });
    else await until(() => settled(worker) === ENDINGS.length);
    await worker.close();
    const added = await awaitJobs(hf, `${queue}.next`, 3);
    const expected = ['done', 'repeated', 'skip'].map((ending) => [ending, new Date(0), 't']);
    assert.deepEqual(added.map((job) => [...dataOf(job), job.attributes.trace]).sort(), expected);
    const left = (await jobsOf(hf, queue)).map(dataOf).sort();
    assert.deepEqual(left, ['bury', 'error', 'refused', 'retry', 'return']);
    const [{ type, message }] = (await hf.getJob(ids[ENDINGS.indexOf('refused')])).failureRecords;
    assert.match(message, /refused the job's follow-ups.*follow_ups\[0\].job.body/);
    assert.equal(type, 'TooLarge');
  }
});

test('middleware that fails loses the follow-ups of its run', async () => {
  const hf = new FakeHoldfast(OPTIONS);
  let runs = 0;
  const again = (job, next) => (job.followUp('next', 'outer'), next().catch(next));
  const commit = (job, next) => next().then(() => assert.ok(runs++ > 0));
  const handler = (job) => job.followUp('next', 'inner');
  await hf.enqueue('q');
  await hf.drain(new Worker(hf, 'q', handler, { middleware: [again, commit] }));
  assert.deepEqual((await jobsOf(hf, 'next')).map(dataOf), ['outer', 'inner']);
});

test('a failure leaves out the noted follow-ups', async () => {
  const hf = new FakeHoldfast(OPTIONS);
  for (const ending of [{ error: 'why' }, { mode: 'bury' }, {}]) {
    await hf.enqueue('q');
    const [job] = await hf.reserve('q');
    job.followUp('next', 'noted');
    await hf.complete(job, [{ queue: 'next', data: 'given' }], ending);
  }
  assert.deepEqual((await jobsOf(hf, 'next')).map(dataOf), ['given', 'given', 'noted', 'given']);
});

test('the data of a follow-up never loses its class in a child process', async (t) => {
  const own = { encode: (value) => TypedJson.encode(value), decode: TypedJson.decode };
  const handler = new URL('support/instance_handler.mjs', import.meta.url);
  for (const [queue, codec] of Object.entries({ TypedJson, typed: new TypedJson(), own })) {
    const hf = new Client(cluster.endpoints, { ...OPTIONS, codec });
    t.after(() => hf.close());
    const [id] = await hf.enqueueMany(queue, ['instance', 'plain']);
    const worker = new Worker(hf, queue, handler, {
      processes: true,
      concurrency: 1,
      backoff: '1h',
    });
    await until(() => settled(worker) === 2);
    await worker.close();
    const expected = [...(codec === own ? [] : [{ sums: ['5 EUR'] }]), { sums: [new Date(0)] }];
    const added = await awaitJobs(hf, `${queue}.next`, expected.length);
    assert.deepEqual(added.map(dataOf), expected);
    if (codec !== own) continue;
    const [{ message }] = (await hf.getJob(id)).failureRecords;
    assert.match(message, /an instance of Money would lose its class/);
  }
});

test('a worker that closes gives back a job that a quota holds up', async (t) => {
  const node = client.service.current;
  const call = node.call.bind(node);
  const limit = { reason: 'IDENTITY_LIMIT', code: 'RESOURCE_EXHAUSTED' };
  let refusals = 0;
  t.mock.method(node, 'call', async (method, ...rest) => {
    if (method !== 'complete') return call(method, ...rest);
    refusals += 1;
    throw new HoldfastError('', { ...limit, retryable: true, outcomeKnown: true });
  });
  const id = await client.enqueue('quota');
  const worker = new Worker(client, 'quota', (job) => job.followUp('quota'), { stopTimeout: 0 });
  await until(() => refusals >= 2);
  await worker.close();
  assert.deepEqual([worker.status().counts.returned, (await client.getJob(id)).failures], [1, 0]);
});

test('followUp refuses what Complete would refuse', async () => {
  const hf = new FakeHoldfast();
  const [many, large, member] = [hf.makeJob(0), hf.makeJob(0), hf.makeJob(0, { batch: 'b' })];
  range(10_000).forEach(() => many.followUp('q'));
  assert.throws(() => many.followUp('q'), /at most 10000/);
  large.followUp('q', Buffer.alloc(20 << 20));
  assert.throws(() => large.followUp('q'), /15 MiB/);
  assert.throws(() => member.followUp('q', 0, { joinBatch: true }), /the batch is in fake/);
  assert.throws(() => member.followUp('q', 0, { dely: 1 }), /did you mean 'delay'/);
  assert.throws(() => member.followUp('q', 'welcome', { to: 'anna' }), /a job has no name/);
  let ended;
  await hf.enqueue('q');
  await hf.drain(new Worker(hf, 'q', (job) => (ended = job)));
  assert.throws(() => ended.followUp('q'), /too late/);
});

test('a run stops at refused follow-ups', async () => {
  await client.updateQueue('run', { groupRuns: true, groupFailure: 'wait' });
  await client.enqueueMany('run', ['ok', 'ok', 'large', 'late'], { group: 'g' });
  const ran = [];
  const handler = (job) => {
    ran.push(job.data);
    job.followUp('run.next', Buffer.alloc(job.data === 'large' ? 2 << 20 : 0));
  };
  const worker = new Worker(client, 'run', handler, { backoff: '1h' });
  await until(() => settled(worker) === 4);
  await worker.close();
  assert.deepEqual(ran, ['ok', 'ok', 'large']);
  assert.deepEqual(worker.status().counts, {
    done: 2,
    failed: 1,
    returned: 1,
    buried: 0,
    lost: 0,
    suspended: 0,
  });
});

test('a repeat keeps its request id', async () => {
  const ids = [];
  const errors = [
    new Unavailable('', { reason: 'OUTCOME_UNKNOWN', retryable: true, outcomeKnown: false }),
    new HoldfastError('', { reason: 'NOT_PERMITTED', code: 'PERMISSION_DENIED' }),
  ];
  const call = (_, __, { requestId }) => ids.push(requestId) && Promise.reject(errors.shift());
  const job = new FakeHoldfast().makeJob(0);
  const { kind, error } = await sendComplete({ call }, job, { kind: 'done' }, 'w', () => true);
  assert.deepEqual([kind, error.reason, ids], ['fail', 'NOT_PERMITTED', [ids[0], ids[0]]]);
});

test('a full outbox makes the worker wait', async (t) => {
  await client.updateQueue('blocked', { maxJobs: 1 });
  await client.enqueue('blocked');
  await client.enqueueMany('filler', range(300));
  const fill = (job) => client.complete(job, Array(100).fill({ queue: 'blocked' }));
  const fillers = await client.reserve('filler', { maxJobs: 300 });
  const answers = await Promise.all(fillers.map((job) => answer(fill(job))));
  assert.ok(answers.includes('OUTBOX_FULL'));
  const { mock } = t.mock.method(client.service, 'call');
  const tries = () => mock.calls.filter((call) => call.arguments[0] === 'complete').length;
  // The same queue, because each shard has its own outbox.
  await client.purgeQueue('filler');
  const id = await client.enqueue('filler');
  const start = (options) => new Worker(client, 'filler', (j) => j.followUp('blocked'), options);

  const first = start({ stopTimeout: 0 });
  await until(() => tries() > 0);
  await first.close();
  assert.deepEqual([first.status().counts.returned, (await client.getJob(id)).failures], [1, 0]);

  const [second, before] = [start(), tries()];
  await until(() => tries() >= before + 2);
  await client.updateQueue('blocked', { maxJobs: 0 });
  await until(() => settled(second) === 1);
  await second.close();
  assert.equal(second.status().counts.done, 1);
});
