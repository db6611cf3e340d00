// The JavaScript harness, with the binary in HOLDFAST_BIN.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { Node, reserveAddress, startCluster, waitUntil } from './harness.mjs';

test('waitUntil returns the first truthy result, or names the condition', async () => {
  const results = [0, '', 7, 8];
  assert.equal(await waitUntil(async () => results.shift()), 7);
  await assert.rejects(
    waitUntil(() => results.length > 5, 10),
    /results.length > 5/,
  );
});

test('the kernel does not hand out reserved ports', async () => {
  const reserved = new Set();
  for (let i = 0; i < 150; ++i) reserved.add(await reserveAddress());
  assert.equal(reserved.size, 150);
  // Without the reservations, about 40 of these would be among them.
  for (let i = 0; i < 2000; ++i) {
    const server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    const address = `127.0.0.1:${server.address().port}`;
    server.close();
    assert(!reserved.has(address), address);
  }
});

test('a node that cannot start says why', async () => {
  await assert.rejects(new Node().start('--shards=many'), /has ended.*shards/s);
});

test('a killed node comes back with its address and data', async (context) => {
  const nodes = await startCluster(3, { shards: 1 });
  context.after(() => nodes.forEach((node) => node.discard()));
  await nodes[0].cli('enqueue', 'mail', 'hello');
  await nodes[2].kill();
  assert(!nodes[2].running);
  await nodes[2].start();
  assert.match(await nodes[2].cli('reserve', 'mail'), /hello/);
});
