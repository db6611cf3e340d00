// The connection of the stream for enqueues, against Node's own HTTP/2 server.

import assert from 'node:assert/strict';
import { on, once } from 'node:events';
import { constants, createServer } from 'node:http2';
import { createRequire } from 'node:module';
import { test } from 'node:test';
import { startProgram } from '../support/program.mjs';

const load = createRequire(import.meta.url);
const { Credentials } = load('../../dist/modules/transport/credentials.js');
const { Duplex } = load('../../dist/modules/transport/duplex.js');
const { Node } = load('../../dist/modules/transport/node.js');
const LIMIT = { timeout: 120_000 };
const EMPTY_MESSAGE = Buffer.alloc(5);

async function listen(t) {
  const server = createServer();
  server.on('session', (session) => t.after(() => session.destroy()));
  server.on('stream', (stream) => stream.on('error', () => {}).respond());
  t.after(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { server, endpoint: { host: '127.0.0.1', port: server.address().port } };
}

/** `next` resolves with a message, with 'close', or with the reason for the end. */
async function open(t) {
  const { server, endpoint } = await listen(t);
  const events = on(server, 'client');
  const tell = (event) => server.emit('client', event);
  const target = { endpoint, credentials: new Credentials(), path: '/echo', deadlineMs: 1 };
  const duplex = new Duplex(target, { received: tell, close: () => tell('close'), ended: tell });
  const [[connection], [stream]] = await Promise.all([
    once(server, 'connection'),
    once(server, 'stream'),
  ]);
  return {
    duplex,
    stream: Object.assign(stream, { connection }),
    next: async () => (await events.next()).value[0],
  };
}

test('messages of one frame and of many arrive whole', LIMIT, async (t) => {
  const { duplex, stream, next } = await open(t);
  stream.pipe(stream);
  for (let n = 0; n < 100; ++n) {
    const message = Buffer.alloc(9 * n * n, n);
    duplex.send(message);
    assert.deepEqual(await next(), message);
  }
  duplex.halfClose();
  assert.equal(await next(), 'the node has ended it');
});

test('a reset, a closed connection and a bad message each end the stream', LIMIT, async (t) => {
  for (const [fault, why] of [
    [(stream) => stream.close(constants.NGHTTP2_CANCEL), /has ended|was closed/],
    [(stream) => stream.destroy(new Error('broken')), /INTERNAL_ERROR|has ended/],
    [(stream) => stream.connection.resetAndDestroy(), /was closed|has ended|ECONNRESET/],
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

test('a GOAWAY closes the stream, and a message in flight keeps its answer', LIMIT, async (t) => {
  const { stream, next } = await open(t);
  stream.session.goaway();
  assert.equal(await next(), 'close');
  stream.write(EMPTY_MESSAGE);
  assert.equal((await next()).length, 0);
});

test('a refused connection and a cancel during the connect end the stream', LIMIT, async (t) => {
  const { server, endpoint } = await listen(t);
  const target = { endpoint, credentials: new Credentials(), path: '/echo', deadlineMs: 1 };
  assert.match(await new Promise((ended) => new Duplex(target, { ended }).halfClose()), /./);
  await new Promise((closed) => server.close(closed));
  assert.match(await new Promise((ended) => new Duplex(target, { ended })), /ECONNREFUSED/);
});

test('a stream keeps the process alive exactly while an answer is due', LIMIT, async (t) => {
  const { server, endpoint } = await listen(t);
  const module = (name) =>
    JSON.stringify(new URL(`../../dist/modules/transport/${name}.js`, import.meta.url).href);
  const source = `import { Credentials } from ${module('credentials')};
    import { Duplex } from ${module('duplex')};
    const credentials = new Credentials();
    const target = { endpoint: endpoints, credentials, path: '/', deadlineMs: 1 };
    const duplex = new Duplex(target, {
      awaitsAnswer: true,
      received(message) {
        console.log(message.length);
        this.awaitsAnswer = message.length === 0;
      },
    });
    duplex.send(Buffer.alloc(0));`;
  const program = startProgram(t, source, endpoint);
  const [stream] = await once(server, 'stream');
  stream.write(EMPTY_MESSAGE);
  await once(program.child.stdout, 'data');
  stream.write(Buffer.from([0, 0, 0, 0, 1, 7]));
  assert.deepEqual([await program.ended, program.output], [0, '0\n1\n']);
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
