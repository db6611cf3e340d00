// Nodes for the tests: one or several on loopback, each with a folder of its own.

import { spawn } from 'node:child_process';
import { mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import holdfast from '../dist/index.js';

const START_MS = 60_000;

async function freePort() {
  const server = createServer();
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address();
  await new Promise((resolve) => server.close(resolve));
  return port;
}

class Node {
  constructor(binary, flags, log) {
    this.binary = binary;
    this.flags = flags;
    this.log = log;
    this.start();
  }

  start() {
    const output = openSync(this.log, 'a');
    this.process = spawn(this.binary, this.flags, { stdio: ['ignore', output, output] });
    this.ended = new Promise((resolve) => this.process.once('exit', resolve));
  }

  /** SIGTERM drains it, SIGSTOP silences it until SIGCONT. */
  signal(name) {
    this.process.kill(name);
  }

  async stop(name = 'SIGKILL') {
    if (this.process.exitCode !== null || this.process.signalCode !== null) return;
    this.process.kill(name);
    await this.ended;
  }
}

/** Starts `count` nodes of the binary in HOLDFAST_BIN and waits until they take jobs. */
export async function startCluster(count = 1, flags = [], clientOptions = {}) {
  const binary = process.env.HOLDFAST_BIN;
  if (!binary) throw new Error('HOLDFAST_BIN must name a holdfast binary');
  const folder = mkdtempSync(join(process.env.TEST_TMPDIR ?? tmpdir(), 'holdfast-node-'));
  const ports = [];
  for (let i = 0; i < count; ++i) ports.push(await freePort());
  const members = ports.map((port, i) => `${i + 1}=127.0.0.1:${port}`).join(',');
  const nodes = ports.map((port, i) => {
    const own = ['serve', '--node-id', `${i + 1}`, '--listen', `127.0.0.1:${port}`];
    own.push('--data-dir', join(folder, `${i + 1}`), '--listen-beanstalk', 'none');
    if (count > 1) own.push('--initial-cluster', members);
    return new Node(binary, [...own, ...flags], join(folder, `${i + 1}.log`));
  });
  // A test that throws leaves none behind.
  process.once('exit', () => nodes.forEach((node) => node.process.kill('SIGKILL')));
  const endpoints = ports.map((port) => `127.0.0.1:${port}`);
  const cluster = {
    nodes,
    endpoints,
    /** Resolves when every node takes calls. */
    async ready() {
      await Promise.all(endpoints.map((endpoint) => awaitLeader(endpoint, clientOptions)));
    },
    async stop() {
      await Promise.all(nodes.map((node) => node.stop()));
      rmSync(folder, { recursive: true, force: true });
    },
  };
  try {
    await cluster.ready();
  } catch (error) {
    const logs = nodes.map(({ log }) => readFileSync(log, 'utf8').slice(-2000)).join('\n');
    await cluster.stop();
    throw new Error(`no start: ${error.message}\n${logs}`);
  }
  return cluster;
}

async function awaitLeader(endpoint, options) {
  const client = new holdfast.Client(endpoint, {
    ...options,
    timeout: START_MS,
    onEvent: () => {},
  });
  try {
    for await (const queue of client.listQueues()) void queue;
  } finally {
    await client.close();
  }
}

/** Resolves when `condition` holds; looks every 10 ms. */
export async function until(condition, patienceMs = 20_000) {
  for (let waited = 0; !(await condition()); waited += 10) {
    if (waited > patienceMs) throw new Error(`not within ${patienceMs} ms: ${condition}`);
    await pause(10);
  }
}
