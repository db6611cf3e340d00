// The stream for enqueues and its connection, against Node's own HTTP/2 server.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { constants, createServer } from 'node:http2';
import { test } from 'node:test';
import { EnqueueStreamResponse } from '../../dist/modules/generated/holdfast/v1/enqueue.js';
import { Credentials } from '../../dist/modules/transport/credentials.js';
import { toBytes, withPrefix } from '../../dist/modules/transport/messages.js';
import { Node } from '../../dist/modules/transport/node.js';
import { until } from '../support/cluster.mjs';
import { startProgram } from '../support/program.mjs';

const LIMIT = { timeout: 120_000 };
const TOKEN = 'secret'.repeat(100);
const WINDOW = withPrefix(toBytes(EnqueueStreamResponse, { window: {} }));
const ANSWER = withPrefix(toBytes(EnqueueStreamResponse, { acknowledgements: [{}] }));

async function listen(t) {
  const server = createServer();
  server.on('session', (session) => t.after(() => session.destroy()));
  server.on('stream', (stream) => {
    stream.on('error', () => {}).respond({ 'content-type': 'application/grpc' });
    stream.write(WINDOW);
  });
  t.after(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { server, endpoint: { host: '127.0.0.1', port: server.address().port } };
}

function start(t, endpoint) {
  const node = new Node(endpoint, new Credentials(false, TOKEN), {});
  t.after(() => node.close());
  t.mock.method(node.demand, 'opens', () => true);
  node.enqueued();
  return node.enqueues;
}

/** Sends a message. `outcome` resolves with its response or its error. */
async function send(t) {
  const { server, endpoint } = await listen(t);
  const enqueues = start(t, endpoint);
  const [[socket], [stream, headers]] = await Promise.all([
    once(server, 'connection'),
    once(server, 'stream'),
  ]);
  await until(() => enqueues.takes({}));
  // A busy machine must not make the stream seem silent.
  t.mock.method(enqueues, 'tick', () => {});
  const outcome = new Promise((end) => enqueues.send({}, { answered: end, failed: end }));
  await once(stream, 'data');
  return { enqueues, socket, stream, headers, outcome };
}

test('a reset, a closed connection and a bad message each end the stream', LIMIT, async (t) => {
  for (const [fault, why] of [
    [({ stream }) => stream.close(constants.NGHTTP2_CANCEL), /cancelled|no status/],
    [({ stream }) => stream.destroy(new Error('broken')), /reset with code 2|no status/],
    [({ socket }) => socket.resetAndDestroy(), /Connection dropped/],
    [({ stream }) => stream.write(Buffer.from([1, 0, 0, 0, 0])), /compressed/],
    [({ stream }) => stream.write(Buffer.from([0, 255, 0, 0, 0])), /too large/],
  ]) {
    const parts = await send(t);
    fault(parts);
    const { message, outcomeKnown, retryable } = await parts.outcome;
    assert.match(message, why);
    assert.deepEqual([outcomeKnown, retryable, parts.enqueues.over], [false, true, true]);
    await until(() => parts.socket.destroyed);
  }
});

test('a GOAWAY closes the stream, and a message in flight keeps its answer', LIMIT, async (t) => {
  const { enqueues, socket, stream, outcome } = await send(t);
  stream.session.goaway();
  await until(() => enqueues.over, 2_000);
  stream.write(ANSWER);
  assert.equal((await outcome) instanceof Error, false);
  await until(() => socket.destroyed);
});

test('a refused connection ends the stream', LIMIT, async (t) => {
  const { server, endpoint } = await listen(t);
  await new Promise((closed) => server.close(closed));
  const { mock } = t.mock.method(start(t, endpoint), 'ended');
  await until(() => mock.callCount() > 0);
  assert.match(mock.calls[0].arguments[0].details, /ECONNREFUSED/);
});

test('a stream keeps the process alive exactly while an answer is due', LIMIT, async (t) => {
  const { server, endpoint } = await listen(t);
  server.on('stream', (stream) => stream.on('data', () => stream.write(ANSWER)));
  const source = `const node = new Client(endpoints).service.current;
    node.level.known = 9;
    node.demand.opens = () => true;
    node.hints.isDue = () => false;
    node.enqueued();
    while (!node.enqueues.takes({})) await new Promise((next) => setTimeout(next, 10));
    await node.call('enqueue', {}, 60_000);
    process.on('exit', () => console.log('over:', node.enqueues.over));`;
  const program = startProgram(t, source, `${endpoint.host}:${endpoint.port}`);
  assert.deepEqual([await program.ended, program.output], [0, 'over: false\n']);
});

// Without a deadline, a node that woke from a long pause added a repeated job again.
test('a stream has the token, and a deadline before any id is forgotten', LIMIT, async (t) => {
  const { headers, stream } = await send(t);
  stream.write(ANSWER);
  assert.deepEqual(
    [headers[':path'], headers['grpc-timeout'], headers.authorization],
    ['/holdfast.v1.Holdfast/EnqueueStream', '25000m', `Bearer ${TOKEN}`],
  );
});
