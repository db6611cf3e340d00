// Responses that do not come from Holdfast. They once ended workers and failed jobs.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { after, before, test } from 'node:test';
import { Client, TooLarge, Worker, startTemporaryNode } from '../dist/index.mjs';
import { until } from './support/cluster.mjs';
import { bare, page, startProxy } from './support/proxy.mjs';

let node;
let direct;

before(async () => {
  node = await startTemporaryNode();
  direct = new Client(node.endpoint);
});

after(async () => {
  await direct.close();
  await node.stop();
});

async function behindProxy(t, faultFor, options = {}) {
  const messages = [];
  const onEvent = ({ kind, message }) => kind === 'disconnected' && messages.push(message);
  t.after(() => hf.close());
  const endpoint = await startProxy(t, node.endpoint, faultFor);
  const hf = new Client(endpoint, { followLeaders: false, onEvent, timeout: '60s', ...options });
  return { hf, endpoint, messages };
}

const FAULTS = [
  ['HTTP 200, but not gRPC', page(200, '<html>Welcome</html>')],
  ['HTTP 301', page(301, '')],
  ['HTTP 401', page(401, 'no')],
  ['HTTP 403', page(403, 'Forbidden')],
  ['HTTP 404', page(404, '404 page not found')],
  ['gRPC OK', bare(0)],
  ['gRPC UNIMPLEMENTED', bare(12)],
  ['gRPC RESOURCE_EXHAUSTED: too many', bare(8, 'too%0Amany')],
  ['gRPC UNAUTHENTICATED: Jwt is missing', bare(16, 'Jwt is missing')],
];

FAULTS.forEach(([summary, fault], i) => {
  test(`a job runs once although each method first meets ${summary}`, async (t) => {
    const tries = {};
    const faultFor = (method) =>
      (tries[method] = (tries[method] ?? 0) + 1) <= (method === 'Work' ? 3 : 1) && fault;
    const { hf, endpoint, messages } = await behindProxy(t, faultFor);
    const queue = `fault-${i}`;
    new Worker(hf, queue, (job) => {
      job.followUp('next');
      return job.step('attempt', () => job.attempt);
    });
    assert.equal(await hf.enqueueAndWait(queue), 1);
    const [told, ...others] = messages.filter((message) => message.includes('not as Holdfast'));
    assert.ok(told.startsWith(`${endpoint} responded, but not as Holdfast (${summary})`), told);
    assert.deepEqual(others, []);
  });
});

/** An empty WorkResponse, and then the end of the response without trailers. */
const cutOff = (delayMs) => (stream) => {
  stream.respond({ 'content-type': 'application/grpc' });
  stream.resume().write(Buffer.alloc(5));
  if (delayMs === 0) stream.end();
  else setTimeout(() => stream.end(), delayMs);
};

test('a worker replaces a stream that ends with neither a status nor a reset', async (t) => {
  const faults = [cutOff(0), cutOff(300), page(200, ''), page(200, 'ok'), page(200, '<html>')];
  const { hf, messages } = await behindProxy(t, (method) => method === 'Work' && faults.shift());
  new Worker(hf, 'cut-off', () => 'done');
  await until(() => faults.length === 0);
  assert.equal(await direct.enqueueAndWait('cut-off'), 'done');
  assert.match(messages[0], /not as Holdfast/);
});

test('a call to a web server fails with a message that names the address', async (t) => {
  const web = createServer((_request, response) => response.end());
  await once(web.listen(0, '127.0.0.1'), 'listening');
  t.after(() => web.close());
  const proxy = await startProxy(t, node.endpoint, () => bare(12));
  const fails = async (endpoint) => {
    const hf = new Client(endpoint, { timeout: '3s' });
    t.after(() => hf.close());
    const error = { name: 'Unavailable', message: RegExp(`${endpoint} responded, but not as`) };
    const calls = [hf.enqueue('q'), hf.listSteps(1), hf.waitForJob(1)];
    await Promise.all(calls.map((call) => assert.rejects(call, error)));
  };
  await Promise.all([`127.0.0.1:${web.address().port}`, proxy].map(fails));
});

test("a size limit of the server's gRPC library is final", async (t) => {
  const { hf } = await behindProxy(t, () => bare(8, 'Received message larger than max (9 vs. 4)'));
  await assert.rejects(hf.enqueue('q'), TooLarge);
});

test('renewals and waits leave a connection that gives only foreign responses', async (t) => {
  const [first, passed] = [{}, new Set()];
  const { hf } = await behindProxy(t, (method, session) => {
    if (!['Touch', 'WaitForJob'].includes(method)) return false;
    return (first[method] ??= session) === session ? page(503, 'down') : void passed.add(method);
  });
  const id = await direct.enqueue('stale', 0, { keepFinished: '1h', lease: '9s' });
  new Worker(hf, 'stale', (job) => until(() => passed.has('Touch')).then(() => job.attempt));
  assert.equal(await hf.waitForJob(id), 1);
});

test("the worker's limit applies even while the queue's policy cannot be read", async (t) => {
  await direct.updateQueue('unread', { retryPolicy: { maxAttempts: 5 } });
  const id = await direct.enqueue('unread');
  const faultFor = (method) => method === 'GetQueue' && page(403, 'Forbidden');
  const { hf } = await behindProxy(t, faultFor, { timeout: '100ms' });
  new Worker(hf, 'unread', () => assert.fail(), { maxAttempts: 1, backoff: '1h' });
  await until(async () => ['delayed', 'buried'].includes((await direct.getJob(id)).state));
  assert.equal((await direct.getJob(id)).state, 'buried');
});
