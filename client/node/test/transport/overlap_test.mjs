// A silent enqueue or settlement gets a copy at another node. Three proxies stand in for the nodes.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { Client, HoldfastError, Worker, startTemporaryNode } from '../../dist/modules/index.js';
import { until } from '../support/cluster.mjs';
import { bare, ownStatus, startProxy } from '../support/proxy.mjs';

const LIMIT = { timeout: 120_000 };

let node;

before(async () => (node = await startTemporaryNode()));
after(() => node.stop());

/** Its attempts last 20 minutes, so only a copy can end a silent call. */
async function connect(t, faultFor) {
  const endpoints = [];
  for (let i = 0; i < 3; ++i) {
    endpoints.push(await startProxy(t, node.endpoint, (method) => faultFor(method, endpoints[i])));
  }
  const hf = new Client(endpoints, { onEvent: () => {}, timeout: '1h' });
  t.after(() => hf.close());
  // A slow check of the first node would let a copy arrive before the original.
  for (const { level } of hf.service.inTurn()) level.known = 9;
  return hf;
}

/** Its calls of `method` meet these faults in turn. */
function withFaults(t, method, faults) {
  return connect(t, (called) => called === method && faults.shift());
}

function silence() {
  const fault = (stream) => stream.resume().on('close', () => (fault.isCancelled = true));
  return fault;
}

const rejection = (code, reason) => (stream) => {
  const headers = { 'content-type': 'application/grpc', ...ownStatus(code, reason, 'no') };
  stream.respond(headers, { endStream: true });
};

test('a copy overtakes a silent enqueue, which is cancelled', LIMIT, async (t) => {
  const silent = silence();
  const hf = await withFaults(t, 'Enqueue', [silent]);
  const first = hf.service.current;
  await hf.enqueue('overtaken');
  assert.notEqual(hf.service.current, first);
  await until(() => silent.isCancelled);
});

test('a call that has followed the check of its node is cancelled too', LIMIT, async (t) => {
  const silent = silence();
  const hf = await withFaults(t, 'Enqueue', [silent]);
  // The end of the check once removed the next attempt's listener from their common signal.
  hf.service.current.level.known = 0;
  await hf.enqueue('checked');
  await until(() => silent.isCancelled);
});

test('a large enqueue gets no copy', LIMIT, async (t) => {
  const reject = rejection(7, 'NOT_PERMITTED');
  const late = (stream) => setTimeout(() => reject(stream.resume()), 1500);
  const hf = await withFaults(t, 'Enqueue', [late]);
  await assert.rejects(hf.enqueue('large', Buffer.alloc(1 << 20)), { outcomeKnown: true });
});

test('a job is added once if both copies are executed', LIMIT, async (t) => {
  const hf = await connect(t, () => false);
  const first = hf.service.current;
  const call = first.call.bind(first);
  let executed;
  t.mock.method(first, 'call', (method, request, limitMs) => {
    executed = call(method, request, limitMs);
    return new Promise(() => {});
  });
  const id = await hf.enqueue('twice');
  assert.equal(Number((await executed).results[0].jobId), id);
  assert.equal((await hf.getQueue('twice')).counts.totalEnqueued, 1);
});

test('a copy overtakes a silent enqueue stream', LIMIT, async (t) => {
  const hf = await connect(t, () => false);
  const first = hf.service.current;
  await until(async () => (await hf.enqueue('other')) && hf.service.current.enqueues?.takes({}));
  const { enqueues, hints } = hf.service.current;
  t.mock.method(hints, 'isDue', () => false);
  for (const part of ['message', 'tick']) t.mock.method(enqueues, part, () => {});
  await hf.enqueue('streamed');
  assert.deepEqual([enqueues.over, hf.service.current === first], [true, false]);
  assert.equal((await hf.getQueue('streamed')).counts.totalEnqueued, 1);
});

test('temporary errors of copies do not decide', LIMIT, async (t) => {
  const faults = [silence(), bare(14), rejection(14, 'NODE_UNAVAILABLE')];
  const hf = await withFaults(t, 'Delete', faults);
  await hf.enqueue('settled');
  await hf.delete((await hf.reserve('settled'))[0]);
  assert.deepEqual([faults, (await hf.getQueue('settled')).counts.totalDeleted], [[], 1]);
});

test('a failure with another copy open has an unknown outcome', LIMIT, async (t) => {
  const silent = silence();
  const hf = await withFaults(t, 'Enqueue', [silent, rejection(5, 'QUEUE_NOT_FOUND')]);
  await assert.rejects(hf.enqueue('q'), { reason: 'QUEUE_NOT_FOUND', outcomeKnown: false });
  await until(() => silent.isCancelled);
});

test('a copy that meets a limit leaves the decision to the first', LIMIT, async (t) => {
  const hf = await connect(t, () => false);
  const [first, ...others] = hf.service.inTurn();
  let respond;
  t.mock.method(first, 'call', () => new Promise((resolve) => (respond = resolve)));
  const facts = { reason: 'OUTBOX_FULL', code: 'RESOURCE_EXHAUSTED', retryable: true };
  const { mock } = t.mock.method(others[0], 'call', () =>
    Promise.reject(new HoldfastError('', facts)),
  );
  const completed = hf.call('complete', {});
  await until(() => mock.callCount() === 1);
  respond({ results: [] });
  assert.deepEqual(await completed, { results: [] });
});

test('a report of progress gets no copy, nor does a call to a slow cluster', LIMIT, async (t) => {
  const hf = await connect(t, () => false);
  const calls = [];
  for (const one of hf.service.inTurn()) {
    t.mock.method(one, 'call', (method) => new Promise((end) => calls.push({ method, end })));
  }
  const open = [hf.call('touch', { progress: { text: 'half' } })];
  const slow = t.mock.method(hf.service.patience, 'limitMs', () => 600_000);
  open.push(hf.call('enqueue', {}));
  slow.mock.restore();
  // The copy of this later call shows that the others have had their time.
  open.push(hf.call('delete', {}));
  await until(() => calls.length >= 4);
  assert.deepEqual(
    calls.map(({ method }) => method),
    ['touch', 'enqueue', 'delete', 'delete'],
  );
  for (const { end } of calls) end({});
  await Promise.all(open);
});

test('an idle worker leaves a frozen node, unless that releases its jobs', LIMIT, async (t) => {
  let frozen;
  const hf = await connect(t, (method, name) => name === frozen && silence());
  const [expiring, releasing] = ['expire', 'release'].map(
    (onDisconnect) => new Worker(hf, 'idle', () => {}, { onDisconnect }).loops[0].connection,
  );
  await until(() => expiring.stream && releasing.stream);
  const { stream } = releasing;
  frozen = stream.node.name;
  await until(() => expiring.stream && expiring.stream.node.name !== frozen);
  assert.equal(releasing.stream, stream);
  assert.equal(stream.watch.round, undefined);
});
