// Producers and workers in Node.js. The argument is the library. ../jobs.py has the contract.
import { fstatSync, openSync, writeSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';

const { ADDRESS, QUEUE, RUNS, DELAYS } = process.env;
const [concurrency, prefetch] = [process.env.CONCURRENCY, process.env.PREFETCH].map(Number);
const pad = 'x'.repeat(60);
const now = () => Number(process.hrtime.bigint()) / 1e6;

const system = await {
  async holdfast() {
    const { Client, Worker } = await import('holdfast');
    const hf = Client.fromEnvironment();
    return {
      add: (queue, data) => hf.enqueue(queue, data),
      addMany: (queue, items) => hf.enqueueMany(queue, items),
      left: (queue) =>
        hf.getQueue(queue).then(({ counts: c }) => c.ready + c.delayed + c.reserved + c.buried),
      work: (handler) =>
        new Worker(hf, QUEUE, handler, prefetch ? { concurrency, prefetch } : { concurrency }),
    };
  },
  async bullmq() {
    const { Queue, Worker } = await import('bullmq');
    const [host, port] = ADDRESS.split(':');
    const connection = { host, port: Number(port) };
    const queues = {};
    const of = (name) =>
      (queues[name] ??= new Queue(name, {
        connection,
        defaultJobOptions: { removeOnComplete: true },
      }));
    return {
      add: (queue, data) => of(queue).add('job', data),
      addMany: (queue, items) => of(queue).addBulk(items.map((data) => ({ name: 'job', data }))),
      left: (queue) => of(queue).getJobCountByTypes('waiting', 'active', 'delayed', 'failed'),
      work: (handler) => new Worker(QUEUE, handler, { connection, concurrency }),
    };
  },
}[process.argv[2]]();

const OPS = {
  prepare: () => ({}),
  left: async ({ queue }) => ({ left: await system.left(queue) }),
  async bulk({ queue, first, count }) {
    for (let at = 0; at < count; at += 1000) {
      const length = Math.min(1000, count - at);
      await system.addMany(
        queue,
        Array.from({ length }, (_, i) => ({ i: first + at + i, t: 0, pad })),
      );
    }
  },
  async add({ queue, first, count, width, gap }) {
    const ms = [];
    let next = 0;
    async function caller() {
      while (next < count) {
        const i = first + next++;
        if (gap) await sleep(gap);
        const t = now();
        await system.add(queue, { i, t: gap ? t : 0, pad });
        ms.push(now() - t);
      }
    }
    await Promise.all(Array.from({ length: width }, caller));
    return { ms };
  },
};

if (QUEUE) {
  // Node.js cannot map a file, so the changed part of RUNS is written every 2 ms at most.
  const [runsFile, delaysFile] = [RUNS, DELAYS].map((path) => openSync(path, 'r+'));
  const runs = new Uint8Array(fstatSync(runsFile).size);
  let [low, high] = [Infinity, -1];
  function flush() {
    writeSync(runsFile, runs, low, high - low + 1, low);
    [low, high] = [Infinity, -1];
  }
  system.work(async ({ data }) => {
    if (data.t) writeSync(delaysFile, Float64Array.of(now() - data.t), 0, 8, 8 * data.i);
    if (data.pad === pad) runs[data.i] += 1;
    if (high < 0) setTimeout(flush, data.t ? 200 : 2);
    [low, high] = [Math.min(low, data.i), Math.max(high, data.i)];
  });
} else {
  for await (const line of createInterface({ input: process.stdin })) {
    const [request, begin] = [JSON.parse(line), now()];
    const response = await OPS[request.op](request);
    console.log(JSON.stringify({ seconds: (now() - begin) / 1000, ms: [], ...response }));
  }
  process.exit(0);
}
