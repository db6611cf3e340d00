// How calls travel: enqueues on a stream, and crowds of waits.

import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { after, before, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Client, HoldfastError, TooLarge } from '../../dist/modules/index.js';
import { startCluster, until } from '../support/cluster.mjs';
import { startProgram } from '../support/program.mjs';

const { EnqueueStream } = createRequire(import.meta.url)(
  '../../dist/modules/transport/enqueue_stream.js',
);
const LIMIT = { timeout: 120_000 };

let cluster;

before(async () => (cluster = await startCluster()));
after(() => cluster.stop());

function connect(t, onEvent = () => {}) {
  const hf = new Client(cluster.endpoints, { onEvent, timeout: '60s' });
  t.after(() => hf.close());
  return hf;
}

/** Repeats `check` until its one enqueue has travelled on a stream. Returns how often it ran. */
async function onStream(t, hf, check, afterSend = () => {}) {
  const { send } = EnqueueStream.prototype;
  let [runs, checking, streamed] = [0, false, false];
  const spy = t.mock.method(EnqueueStream.prototype, 'send', function (...parts) {
    const cancel = send.apply(this, parts);
    if (checking) afterSend(this);
    streamed = checking;
    return cancel;
  });
  await until(async () => {
    checking = false;
    await hf.enqueue('other');
    checking = true;
    await check(runs++);
    return streamed;
  });
  spy.mock.restore();
  return runs;
}

test('call reaches the fields that have no option', LIMIT, async (t) => {
  const hf = connect(t);
  const queue = 'general';
  const request = { queue, jobs: [{ envelope: { traceHeader: 'Root=1' } }], mustExist: true };
  await onStream(t, hf, () =>
    assert.rejects(hf.call('enqueue', request), { reason: 'QUEUE_NOT_FOUND' }),
  );
  await assert.rejects(hf.call('enqueue', { queue, must_exist: true }), /no field must_exist/);
  await assert.rejects(hf.call('work', {}), /no unary call/);

  const expectedRevision = BigInt((await hf.updateQueue(queue, {})).revision);
  const stale = { ...request, expectedRevision: expectedRevision + 1n };
  await onStream(t, hf, () =>
    assert.rejects(hf.call('enqueue', stale), { reason: 'QUEUE_CHANGED' }),
  );
  for (let i = 0; i < 2; ++i) await hf.call('enqueue', { ...request, requestId: 'chosen' });
  assert.equal((await hf.getQueue(queue)).counts.ready, 1);

  const reserve = { queues: [queue], lease: { nanos: 1e6 }, noteStart: true, expectedRevision };
  const [job] = (await hf.call('reserve', reserve)).jobs;
  const { lease } = job;
  assert.equal(job.envelope.traceHeader, 'Root=1');
  assert.ok(job.firstStartTime.seconds > 0n);
  await until(async () => (await hf.getQueue(queue)).counts.reserved === 0);
  for (const allowLate of [false, true]) {
    const { results } = await hf.call('touch', { leases: [lease], allowLate });
    assert.equal(results[0].error === undefined, allowLate);
  }
  await hf.call('delete', { leases: [lease] });
  assert.equal((await hf.getQueue(queue)).counts.totalDeleted, 1);

  // A series needs its own lifetime, and cannot travel on a stream.
  const series = { ...request, requestId: 'series', requestIdLifetime: { seconds: 600n } };
  await onStream(t, hf, () => hf.enqueue('other'));
  for (const requestSequence of [1n, 2n, 2n])
    await hf.call('enqueue', { ...series, requestSequence });
  assert.equal((await hf.getQueue(queue)).counts.ready, 2);
});

test('an enqueue on a stream has the results and errors of a call', LIMIT, async (t) => {
  const hf = connect(t);
  await hf.updateQueue('full', { maxJobs: 1 });
  const id = await hf.enqueue('full', 0, { dedupKey: 'k' });
  await onStream(t, hf, async () => {
    const result = await hf.enqueueWithResult('full', 1, { dedupKey: 'k' });
    assert.deepEqual(result, { id, duplicate: true });
  });
  await onStream(t, hf, () => assert.rejects(hf.enqueue('full'), { name: 'QueueFull' }));
  const invalid = { reason: 'INVALID_FIELD', field: 'queue', outcomeKnown: true };
  await onStream(t, hf, () => assert.rejects(hf.enqueue('a b'), invalid));
});

test('a job is added once if its stream breaks before the answer', LIMIT, async (t) => {
  const hf = connect(t);
  const loseAnswer = (stream) => (stream.message = () => stream.rpc.cancel());
  const runs = await onStream(t, hf, (n) => hf.enqueue('once', n), loseAnswer);
  assert.equal((await hf.getQueue('once')).counts.totalEnqueued, runs);
});

const silence = (stream) => (stream.message = () => {});

// The client once waited for up to 10 s, and then blamed the node.
test('a silent stream gives way to a call, and the job is added once', LIMIT, async (t) => {
  const events = [];
  const hf = connect(t, (event) => events.push(event));
  const runs = await onStream(t, hf, (n) => hf.enqueue('silent', n), silence);
  assert.equal((await hf.getQueue('silent')).counts.totalEnqueued, runs);
  assert.deepEqual(events, []);
});

test('after a silent stream, a rejected call leaves the outcome unknown', LIMIT, async (t) => {
  const hf = connect(t);
  const node = hf.service.current;
  await onStream(t, hf, () => hf.enqueue('other'));
  t.mock.method(node.hints, 'isDue', () => false);
  t.mock.method(node.enqueues, 'takes', () => true);
  const send = t.mock.method(node.enqueues, 'send', (request, caller, onSilence) => {
    process.nextTick(onSilence);
    return () => {};
  });
  const enqueue = (timeoutMs) => node.call('enqueue', { queue: 'a b', jobs: [{}] }, timeoutMs);
  await assert.rejects(enqueue(60_000), { outcomeKnown: false, message: /silent, and then/ });
  // With so little time, a silent stream would leave none for the call.
  await assert.rejects(enqueue(500));
  assert.equal(send.mock.callCount(), 1);

  const unanswered = enqueue(60_000);
  node.close();
  await assert.rejects(unanswered, { outcomeKnown: false, message: /it was silent$/ });
  assert.equal(node.channel, undefined);
});

test('the error of an enqueue that times out says if the job may be added', LIMIT, async (t) => {
  const hf = new Client(cluster.endpoints, { onEvent: () => {}, timeout: '20ms' });
  t.after(() => hf.close());
  const { mock } = t.mock.method(hf.service.current, 'call');
  const doubt = /; the job may still be added$/;
  for (const outcomeKnown of [true, false]) {
    const facts = { reason: 'NODE_UNAVAILABLE', retryable: true, outcomeKnown };
    mock.mockImplementation(() => Promise.reject(new HoldfastError('', facts)));
    const error = await hf.call('enqueue', { queue: 'q', jobs: [{}] }).catch((error) => error);
    assert.deepEqual(
      [error.outcomeKnown, doubt.test(error.message)],
      [outcomeKnown, !outcomeKnown],
    );
  }
  mock.mockImplementation(() => new Promise(() => {}));
  await assert.rejects(hf.enqueue('q'), { outcomeKnown: false, message: doubt });
});

// The last error of a call once denied that an earlier attempt may have been executed.
test('a closed client or a refused token does not deny an earlier attempt', LIMIT, async (t) => {
  const lost = { reason: 'OUTCOME_UNKNOWN', retryable: true, outcomeKnown: false };
  const refused = { reason: 'NODE_UNAVAILABLE', retryable: true, outcomeKnown: true };
  for (const first of [lost, refused]) {
    for (const reason of ['CLIENT_CLOSED', 'NOT_AUTHENTICATED', 'NOT_PERMITTED', 'INVALID_FIELD']) {
      const hf = connect(t);
      const errors = [first, { reason }];
      t.mock.method(hf.service.current, 'call', async () => {
        if (reason === 'CLIENT_CLOSED') await hf.close();
        throw new HoldfastError('', errors.shift());
      });
      const outcomeKnown = first === refused || reason === 'INVALID_FIELD';
      await assert.rejects(hf.updateQueue('q', { maxJobs: 1 }), { reason, outcomeKnown });
    }
  }
});

// The jobs that shared the message were once sent again with a new request id.
test('jobs are not sent again if a retry of their message is rejected', LIMIT, async (t) => {
  const lost = { reason: 'OUTCOME_UNKNOWN', retryable: true, outcomeKnown: false };
  for (const rejection of [
    new HoldfastError('', { reason: 'WARNING_REJECTED' }),
    new HoldfastError('', { reason: 'FEATURE_LEVEL_TOO_LOW' }),
    new TooLarge('', { reason: 'INVALID_FIELD', field: 'jobs[0].body' }),
  ]) {
    const hf = connect(t);
    const seen = new Set();
    let [jobs, largest] = [0, 0];
    t.mock.method(hf.service.current, 'call', async (method, request) => {
      if (seen.has(request.requestId)) throw rejection;
      seen.add(request.requestId);
      jobs += request.jobs.length;
      largest = Math.max(largest, request.jobs.length);
      throw new HoldfastError('', lost);
    });
    const expected = { name: rejection.name, reason: rejection.reason, outcomeKnown: false };
    await Promise.all([1, 2, 3].map((n) => assert.rejects(hf.enqueue('q', n), expected)));
    assert.deepEqual([jobs, largest > 1], [3, true]);
  }
});

test('a stream does not keep a program from ending', LIMIT, async (t) => {
  const source = `const hf = new Client(endpoints);
    while (!hf.service.current.enqueues?.takes({})) await hf.enqueue('other');
    await hf.enqueue('other');`;
  assert.equal(await startProgram(t, source, cluster.endpoints).ended, 0);
});

test('a crowd of waits starts a few polls in each turn of the event loop', LIMIT, async (t) => {
  const hf = connect(t);
  const id = await hf.enqueue('crowd', 0, { keepFinished: '1h' });
  const { mock } = t.mock.method(hf.service.current.pollConnection(0), 'call');
  const waits = Array.from({ length: 300 }, () => hf.waitForJob(id));
  await nextTurn();
  assert.ok(mock.callCount() < 100, `${mock.callCount()} polls`);
  await hf.delete((await hf.reserve('crowd'))[0], { result: 5 });
  assert.deepEqual(new Set(await Promise.all(waits)), new Set([5]));
});

test('a stream serves a token function until the token changes', LIMIT, async (t) => {
  let token = '';
  const hf = new Client(cluster.endpoints, { token: () => token });
  t.after(() => hf.close());
  await onStream(t, hf, () => hf.enqueue('other'));
  const stream = hf.service.current.enqueues;
  const { mock } = t.mock.method(stream, 'send');
  token = 'another';
  await hf.enqueue('other');
  assert.deepEqual([mock.callCount(), stream.over], [0, true]);
});
