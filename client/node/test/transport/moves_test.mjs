// Three nodes, of which one stops, dies or falls silent while a worker is connected to it.

import assert from 'node:assert/strict';
import { after, before, beforeEach, test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { Client, Worker } from '../../dist/index.mjs';
import { startCluster, until } from '../support/cluster.mjs';

const JOBS = 200;

let cluster;
let client;
const events = [];

before(async () => {
  cluster = await startCluster(3);
  client = new Client(cluster.endpoints, { onEvent: (event) => events.push(event) });
});
beforeEach(() => events.splice(0));
after(async () => {
  await client.close();
  await cluster.stop();
});

/** Adds and works on jobs while `trouble` befalls the node that sends them. All run once. */
async function survives(queue, trouble, cure) {
  const runs = new Map();
  const handler = async ({ id }) => {
    runs.set(id, (runs.get(id) ?? 0) + 1);
    await pause(20);
  };
  // A job that the node had sent, and nobody received, comes back when its lease ends.
  const worker = new Worker(client, queue, handler, { lease: '3s' });
  await until(() => events.some(({ kind }) => kind === 'connected'));
  const { node: name } = events.find(({ kind }) => kind === 'connected');
  const node = cluster.nodes[cluster.endpoints.indexOf(name)];
  const added = [];
  try {
    for (let i = 0; i < JOBS; ++i) {
      if (i === JOBS / 4) await trouble(node);
      added.push(client.enqueue(queue, i));
      await pause(2);
    }
    assert.equal(new Set(await Promise.all(added)).size, JOBS);
    await until(() => worker.status().counts.done === JOBS, 40_000);
  } finally {
    await cure(node);
    await cluster.ready();
    await worker.close();
  }
  assert.deepEqual([...runs.values()], new Array(JOBS).fill(1));
  assert.equal((await client.getQueue(queue)).counts.totalEnqueued, JOBS);
}

test('a node that drains: the worker moves on, and every job runs once', async () => {
  const restart = (node) => node.ended.then(() => node.start());
  await survives('drain', (node) => node.signal('SIGTERM'), restart);
  assert.ok(events.some(({ kind }) => kind === 'drain'));
});

test('a node that is killed: every job is added once and runs once', () =>
  survives(
    'kill',
    (node) => node.stop(),
    (node) => node.start(),
  ));

test('a node that falls silent is left, and every job runs once', () =>
  survives(
    'silence',
    (node) => node.signal('SIGSTOP'),
    (node) => node.signal('SIGCONT'),
  ));

test('a node that refuses jobs because of its disk is left', async (t) => {
  const full = await startCluster(1, ['--min-free-bytes=500TiB']);
  t.after(() => full.stop());
  const both = new Client([...full.endpoints, ...cluster.endpoints], { onEvent: () => {} });
  t.after(() => both.close());
  await both.enqueue('disk', 1);
  assert.equal((await client.getQueue('disk')).name, 'disk');
});
