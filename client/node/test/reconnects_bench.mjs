// The memory of a worker over many lost connections. Prints a line of JSON for each tenth.
//
//   HOLDFAST_BIN=PROGRAM node --expose-gc test/reconnects_bench.mjs [RECONNECTS]

import { connect, createServer } from 'node:net';
import { Client, Worker } from '../dist/index.mjs';
import { startCluster } from './support/cluster.mjs';

const RECONNECTS = Number(process.argv[2] ?? 10_000);

const cluster = await startCluster();
const port = Number(cluster.endpoints[0].split(':')[1]);
const sockets = new Set();

/** Two ways to the one node, so that the worker changes over without a pause. */
async function openProxy() {
  const proxy = createServer((socket) => {
    const onward = connect(port, '127.0.0.1');
    for (const [one, other] of [
      [socket, onward],
      [onward, socket],
    ]) {
      sockets.add(one);
      one.pipe(other);
      one.on('error', () => undefined);
      one.on('close', () => {
        sockets.delete(one);
        other.destroy();
      });
    }
  });
  await new Promise((resolve) => proxy.listen(0, '127.0.0.1', resolve));
  return proxy;
}

function print(reconnects) {
  globalThis.gc?.();
  const { rss, heapUsed } = process.memoryUsage();
  const mib = (bytes) => Math.round((bytes / (1 << 20)) * 10) / 10;
  console.log(JSON.stringify({ reconnects, heap_mib: mib(heapUsed), rss_mib: mib(rss) }));
}

const proxies = [await openProxy(), await openProxy()];
let reconnects = -1;
let finish;
const finished = new Promise((resolve) => (finish = resolve));

function onEvent({ kind }) {
  if (kind !== 'connected') return;
  reconnects += 1;
  if (reconnects % (RECONNECTS / 10) === 0) print(reconnects);
  if (reconnects === RECONNECTS) finish();
  else for (const socket of sockets) socket.destroy();
}

const endpoints = proxies.map((proxy) => `127.0.0.1:${proxy.address().port}`);
const hf = new Client(endpoints, { onEvent });
new Worker(hf, 'reconnects', () => undefined);
await finished;
await hf.close();
for (const proxy of proxies) proxy.close();
await cluster.stop();
