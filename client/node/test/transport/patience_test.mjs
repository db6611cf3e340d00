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

/** Watches an idle stream for a minute. A probe takes these times, and fails after -ms. */
async function watchIdle(t, ...latencies) {
  let [now, open] = [0, []];
  t.mock.method(performance, 'now', () => now);
  const probes = latencies.map(() => 0);
  const [node, ...others] = latencies.map((ms, i) => ({
    responds: () => {
      probes[i] += 1;
      return new Promise((end) => open.push({ at: now + Math.abs(ms), end: () => end(ms > 0) }));
    },
  }));
  const watch = new StreamWatch(node, new Patience(), others);
  watch.heard();
  for (now = 50; now <= 60_000; now += 50) {
    for (const { at, end } of open) if (at <= now) await end();
    open = open.filter(({ at }) => at > now);
    if (now % 250 === 0 && watch.tick(0)) return { leftAt: now, probes };
  }
  return { probes };
}

test('a stream is left if its node ignores a probe while another responds quickly', async (t) => {
  assert.deepEqual(await watchIdle(t, Infinity, 1, 1), { leftAt: 1_750, probes: [1, 1, 0] });
  assert.deepEqual(await watchIdle(t, Infinity, -1, 1), { leftAt: 1_750, probes: [1, 1, 1] });
});

test('an idle stream stays in a healthy or evenly slow cluster, with few probes', async (t) => {
  assert.deepEqual(await watchIdle(t, 1, 1, 1), { probes: [60, 0, 0] });
  assert.deepEqual(await watchIdle(t, Infinity), { probes: [0] });
  for (const ms of [300, 600, 800, 4_000, -1]) {
    const { leftAt, probes } = await watchIdle(t, ms, ms, ms);
    assert.deepEqual([leftAt, Math.max(...probes) <= 60], [undefined, true], `${ms} ms`);
  }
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
