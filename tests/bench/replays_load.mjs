// The loads of tests/bench/replays for Node: replays_load.mjs ADDRESS LOADS
// Prints the milliseconds for one workflow of each load, and fails if a result is wrong.

import assert from 'node:assert/strict';
import { Client, Worker } from 'holdfast';

const hf = new Client(process.argv[2]);

async function parent(job) {
  const [kind, size] = job.data;
  if (kind === 'map') return (await job.map('child', Array(size).keys())).at(-1);
  let value = 0;
  for (let i = 0; i < size; ++i) {
    if (kind === 'steps') value = await job.step(`step-${i}`, () => value + 1);
    else value = await job.call('child', value);
  }
  return value;
}

async function measure([kind, size, together, times]) {
  const run = async () =>
    assert.equal(await hf.enqueueAndWait('parent', [kind, size], { timeout: '5m' }), size);
  const [cpu, began] = [process.cpuUsage(), performance.now()];
  for (let i = 0; i < times; ++i) await Promise.all(Array.from({ length: together }, run));
  const [{ user, system }, count] = [process.cpuUsage(cpu), together * times];
  return { cpu: (user + system) / 1000 / count, wall: (performance.now() - began) / count };
}

new Worker(hf, 'parent', parent, { concurrency: 32 });
new Worker(hf, 'child', ({ data }) => data + 1, { concurrency: 32 });
const loads = JSON.parse(process.argv[3]);
// The first pass warms up the JIT compiler.
for (const load of loads) await measure(load);
for (const load of loads) console.log(JSON.stringify(await measure(load)));
await hf.close();
