// Nodes for the tests: one or several on loopback, each with a folder of its own.

import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { Client, startTemporaryNode } from '../../dist/index.mjs';

const START_MS = 60_000;

async function freePort() {
  const server = createServer();
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address();
  await new Promise((resolve) => server.close(resolve));
  return port;
}

/** A temporary node that can start again with the same options. */
class Node {
  constructor(options) {
    this.options = options;
  }

  async start() {
    this.running = await startTemporaryNode(this.options);
    this.running.process.ref();
    this.ended = new Promise((resolve) => this.running.process.once('exit', resolve));
  }

  /** SIGTERM drains it, SIGSTOP silences it until SIGCONT. */
  signal(name) {
    this.running.process.kill(name);
  }

  async stop() {
    await this.running?.stop();
  }
}

/** Members must know each other's addresses before they start, so they cannot use port 0. */
async function members(count, flags, folder) {
  const addresses = [];
  for (let i = 0; i < count; ++i) addresses.push(`127.0.0.1:${await freePort()}`);
  const list = addresses.map((address, i) => `${i + 1}=${address}`).join(',');
  return addresses.map((address, i) => {
    const own = ['--node-id', `${i + 1}`, '--listen', address, '--initial-cluster', list];
    return new Node({ flags: [...own, ...flags], dataDir: join(folder, `${i + 1}`) });
  });
}

/** Starts `count` nodes of the binary in HOLDFAST_BIN and waits until they take jobs. */
export async function startCluster(count = 1, flags = [], clientOptions = {}) {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-cluster-'));
  const nodes = count === 1 ? [new Node({ flags })] : await members(count, flags, folder);
  const cluster = {
    nodes,
    /** Resolves when every node takes calls. */
    async ready() {
      await Promise.all(cluster.endpoints.map((endpoint) => awaitLeader(endpoint, clientOptions)));
    },
    async stop() {
      await Promise.all(nodes.map((node) => node.stop()));
      rmSync(folder, { recursive: true, force: true });
    },
  };
  try {
    await Promise.all(nodes.map((node) => node.start()));
    cluster.endpoints = nodes.map((node) => node.running.endpoint);
    await cluster.ready();
  } catch (error) {
    await cluster.stop();
    throw error;
  }
  return cluster;
}

async function awaitLeader(endpoint, options) {
  const client = new Client(endpoint, { ...options, timeout: START_MS, onEvent: () => {} });
  try {
    for await (const queue of client.listQueues()) void queue;
  } finally {
    await client.close();
  }
}

/** Resolves when `condition` holds; looks every 10 ms. */
export async function until(condition, patienceMs = 60_000) {
  for (let waited = 0; !(await condition()); waited += 10) {
    if (waited > patienceMs) throw new Error(`not within ${patienceMs} ms: ${condition}`);
    await pause(10);
  }
}

/** Everything that an async iterator yields. */
export async function all(iterator) {
  const found = [];
  for await (const item of iterator) found.push(item);
  return found;
}
