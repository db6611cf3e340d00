// The load of tests/bench/libraries for Node: libraries_load.mjs holdfast|bullmq ADDRESS JOBS
// With a further argument START, it runs only the load of libraries_paced.py.

import { setTimeout as sleep } from 'node:timers/promises';

const [library, address, jobsText, startText] = process.argv.slice(2);
const JOBS = Number(jobsText);
const DATA = 'x'.repeat(98);
const BATCH = Array(1000).fill(DATA);

async function holdfast(name) {
  const { Client, Worker } = await import('holdfast');
  const hf = new Client(address);
  await hf.updateQueue(name, {});
  return {
    add: () => hf.enqueue(name, DATA),
    addBatch: () => hf.enqueueMany(name, BATCH),
    work(concurrency, done) {
      const onEvent = ({ kind }) => kind === 'done' && done();
      return new Worker(hf, name, async (job) => void job.data, { concurrency, onEvent });
    },
    close: () => hf.close(),
  };
}

async function bullmq(name) {
  const { Queue, Worker } = await import('bullmq');
  const [host, port] = address.split(':');
  const connection = { host, port: Number(port) };
  const queue = new Queue(name, { connection, defaultJobOptions: { removeOnComplete: true } });
  await queue.waitUntilReady();
  return {
    add: () => queue.add('job', DATA),
    addBatch: () => queue.addBulk(BATCH.map((data) => ({ name: 'job', data }))),
    work(concurrency, done) {
      const worker = new Worker(name, async (job) => void job.data, { connection, concurrency });
      return worker.on('completed', done);
    },
    close: () => queue.close(),
  };
}

async function measure(load, jobs, run) {
  const [begin, cpu] = [performance.now(), process.cpuUsage()];
  await run();
  const { user, system } = process.cpuUsage(cpu);
  const rate = (jobs * 1000) / (performance.now() - begin);
  console.log(JSON.stringify([load, rate, (user + system) / jobs]));
}

async function repeat(times, step) {
  for (let i = 0; i < times; ++i) await step();
}

/** A job counts when the server has acknowledged its completion. */
async function work(queue, concurrency) {
  let [worker, left] = [undefined, JOBS];
  const start = (resolve) => (worker = queue.work(concurrency, () => --left === 0 && resolve()));
  await measure(`work, concurrency ${concurrency}`, JOBS, () => new Promise(start));
  await worker.close();
}

async function addPaced(queue, startMs) {
  await repeat(100, queue.add);
  // If the warm-up has taken too long, it keeps its part of a later second.
  const leftMs = startMs - Date.now();
  await sleep(leftMs >= 0 ? leftMs : 1000 + (leftMs % 1000));
  const [begin, cpu, latenciesUs] = [performance.now(), process.cpuUsage(), []];
  for (let second = 1; second <= JOBS; ++second) {
    const sent = performance.now();
    await queue.add();
    latenciesUs.push((performance.now() - sent) * 1000);
    await sleep(Math.max(begin + second * 1000 - performance.now(), 0));
  }
  const { user, system } = process.cpuUsage(cpu);
  const median = latenciesUs.sort((x, y) => x - y)[JOBS >> 1];
  console.log(JSON.stringify([median, (user + system) / JOBS]));
}

async function runAll(a, b, c) {
  await repeat(JOBS / 10, a.add); // warms up the JIT compiler
  await measure('enqueue, one at a time', JOBS / 10, () => repeat(JOBS / 10, a.add));
  await measure('enqueue, 100 at a time', JOBS, () =>
    Promise.all(Array.from({ length: 100 }, () => repeat(JOBS / 100, b.add))),
  );
  await measure('enqueue, batches of 1,000', JOBS, () => repeat(JOBS / 1000, c.addBatch));
  await work(b, 10);
  await work(c, 100);
}

const names = startText ? ['a'] : ['a', 'b', 'c'];
const queues = await Promise.all(names.map({ holdfast, bullmq }[library]));
await (startText ? addPaced(queues[0], Number(startText) * 1000) : runAll(...queues));
await Promise.all(queues.map((queue) => queue.close()));
