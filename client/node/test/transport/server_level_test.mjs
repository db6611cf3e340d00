// The check of each node's version and level, and workers whose jobs wait for an upgrade.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { BinaryWriter } from '@bufbuild/protobuf/wire';
import { Client, Worker, startTemporaryNode } from '../../dist/index.mjs';
import { withPrefix } from '../../dist/modules/transport/messages.js';
import { until } from '../support/cluster.mjs';
import { bare, ownStatus, startProxy } from '../support/proxy.mjs';
import saga, { tooOld } from '../support/upgrade_handler.mjs';

let node;

before(async () => (node = await startTemporaryNode()));
after(() => node.stop());

const silence = () => {};

/** Responds with the current fields of `info`. */
const nodeInfo = (info) => (stream) => {
  const message = new BinaryWriter().uint32(18).string(info.version).uint32(88).uint32(info.level);
  stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': 0 }));
  stream.resume().end(withPrefix(Buffer.from(message.finish())));
};

/** A client with a proxy for each function, which it uses in this order. `methods`: of the first. */
async function connect(t, ...faultsFor) {
  const [methods, endpoints] = [[], []];
  t.after(() => hf.close());
  for (const [i, faultFor] of faultsFor.entries()) {
    const noting = (method) => (i > 0 || methods.push(method)) && faultFor(method);
    endpoints.push(await startProxy(t, node.endpoint, noting));
  }
  const hf = new Client(endpoints, { followLeaders: false, timeout: '60s' });
  if (hf.service.current.name !== endpoints[0]) hf.service.moveFrom(hf.service.current);
  return { hf, methods };
}

const saying = (info) => (method) => method === 'GetNodeInfo' && nodeInfo(info);

test('an old node gets no call and no stream until its upgrade', async (t) => {
  const info = { version: '0.4.12', level: 0 };
  const { hf, methods } = await connect(t, saying(info));
  const message = /0\.4\.12.*0\.5\.0.*servers first/;
  for (const call of [
    () => hf.enqueue('old', 0),
    () => hf.waitForJob(1),
    () => new Worker(hf, 'old', () => {}, { onEvent: () => {} }).run(),
  ]) {
    await assert.rejects(call, { reason: 'SERVER_TOO_OLD', outcomeKnown: true, message });
  }
  assert.deepEqual(new Set(methods), new Set(['GetNodeInfo']));
  info.version = '0.10.0';
  await hf.enqueue('old', 0);
});

test('a node is asked once, even while it is raised', async (t) => {
  for (const [version, level] of Object.entries({ '0.5.0': 0, '0.6.0': 5, '1.0.0-rc1': 12 })) {
    const { hf, methods } = await connect(t, saying({ version, level }));
    await hf.pauseQueue('once');
    await hf.resumeQueue('once');
    assert.deepEqual(methods, ['GetNodeInfo', 'PauseQueue', 'ResumeQueue']);
  }
});

test('a feature of level 10 works only after the raise', async (t) => {
  const info = { version: '0.5.0', level: 0 };
  const { hf, methods } = await connect(t, saying(info));
  const resume = () => hf.call('resumeQueue', { queue: 'raised', onlyHolds: true });
  await hf.pauseQueue('raised');
  await assert.rejects(resume, { reason: 'SERVER_TOO_OLD', message: /level 10/ });
  Object.assign(info, { version: '0.6.0', level: 9 });
  await assert.rejects(resume, { reason: 'SERVER_TOO_OLD', message: /cluster upgrade/ });
  info.level = 10;
  methods.length = 0;
  await resume();
  await resume();
  assert.deepEqual(methods, ['GetNodeInfo', 'ResumeQueue', 'ResumeQueue']);
});

test('a bare UNIMPLEMENTED is retried before and after the check', async (t) => {
  const left = { GetNodeInfo: 3, ListSteps: 3 };
  const { hf } = await connect(t, (method) => left[method]-- > 0 && bare(12));
  await assert.rejects(hf.listSteps(999_999), { reason: 'JOB_NOT_FOUND' });
  assert.deepEqual(left, { GetNodeInfo: -1, ListSteps: -1 });
});

test('a response without a version is foreign', async (t) => {
  const { hf } = await connect(t, saying({ version: '', level: 0 }));
  const expected = { message: /not as Holdfast.*no version/, outcomeKnown: true };
  await assert.rejects(hf.enqueue('q', 0, { timeout: '2s' }), expected);
});

test('calls and workers pass over a frozen first node', async (t) => {
  const clients = [];
  for (let i = 0; i < 3; ++i)
    clients.push(
      await connect(
        t,
        () => silence,
        () => false,
      ),
    );
  const [working, adding, waiting] = clients.map(({ hf }) => hf);
  new Worker(working, 'frozen', ({ data }) => data + 1, { onEvent: () => {} });
  const id = await adding.enqueue('frozen', 1, { keepFinished: '1h' });
  assert.equal(await waiting.waitForJob(id), 2);
  assert.deepEqual(new Set(clients.flatMap(({ methods }) => methods)), new Set(['GetNodeInfo']));
});

test('a call to frozen nodes keeps its deadline, and was not executed', async (t) => {
  const { hf, methods } = await connect(
    t,
    () => silence,
    () => silence,
  );
  let isOpen = true;
  hf.getQueue('patient').catch(() => (isOpen = false));
  await until(() => methods.length > 0);
  const expected = { reason: 'NODE_UNAVAILABLE', outcomeKnown: true };
  await assert.rejects(hf.service.call('enqueue', {}, { timeoutMs: 2_000 }), expected);
  assert.ok(isOpen);
});

let queues = 0;

/** Resolves with the names of the job's steps. */
async function expectKept(t, hf, handler, data = 0) {
  const queue = `kept-${++queues}`;
  const { mock } = t.mock.method(console, 'warn', () => {});
  await hf.updateQueue(queue, { retryPolicy: { maxAttempts: 1 } });
  const id = await hf.enqueue(queue, data);
  const worker = new Worker(hf, queue, handler, { processes: handler instanceof URL });
  await until(() => mock.callCount() > 0);
  await worker.close();
  mock.restore();
  const { state, failures } = await hf.getJob(id);
  assert.deepEqual([state, failures, mock.callCount()], ['delayed', 0, 1]);
  assert.match(mock.calls[0].arguments[0], /waits for an upgrade.*upgrade me/);
  return (await hf.listSteps(id)).map(({ name }) => name);
}

test('a handler that needs an upgrade keeps its job, and its step is not undone', async (t) => {
  const { hf } = await connect(t, () => false);
  await expectKept(t, hf, tooOld);
  await expectKept(t, hf, () => {
    try {
      tooOld();
    } catch (cause) {
      throw new Error('please upgrade me', { cause });
    }
  });
  for (const handler of [saga, new URL('../support/upgrade_handler.mjs', import.meta.url)]) {
    for (const attempts of [1, 3])
      assert.deepEqual(await expectKept(t, hf, handler, attempts), ['on_abort', 'book']);
  }
});

test('a settlement that needs a higher level keeps its job', async (t) => {
  const status = ownStatus(9, 'FEATURE_LEVEL_TOO_LOW', 'upgrade me');
  const reject = (stream) =>
    stream.respond({ 'content-type': 'application/grpc', ...status }, { endStream: true });
  const { hf } = await connect(t, (method) => /AddSteps|Complete/.test(method) && reject);
  const large = 'x'.repeat(9_000); // A small request would travel on the Work stream.
  await expectKept(t, hf, (job) => job.step('s', () => large));
  await expectKept(t, hf, (job) => job.call('child', large));
  await expectKept(t, hf, (job) => job.followUp('next', 0));
});
