// A call that cannot work fails at once, and its error names the cause.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Client, FakeHoldfast, Item, Outbox, TooLarge } from '../dist/index.mjs';
import { startCluster, until } from './support/cluster.mjs';

const pairs = (length) => Object.fromEntries(Array.from({ length }, (_, i) => [`k${i}`, '']));
const inDays = (days) => new Date(Date.now() + days * 86_400_000);
const REPLACING = { dedupKey: 'k', onRepeat: 'replace' };

/** The option that the error names, options at the limit, and options just beyond it. */
const LIMITS = [
  ['group', { group: 'é'.repeat(64) }, { group: `${'é'.repeat(64)}a` }],
  ['group', { group: 'a\u0080' }, { group: 'a\n' }],
  ['dedupKey', { dedupKey: 'k'.repeat(255) }, { dedupKey: 'k'.repeat(256) }],
  ['attributes', { attributes: pairs(32) }, { attributes: pairs(33) }],
  ['attributes', { attributes: { ['k'.repeat(255)]: '' } }, { attributes: { '': 'v' } }],
  ['attributes', ...[16_383, 16_384].map((n) => ({ attributes: { k: 'v'.repeat(n) } }))],
  ['delay', { delay: '3650d' }, { delay: '3650d1ms' }],
  ['runAt', { runAt: inDays(3649) }, { runAt: inDays(3651) }],
  ['lease', { lease: '30d' }, { lease: '30d1ms' }],
  ['lease', { lease: 1 }, { lease: 0.5 }],
  ['ttl', { ttl: '3650d' }, { ttl: '3650d1ms' }],
  ['keepFinished', { keepFinished: '90d' }, { keepFinished: '90d1ms' }],
  ['dedupWindow', { dedupWindow: '30d' }, { dedupWindow: '30d1ms' }],
  ['dedupScope', { dedupKey: 'k', dedupScope: 'done' }, { dedupScope: 'done' }],
  ['dedupWindow', { dedupWindow: 1 }, { dedupKey: 'k', dedupScope: 'done', dedupWindow: 1 }],
  ['onRepeat', REPLACING, { onRepeat: 'replace' }],
  ['maxDelay', { ...REPLACING, maxDelay: '1h' }, { maxDelay: '1h' }],
];

let cluster;
let client;

before(async () => {
  cluster = await startCluster();
  client = new Client(cluster.endpoints, { timeout: '60s' });
});

after(async () => {
  await client.close();
  await cluster.stop();
});

test('follow-ups and outbox rows have the limits of the server', async () => {
  const [job, outbox] = [new FakeHoldfast().makeJob(0), new Outbox()];
  let statements = 0;
  const database = { query: async () => ++statements };
  for (const [option, legal, illegal] of LIMITS) {
    await client.enqueue('limits', 0, legal);
    job.followUp('limits', 0, legal);
    await outbox.enqueue(database, 'limits', 0, legal);

    const naming = new RegExp(`^TypeError: (item 1: )?${option}: `);
    await assert.rejects(client.enqueue('limits', 0, illegal), { reason: 'INVALID_FIELD' });
    assert.throws(() => job.followUp('limits', 0, illegal), naming);
    await assert.rejects(outbox.enqueue(database, 'limits', 0, illegal), naming);
    await assert.rejects(outbox.enqueueMany(database, 'limits', [0, new Item(0, illegal)]), naming);
  }
  for (const queue of ['', '-a', 'a:b', 'a\n', 'a'.repeat(201)]) {
    assert.throws(() => job.followUp(queue), /^TypeError: queue: /);
    await assert.rejects(outbox.enqueueMany(database, queue, []), /^TypeError: queue: /);
  }
  assert.equal(statements, LIMITS.length);
});

test('a follow-up may have the largest body that a server can allow', () => {
  const follow = (bytes) => new FakeHoldfast().makeJob(0).followUp('q', Buffer.alloc(bytes));
  follow(64 << 20);
  assert.throws(() => follow((64 << 20) + 1), /^RangeError: the job is too large/);
});

test('a body that is too large gives TooLarge, whichever limit it exceeds', async () => {
  for (const mebibytes of [2, 17, 129]) {
    await assert.rejects(client.enqueue('large', Buffer.alloc(mebibytes << 20)), TooLarge);
  }
  const typedAttributes = { file: { type: 'Binary', value: Buffer.alloc(2 << 20) } };
  await assert.rejects(client.enqueue('large', 0, { typedAttributes }), TooLarge);
});

test('without a quorum, errors name that cause and the whole wait', async (t) => {
  const three = await startCluster(3);
  t.after(() => three.stop());
  await Promise.all(three.nodes.slice(1).map((node) => node.stop()));
  const hf = new Client(three.endpoints, { timeout: '3s', onEvent: () => {} });
  t.after(() => hf.close());
  const errorOf = (call) => call.then(assert.fail, String);
  // The last node needs a moment to notice that it is alone.
  await until(async () => (await errorOf(hf.getQueue('q'))).includes('no leader'), 50);
  const first = errorOf(hf.enqueue('q'));
  await nextTurn();
  // The second enqueue spends most of its time behind the first.
  const calls = [hf.enqueue('q'), hf.enqueue('q', 0, { timeout: '2s' }), hf.getQueue('q')];
  const waited = errorOf(hf.waitForJob(1));
  for (const error of await Promise.all([first, ...calls.map(errorOf)])) {
    assert.match(error, /within \d+s: shard \d+ has no leader/);
  }
  assert.match(await waited, /has no leader/);
});
