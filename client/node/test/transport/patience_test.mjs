// A slow cluster is not a silent node. The tests move the clock themselves.

import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { test } from 'node:test';
import { Client } from '../../dist/modules/index.js';

const load = createRequire(import.meta.url);
const { noAnswer } = load('../../dist/modules/model/errors.js');
const { HEARTBEAT, clockOf } = load('../../dist/modules/job/renewal/lease_table.js');
const { Node } = load('../../dist/modules/transport/node.js');
const { Patience } = load('../../dist/modules/transport/patience.js');
const { StreamWatch } = load('../../dist/modules/worker/stream_watch.js');

/** Returns a function that makes a call whose attempts take these times, and returns their limits. */
function fiveNodes(t, leader) {
  let [now, times, limits] = [0, [], []];
  t.mock.method(performance, 'now', () => now);
  t.mock.method(Node.prototype, 'call', async (_method, _request, limitMs) => {
    const ms = times[limits.push(limitMs) - 1];
    now += Math.min(ms, limitMs);
    if (ms > limitMs) throw noAnswer('node', limitMs);
    return {};
  });
  const { service } = new Client([1, 2, 3, 4, 5].map((port) => `127.0.0.1:${port}`));
  t.mock.method(service, 'leaderFor', () => leader);
  return async (...ms) => {
    [times, limits] = [ms, []];
    await service.call('getQueue', {});
    return limits;
  };
}

test('a client learns that its cluster is slow, and that it is fast again', async (t) => {
  const call = fiveNodes(t);
  assert.deepEqual(await call(7_000, 7_000), [5_000, 7_500]);
  for (const ms of [1, 7_000, 1, 1]) assert.deepEqual(await call(ms), [14_000]);
  for (let i = 0; i < 140; ++i) await call(100);
  assert.deepEqual(await call(1), [5_000]);
});

test('a call gets past two silent nodes', async (t) => {
  assert.deepEqual(await fiveNodes(t)(Infinity, Infinity, 1), [5_000, 7_500, 2_500]);
});

test('a stalled leader leaves time for the configured endpoints', async (t) => {
  const call = fiveNodes(t, new Node({ host: '127.0.0.1', port: 6 }, {}, { isHinted: true }));
  await call(4_500);
  await call(8_000);
  assert.deepEqual(await call(Infinity, 1), [10_000, 5_000]);
});

test('a stream that owes a result gets more time while its node responds', async () => {
  const lasts = async (isAlive, patience) => {
    const watch = new StreamWatch({ responds: async () => isAlive }, patience);
    watch.heard();
    while (!(await watch.tick(watch.ageMs + 250)));
    return watch.ageMs;
  };
  assert.equal(await lasts(false, new Patience()), 5_250);
  const patience = new Patience();
  assert.deepEqual([await lasts(true, patience), await lasts(true, patience)], [15_250, 22_750]);
});

test('the renewal thread follows the clock of a main thread that started earlier', () => {
  const words = new BigUint64Array(new SharedArrayBuffer(16));
  const now = clockOf(words);
  const later = now() + 3_600_000_000n;
  words[HEARTBEAT] = later;
  assert.equal(now(), later);
  words[HEARTBEAT] = 0n;
  assert.ok(now() >= later);
});
