// The load of tests/bench/libraries for Node: libraries_load.mjs holdfast|bullmq ADDRESS JOBS

const [library, address, jobsText] = process.argv.slice(2);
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

const [a, b, c] = await Promise.all(['a', 'b', 'c'].map({ holdfast, bullmq }[library]));
await repeat(JOBS / 10, a.add); // warms up the JIT compiler
await measure('enqueue, one at a time', JOBS / 10, () => repeat(JOBS / 10, a.add));
await measure('enqueue, 100 at a time', JOBS, () =>
  Promise.all(Array.from({ length: 100 }, () => repeat(JOBS / 100, b.add))),
);
await measure('enqueue, batches of 1,000', JOBS, () => repeat(JOBS / 1000, c.addBatch));
await work(b, 10);
await work(c, 100);
await Promise.all([a, b, c].map((queue) => queue.close()));
