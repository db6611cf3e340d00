// The connections of the renewal thread, when one name has several addresses.

import assert from 'node:assert/strict';
import dns from 'node:dns';
import { once } from 'node:events';
import { createServer } from 'node:http2';
import { createServer as createSilentServer } from 'node:net';
import { test } from 'node:test';
import { RenewalCalls } from '../../dist/modules/job/renewal/renewal_calls.js';
import { until } from '../support/cluster.mjs';

const LIMIT = { timeout: 120_000 };
const HELLO = Buffer.from('hello');

async function listen(t, server, host, port = 0) {
  server.sockets = [];
  server.on('connection', (socket) => server.sockets.push(socket.on('error', () => {})));
  server.on('stream', (stream) => {
    stream.on('error', () => {});
    if (server.hangs) return;
    stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': 0 })).pipe(stream);
  });
  t.after(() => {
    server.close();
    for (const socket of server.sockets) socket.destroy();
  });
  await once(server.listen(port, host), 'listening');
  return server;
}

/** The name leads to `first`, and then to a healthy server. `pass` moves the clock. */
async function setUp(t, first) {
  const { port } = (await listen(t, first, '127.0.0.1')).address();
  await listen(t, createServer(), '127.0.0.2', port);
  const addresses = [{ address: '127.0.0.1' }, { address: '127.0.0.2' }];
  t.mock.method(dns, 'lookup', (_host, _options, found) => setImmediate(found, null, addresses));
  let now = 0;
  t.mock.method(performance, 'now', () => now);
  const calls = new RenewalCalls({ endpoints: [{ host: 'localhost', port }] });
  const touch = () => new Promise((done) => calls.call(0, 'Touch', HELLO, done));
  return { calls, addresses, touch, pass: (ms) => (now += ms) };
}

test('renewals pass over an address that hangs from the start', LIMIT, async (t) => {
  const { touch } = await setUp(t, createSilentServer());
  assert.deepEqual(await touch(), HELLO);
});

test('the repeat of a silent renewal gets a new connection', LIMIT, async (t) => {
  const first = createServer();
  const { addresses, touch, pass } = await setUp(t, first);
  addresses.pop();
  await touch();
  pass(20_000);
  await touch();
  assert.equal(first.sockets.length, 1);
  first.hangs = true;
  addresses[0] = { address: '127.0.0.2' };
  void touch();
  pass(300);
  assert.deepEqual(await touch(), HELLO);
});

test('an outage causes few connections', LIMIT, async (t) => {
  const first = Object.assign(createServer(), { hangs: true });
  const { calls, addresses, touch, pass } = await setUp(t, first);
  addresses.pop();
  for (let i = 0; i < 50; ++i) {
    void touch();
    await until(() => calls.connections.get(0).channel.isConnected);
    pass(200);
  }
  assert.equal(first.sockets.length, 6);
});
