// The life of a connection, against Node's own HTTP/2 server. The tests make its ticks themselves.

import assert from 'node:assert/strict';
import dns from 'node:dns';
import { once } from 'node:events';
import { constants, createServer } from 'node:http2';
import { createServer as createSilentServer } from 'node:net';
import { test } from 'node:test';
import { isForeign, wasNotSent } from '../../dist/modules/model/errors.js';
import { Channel } from '../../dist/modules/transport/channel.js';
import { Credentials } from '../../dist/modules/transport/credentials.js';
import { fromEnding } from '../../dist/modules/transport/call_error.js';
import { MessageReader, withPrefix } from '../../dist/modules/transport/messages.js';
import { until } from '../support/cluster.mjs';

const LIMIT = { timeout: 120_000 };
const HELLO = Buffer.from('hello');

function echo(stream) {
  stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': 0 })).pipe(stream);
}

/** Leaves calls of /held to the test. */
async function listen(t, server = createServer(), port = 0, host = '127.0.0.1') {
  server.sockets = [];
  server.on('connection', (socket) => server.sockets.push(socket.on('error', () => {})));
  server.on('stream', (stream, headers) => {
    stream.on('error', () => {});
    if (headers[':path'] !== '/held') echo(stream);
  });
  t.after(() => {
    server.close();
    for (const socket of server.sockets) socket.destroy();
  });
  await once(server.listen(port, host), 'listening');
  return Object.assign(server, { port: server.address().port });
}

function open(t, { port }, host = '127.0.0.1') {
  const channel = new Channel({ host, port }, new Credentials());
  t.after(() => channel.close());
  return channel;
}

/** Resolves with the response or the error. */
function call(channel, path = '/echo', request = HELLO) {
  return new Promise((resolve) => {
    let response;
    const listener = {
      message: (bytes) => (response = bytes),
      ended: (end) => resolve(end.code === 0 ? response : fromEnding(end, 'node')),
    };
    channel.start(path, {}, { decode: (bytes) => bytes }, listener).sendLast(request);
  });
}

async function hold(t) {
  const server = await listen(t);
  const channel = open(t, server);
  const held = call(channel, '/held');
  const [stream] = await once(server, 'stream');
  return { server, channel, held, stream };
}

function tick({ session }, count) {
  for (let i = 0; i < count; ++i) session.tick();
}

test('messages arrive whole, wherever their chunks end', () => {
  const messages = [0, 1, 20, 0, 5].map((size) => Buffer.alloc(size, size));
  const bytes = Buffer.concat(messages.map(withPrefix));
  for (let size = 1; size <= bytes.length; ++size) {
    const [reader, read] = [new MessageReader(20), []];
    for (let at = 0; at < bytes.length; at += size)
      read.push(...reader.read(bytes.subarray(at, at + size)));
    assert.deepEqual(read, messages);
  }
});

test("large calls queue up behind the server's limit on streams", LIMIT, async (t) => {
  const server = await listen(t, createServer({ settings: { maxConcurrentStreams: 2 } }));
  const channel = open(t, server);
  const requests = [1, 2, 3, 4, 5].map((n) => Buffer.alloc(4 << 20, n));
  const responses = await Promise.all(requests.map((one) => call(channel, '/echo', one)));
  assert.ok(requests.every((one, i) => one.equals(responses[i])));
  assert.equal((await call(channel, '/echo', Buffer.alloc(129 << 20))).name, 'TooLarge');
  assert.equal(server.sockets.length, 1);
});

test('a call that was sent has an unknown outcome, and the next one works', LIMIT, async (t) => {
  for (const fault of [
    ({ stream }) => stream.close(constants.NGHTTP2_CANCEL),
    ({ stream }) => stream.close(constants.NGHTTP2_REFUSED_STREAM),
    ({ stream }) => stream.session.goaway(constants.NGHTTP2_INTERNAL_ERROR),
    ({ server }) => server.sockets[0].destroy(),
    ({ server }) => server.sockets[0].resetAndDestroy(),
    // The pong has no chance to arrive.
    ({ channel }) => tick(channel, 13),
  ]) {
    const parts = await hold(t);
    fault(parts);
    const error = await parts.held;
    const facts = [error.retryable, error.outcomeKnown, wasNotSent(error), isForeign(error)];
    assert.deepEqual(facts, [true, false, false, false], `${fault}: ${error}`);
    assert.deepEqual(await call(parts.channel), HELLO);
  }
});

test('a pong keeps the connection, and a complaint halves the pings', LIMIT, async (t) => {
  const { channel, held, stream } = await hold(t);
  for (let i = 0; i < 2; ++i) {
    tick(channel, 8);
    await until(() => channel.session.ticks < 8);
  }
  assert.ok(channel.session.takesCalls);
  stream.session.goaway(constants.NGHTTP2_ENHANCE_YOUR_CALM, 0, Buffer.from('too_many_pings'));
  await held;
  assert.equal(channel.pingTicks, 16);
});

// The time until the next ping once counted only while the process ran.
test('a thawed process pings at once, and waits five ticks for the pong', LIMIT, async (t) => {
  const { channel, held } = await hold(t);
  let now = performance.now() + 20_000;
  t.mock.method(performance, 'now', () => now);
  tick(channel, 1);
  await until(() => channel.session.heardAt === now, 2_000);
  now += 20_000;
  tick(channel, 5);
  assert.ok(channel.session.takesCalls);
  tick(channel, 1);
  assert.equal(channel.session.takesCalls, false);
  assert.match((await held).message, /no response to a ping/);
});

test('after a GOAWAY, an open call finishes and a new one connects again', LIMIT, async (t) => {
  const { server, channel, held, stream } = await hold(t);
  stream.session.goaway();
  await until(() => !channel.session.takesCalls);
  assert.deepEqual([await call(channel), server.sockets.length], [HELLO, 2]);
  echo(stream);
  assert.deepEqual(await held, HELLO);
});

test('after a GOAWAY, pings still tell a healthy connection from a dead one', LIMIT, async (t) => {
  const { channel, held, stream } = await hold(t);
  stream.session.goaway();
  await until(() => !channel.session.takesCalls);
  for (let i = 0; i < 2; ++i) {
    tick(channel, 8);
    await until(() => channel.session.ticks < 8);
  }
  tick(channel, 13);
  assert.match((await held).message, /no response to a ping/);
});

test('a closed channel keeps its connection until its last call ends', LIMIT, async (t) => {
  const { server, channel, held, stream } = await hold(t);
  channel.close();
  await new Promise((pong) => stream.session.ping(pong));
  assert.equal(stream.session.closed, false);
  echo(stream);
  assert.deepEqual(await held, HELLO);
  await until(() => server.sockets[0].destroyed);
});

test('no call is sent before the server has spoken', LIMIT, async (t) => {
  const silent = await listen(t, createSilentServer());
  for (const end of [
    (channel) => tick(channel, 20),
    (channel) => channel.close(),
    () => silent.sockets.at(-1).destroy(),
  ]) {
    const channel = open(t, silent);
    const waiting = call(channel);
    await once(silent, 'connection');
    end(channel);
    assert.ok(wasNotSent(await waiting));
  }
});

test('a late call leaves an address that hangs, but not one that is slow', LIMIT, async (t) => {
  const first = await listen(t);
  await listen(t, createServer(), first.port, '127.0.0.2');
  const addresses = [1, 2].map((last) => ({ address: `127.0.0.${last}` }));
  t.mock.method(dns, 'lookup', (_host, _options, found) => setImmediate(found, null, addresses));
  const channel = open(t, first, 'localhost');
  const ends = [];
  const start = (name, facts) =>
    channel.start('/held', {}, {}, { ...facts, ended: () => ends.push(name) });
  start('stays', { waitsForPing: true });
  start('poll', {});
  const slow = start('slow', { isPrompt: true });
  await until(() => channel.session.watch?.race?.winner);
  assert.deepEqual([channel.session.watch.race.winner, ends], ['127.0.0.1', []]);
  // From now on it accepts connections, and says nothing.
  first.removeAllListeners('connection').on('connection', (socket) => first.sockets.push(socket));
  slow.cancel();
  start('late', { isPrompt: true });
  await until(() => ends.includes('late'));
  assert.deepEqual(ends, ['slow', 'poll', 'late']);
  assert.deepEqual(await call(channel), HELLO);
});

test('a name is looked up again, and its dead addresses are passed over', LIMIT, async (t) => {
  const server = await listen(t);
  await listen(t, createSilentServer(), server.port, '127.0.0.2');
  await listen(
    t,
    createSilentServer((socket) => socket.destroy()),
    server.port,
    '127.0.0.3',
  );
  const addresses = [3, 2, 1].map((last) => ({ address: `127.0.0.${last}` }));
  const errors = [new Error('ENOTFOUND')];
  t.mock.method(dns, 'lookup', (_host, _options, found) =>
    setImmediate(found, errors.pop(), addresses),
  );
  const channel = open(t, server, 'localhost');
  assert.ok(wasNotSent(await call(channel)));
  await until(async () => Buffer.isBuffer(await call(channel)));
  assert.equal(dns.lookup.mock.callCount(), 2);
});
