// The frames of the stream for enqueues, against Node's own HTTP/2 server.

import assert from 'node:assert/strict';
import { on, once } from 'node:events';
import { constants, createServer } from 'node:http2';
import { createRequire } from 'node:module';
import { test } from 'node:test';
import { promisify } from 'node:util';

const load = createRequire(import.meta.url);
const { Credentials } = load('../dist/credentials.js');
const { Duplex } = load('../dist/duplex.js');
const { Node } = load('../dist/node.js');
const LIMIT = { timeout: 120_000 };
const EMPTY_MESSAGE = Buffer.alloc(5);

async function listen(t) {
  const settings = { initialWindowSize: 20_000 };
  const server = createServer({ settings, paddingStrategy: constants.PADDING_STRATEGY_ALIGNED });
  server.on('session', (session) => t.after(() => session.destroy()));
  server.on('stream', (stream) => stream.on('error', () => {}).respond());
  t.after(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { server, endpoint: { host: '127.0.0.1', port: server.address().port } };
}

/** `next` resolves with a message, or with the reason for the end. */
async function open(t) {
  const { server, endpoint } = await listen(t);
  const events = on(server, 'client');
  const tell = (event) => server.emit('client', event);
  const target = { endpoint, credentials: new Credentials(), path: '/echo', deadlineMs: 1 };
  const duplex = new Duplex(target, { received: tell, ended: tell });
  const [stream] = await once(server, 'stream');
  return { duplex, stream, next: async () => (await events.next()).value[0] };
}

test('messages survive small windows, padding and pings', LIMIT, async (t) => {
  const { duplex, stream, next } = await open(t);
  stream.pipe(stream);
  for (let n = 0; n < 100; ++n) {
    const message = Buffer.alloc(9 * n * n, n);
    duplex.send(message);
    assert.deepEqual(await next(), message);
  }
  await promisify((done) => stream.session.ping(done))();
  duplex.halfClose();
  assert.equal(await next(), 'the node has ended it');
});

test('a reset, a closed connection and a bad message each end the stream', LIMIT, async (t) => {
  for (const [fault, why] of [
    [(stream) => stream.close(constants.NGHTTP2_CANCEL), /has ended/],
    [(stream) => stream.session.destroy(), /closed|has ended|ECONNRESET/],
    [(stream) => stream.write(Buffer.from([1, 0, 0, 0, 0])), /compressed/],
    [(stream) => stream.write(Buffer.from([0, 1, 0, 0, 0])), /too large/],
  ]) {
    const { stream, next } = await open(t);
    stream.write(EMPTY_MESSAGE);
    assert.equal((await next()).length, 0);
    fault(stream);
    assert.match(await next(), why);
  }
});

// Without a deadline, a node that woke from a long pause added a repeated job again.
test('a stream has the token, and a deadline before any id is forgotten', LIMIT, async (t) => {
  const { server, endpoint } = await listen(t);
  const token = 'secret'.repeat(100);
  const node = new Node(endpoint, new Credentials(false, token), {});
  t.after(() => node.close());
  t.mock.method(node.demand, 'opens', () => true);
  node.enqueued();
  const [, headers] = await once(server, 'stream');
  assert.deepEqual(
    [headers[':path'], headers['grpc-timeout'], headers.authorization],
    ['/holdfast.v1.Holdfast/EnqueueStream', '25000m', `Bearer ${token}`],
  );
});
