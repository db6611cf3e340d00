// The loads of tests/bench/workflows: workflows_load.mjs LOAD ADDRESS CONCURRENCY NUMBER...
// Each prints its figures as one JSON object, and fails if a result is wrong.

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, Worker } from 'holdfast';

const [load, address, ...rest] = process.argv.slice(2);
const [concurrency, ...numbers] = rest.map(Number);
const STEPS = ['first', 'second', 'third'];
const FAN = ['root', 'branch', 'leaf'];
const hf = load === 'bullmq' ? undefined : new Client(address);

const range = (length) => Array.from({ length }, (_, i) => i);

async function seconds(run) {
  const begin = performance.now();
  await run();
  return (performance.now() - begin) / 1000;
}

async function inChunks(total, size, add) {
  for (let left = total; left > 0; left -= size) await add(range(Math.min(left, size)));
}

async function until(condition) {
  while (!(await condition())) await sleep(20);
}

/** Counts acknowledged completions. */
class Tally {
  done = () => --this.left === 0 && this.resolve();

  /** The seconds from the call of `start` until `count` more have come. */
  time(count, start) {
    this.left = count;
    const all = new Promise((resolve) => (this.resolve = resolve));
    return seconds(() => Promise.all([all, start()]));
  }
}

function fail(error) {
  console.error(error);
  process.exit(1);
}

function work(queues, handler, tally, slots = concurrency) {
  function onEvent({ kind, message }) {
    if (kind === 'done') tally?.done();
    if (kind === 'failed' || kind === 'buried') fail(message);
  }
  return new Worker(hf, queues, handler, { concurrency: slots, onEvent });
}

/** Milliseconds, of one run at a time. */
async function percentiles(samples, secondsOfOne) {
  const times = [];
  for (let i = 0; i < samples; ++i) {
    await sleep(10);
    times.push(1000 * (await secondsOfOne()));
  }
  times.sort((x, y) => x - y);
  return { p50: times[samples >> 1], p99: times[Math.floor(samples * 0.99)] };
}

/** `add` starts a chain for each number. The first tenth warms up the JIT compiler. */
async function measureChains(add, tally, total, samples) {
  const run = (count) => tally.time(count, () => inChunks(count, 100, add));
  await run(Math.ceil(total / 10));
  const rate = total / (await run(total));
  return { rate, ...(await percentiles(samples, () => run(1))) };
}

function holdfastChains(step, ...sizes) {
  const tally = new Tally();
  async function chain(job) {
    let value = job.data;
    for (const name of STEPS) value = await step(job, name, value);
    assert.equal(value, job.data + STEPS.length);
  }
  work('chain', chain, tally);
  for (const name of STEPS) work(name, async ({ data }) => data + 1);
  return measureChains((items) => hf.enqueueMany('chain', items), tally, ...sizes);
}

async function bullmq(...sizes) {
  const library = await import('bullmq');
  const [host, port] = address.split(':');
  const connection = { host, port: Number(port) };
  const tally = new Tally();
  const start = (name, handler) =>
    new library.Worker(name, handler, { connection, concurrency }).on('failed', (_, e) => fail(e));
  const input = async (job) => Object.values(await job.getChildrenValues())[0];
  start(STEPS[0], async ({ data }) => data + 1);
  for (const name of STEPS.slice(1)) start(name, async (job) => (await input(job)) + 1);
  const check = async (job) => assert.equal(await input(job), job.data + STEPS.length);
  start('chain', check).on('completed', tally.done);
  const opts = { removeOnComplete: true };
  // In a flow, each step is the child of the next one.
  const flow = (data) =>
    [...STEPS, 'chain'].reduce(
      (children, name) => [{ name, queueName: name, data, opts, children }],
      [],
    );
  const flows = new library.FlowProducer({ connection });
  return measureChains((items) => flows.addBulk(items.flatMap(flow)), tally, ...sizes);
}

/** Each root has three generations below it. */
async function narrow(total) {
  const queues = range(4).map((depth) => `depth-${depth}`);
  for (const queue of queues) await hf.updateQueue(queue, { maxJobs: 10 });
  const tally = new Tally();
  async function descend(job) {
    const depth = queues.indexOf(job.queue);
    const height = depth === 3 ? 0 : 1 + (await job.call(queues[depth + 1], 0));
    assert.equal(height, 3 - depth);
    return height;
  }
  work(queues, descend, tally, 1);
  const isFull = (error) => (error.reason === 'QUEUE_FULL_JOBS' ? false : fail(error));
  const add = () => until(() => hf.enqueue(queues[0], 0).catch(isFull));
  return { seconds: await tally.time(4 * total, () => inChunks(total, 1, add)) };
}

/** Roots that make `count` calls, one after the other. */
async function calls(count, samples) {
  const tally = new Tally();
  async function caller(job) {
    for (let i = 0; i < count; ++i) assert.equal(await job.call('callee', i), i);
  }
  work('caller', caller, tally);
  work('callee', async ({ data }) => data);
  return percentiles(samples, () => tally.time(1, () => hf.enqueue('caller', 0)));
}

function startFan(branches, leaves, tally) {
  const sum = (values) => values.reduce((x, y) => x + y);
  const root = async (job) =>
    assert.equal(sum(await job.map('branch', range(branches))), branches * leaves);
  work('root', root, tally);
  work('branch', async (job) => sum(await job.map('leaf', range(leaves))));
}

/** Leaves per second, including their enqueues. */
async function fan(branches, leaves) {
  const [roots, plain, total] = [new Tally(), new Tally(), branches * leaves];
  startFan(branches, leaves, roots);
  work('leaf', async () => 1, plain);
  const runPlain = (count) =>
    plain.time(count, () => inChunks(count, leaves, (items) => hf.enqueueMany('leaf', items)));
  await runPlain(Math.ceil(total / 10));
  return {
    plain: total / (await runPlain(total)),
    fan: total / (await roots.time(1, () => hf.enqueue('root', 0))),
  };
}

const countsOf = async (queue) => (await hf.getQueue(queue)).counts;

/** The leaves have no worker, so the cancel has to remove all of them. */
async function cancel(branches, leaves) {
  for (const queue of FAN) await hf.updateQueue(queue, {});
  startFan(branches, leaves);
  const root = await hf.enqueue('root', 0);
  await until(async () => (await countsOf('leaf')).ready === branches * leaves);
  const isEmpty = (counts) =>
    counts.ready + counts.delayed + counts.reserved + counts.buried + counts.bytes === 0;
  const allEmpty = async () => (await Promise.all(FAN.map(countsOf))).every(isEmpty);
  return { seconds: await seconds(() => hf.cancelJob(root).then(() => until(allEmpty))) };
}

/** Leaves `total` jobs waiting in each of two queues. */
async function fill(total, isSuspended) {
  await hf.updateQueue('children', {});
  if (isSuspended) work('parents', (job) => job.call('children', job.data), undefined, 1000);
  await inChunks(total, 1000, async (items) => {
    await hf.enqueueMany('parents', items, isSuspended ? {} : { delay: '30d' });
    if (!isSuspended) await hf.enqueueMany('children', items);
  });
  await until(async () => (await countsOf('children')).ready === total);
  assert.equal((await countsOf('parents'))[isSuspended ? 'suspended' : 'delayed'], total);
  return {};
}

const LOADS = {
  children: (...sizes) => holdfastChains((job, name, value) => job.call(name, value), ...sizes),
  steps: (...sizes) =>
    holdfastChains((job, name, value) => job.step(name, () => value + 1), ...sizes),
  bullmq,
  narrow,
  calls,
  fan,
  cancel,
  delayed: (total) => fill(total, false),
  suspended: (total) => fill(total, true),
};
console.log(JSON.stringify(await LOADS[load](...numbers)));
process.exit(0);
