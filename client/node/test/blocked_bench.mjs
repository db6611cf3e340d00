// How often a job runs whose handler blocks the event loop for longer than the lease, while another
// process waits for it. Prints one line of JSON.
//
//   HOLDFAST_BIN=PROGRAM node test/blocked_bench.mjs [BLOCK_S] [LEASE_S]

import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { Client, Worker } from '../dist/index.mjs';
import { startCluster, until } from './support/cluster.mjs';

const QUEUE = 'blocked';

function block(ms) {
  const end = performance.now() + ms;
  while (performance.now() < end);
}

/** The other process: says so if it gets the job. */
async function rival(endpoint) {
  const worker = new Worker(new Client(endpoint), QUEUE, () => console.log('ran'));
  process.once('SIGTERM', () => worker.close());
  await worker.run();
}

async function measure(blockS, leaseS) {
  const cluster = await startCluster();
  const hf = new Client(cluster.endpoints, { onEvent: () => undefined });
  let runs = 0;
  const worker = new Worker(hf, QUEUE, () => {
    runs += 1;
    block(blockS * 1_000);
  });
  await until(() => worker.status().state === 'working');
  const words = [fileURLToPath(import.meta.url), 'rival', cluster.endpoints[0]];
  // Has time to connect before the job is there, which goes to the worker that came first.
  const other = spawn(process.execPath, words, { stdio: ['ignore', 'pipe', 'inherit'] });
  other.stdout.on('data', () => (runs += 1));
  await hf.enqueue(QUEUE, {}, { lease: `${leaseS}s` });
  await until(async () => (await hf.getQueue(QUEUE)).counts.totalDeleted === 1);
  const { totalTimeouts } = (await hf.getQueue(QUEUE)).counts;
  other.kill();
  await hf.close();
  await cluster.stop();
  console.log(JSON.stringify({ block_s: blockS, lease_s: leaseS, runs, timeouts: totalTimeouts }));
}

const [first = '45', second = '20'] = process.argv.slice(2);
if (first === 'rival') await rival(second);
else await measure(Number(first), Number(second));
