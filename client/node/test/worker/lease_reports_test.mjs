// A job that never reached its worker returns at once, and every other job stays with the worker.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { Client, Worker, startTemporaryNode } from '../../dist/modules/index.js';
import { LeaseReports } from '../../dist/modules/worker/lease_reports.js';
import { ReceivedLeases } from '../../dist/modules/worker/received_leases.js';
import { WorkStream } from '../../dist/modules/worker/work_stream.js';
import { until } from '../support/cluster.mjs';
import { bare, ownStatus, startProxy } from '../support/proxy.mjs';

const LIMIT = { timeout: 120_000 };
const LONG = { lease: '1h' };

let node;

before(async () => (node = await startTemporaryNode()));
after(() => node.stop());

function connect(t, endpoints = node.endpoint) {
  const hf = new Client(endpoints, { onEvent: () => {} });
  t.after(() => hf.close());
  return hf;
}

/** Resolves with the worker's stream, when it has one. */
async function streamOf({ loops: [{ connection }] }) {
  await until(() => connection.stream);
  return connection.stream;
}

/** Adds a job whose hand-out is lost, like all that follows on the stream. */
async function loseJob(hf, queue, stream) {
  let isLost = false;
  stream.receive = ({ jobs }) => (isLost ||= jobs.length > 0);
  const id = await hf.enqueue(queue, 'lost', LONG);
  await until(() => isLost);
  return id;
}

/** Returns a function that gives the ids in each report so far. */
function spyOnReports(t, hf) {
  const { mock } = t.mock.method(hf.service.current, 'call');
  return () =>
    mock.calls
      .filter((call) => call.arguments[0] === 'reportLeases')
      .map((call) => call.arguments[1].leases.map(({ jobId }) => Number(jobId)));
}

test('a lost job returns, and running and prefetched jobs stay', LIMIT, async (t) => {
  const hf = connect(t);
  const reports = spyOnReports(t, hf);
  const runs = [];
  let open;
  const gate = new Promise((resolve) => (open = resolve));
  const handler = (job) => runs.push([job.id, job.attempt]) && job.data === 'held' && gate;
  const worker = new Worker(hf, ['idle', 'lost'], handler, { concurrency: 1, prefetch: 3 });
  const stream = await streamOf(worker);
  const done = await hf.enqueue('lost', 'done', LONG);
  await until(() => worker.status().counts.done === 1);
  const held = await hf.enqueueMany('lost', ['held', 'held'], LONG);
  await until(() => worker.loops[0].slots.jobs.length === 2);
  const lost = await loseJob(hf, 'lost', stream);
  stream.call.fail('Connection dropped');
  await until(() => worker.loops[0].slots.jobs.length === 3).finally(open);
  await until(() => worker.status().counts.done === 4);
  assert.deepEqual(
    runs,
    [done, ...held, lost].map((id) => [id, 1]),
  );
  await worker.close();
  assert.deepEqual(reports(), [held]);
});

test('a report names a job in a child process', LIMIT, async (t) => {
  const hf = connect(t);
  const reports = spyOnReports(t, hf);
  const handler = new URL('../support/gate_handler.mjs', import.meta.url);
  const worker = new Worker(hf, 'child', handler, { processes: true, concurrency: 1 });
  const id = await hf.enqueue('child', node.endpoint, LONG);
  await until(async () => (await hf.getQueue('child.started').catch(() => {}))?.counts.ready);
  (await streamOf(worker)).call.fail('Connection dropped');
  await until(
    () => reports().length > 0 && worker.loops[0].connection.leaseReports.open.size === 0,
  );
  await hf.enqueue('child.gate');
  await until(() => worker.status().counts.done === 1);
  assert.deepEqual([reports(), worker.status().counts.lost], [[[id]], 0]);
});

test('a report names a job whose settlement has no response', LIMIT, async (t) => {
  const hf = connect(t);
  const reports = spyOnReports(t, hf);
  const worker = new Worker(hf, 'unsettled', () => {});
  const stream = await streamOf(worker);
  let isSent = false;
  stream.write = (call, request) => {
    isSent ||= request.settlements.length > 0;
    if (!isSent) WorkStream.prototype.write.call(stream, call, request);
  };
  const id = await hf.enqueue('unsettled', 0, LONG);
  await until(() => isSent);
  stream.call.fail('Connection dropped');
  await until(() => worker.status().counts.done === 1);
  assert.deepEqual(reports(), [[id]]);
});

test('a worker reports a stream that it closes by force', LIMIT, async (t) => {
  const hf = connect(t);
  const reports = spyOnReports(t, hf);
  const worker = new Worker(hf, 'forced', () => {});
  const stream = await streamOf(worker);
  stream.halfClose = () => {};
  await loseJob(hf, 'forced', stream);
  await worker.close();
  assert.deepEqual(reports(), [[]]);
});

test('a worker with release on disconnect gets no key', LIMIT, async (t) => {
  const worker = new Worker(connect(t), 'released', () => {}, { onDisconnect: 'release' });
  assert.equal((await streamOf(worker)).key.length, 0);
});

test('a report is repeated until a lasting error, and delays nothing', LIMIT, async (t) => {
  const denied = { 'content-type': 'application/grpc', ...ownStatus(7, 'NOT_PERMITTED', 'no') };
  const faults = [bare(14), bare(14), (call) => call.respond(denied, { endStream: true })];
  let silent = 0;
  const faultFor = (method) => method === 'ReportLeases' && (faults.shift() ?? (() => ++silent));
  const hf = connect(t, await startProxy(t, node.endpoint, faultFor));
  const worker = new Worker(hf, 'repeated', () => {});
  const { open } = worker.loops[0].connection.leaseReports;
  (await streamOf(worker)).cancel();
  await until(() => faults.length === 0 && open.size === 0);
  assert.equal(silent, 0);

  (await streamOf(worker)).cancel();
  await hf.enqueue('repeated');
  await until(() => silent > 0 && worker.status().counts.done === 1);
  await worker.close();
  await until(() => open.size === 0);
});

test('reports are never truncated, and their number is bounded', async () => {
  const signals = [];
  const call = (_method, _request, _limitMs, signal) => new Promise(() => signals.push(signal));
  const nodes = { inTurn: () => [{ call }], patience: { limitMs: (ms) => ms } };
  const reports = new LeaseReports(nodes, ['q']);
  const [key, leases] = [Buffer.from('key'), new ReceivedLeases()];
  leases.add(
    Array.from({ length: 50_001 }, (_, i) => ({ lease: { jobId: BigInt(i), token: 2n } })),
  );
  leases.forget({ jobId: 0n, token: 1n });
  reports.send({ key, leases });
  reports.send({ key: Buffer.alloc(0), leases: new ReceivedLeases() });
  assert.equal(signals.length, 0);
  leases.forget({ jobId: 0n, token: 2n });
  for (let i = 0; i < 20; ++i) reports.send({ key, leases });
  assert.equal(signals.filter(({ aborted }) => !aborted).length, 16);
  await reports.close();
  assert.ok(signals.every(({ aborted }) => aborted));
});
