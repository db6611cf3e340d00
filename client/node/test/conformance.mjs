// The Node client's part in the conformance suite of tests/clients, which describes it.
//
//   node test/conformance.mjs ROLE ENDPOINTS QUEUE

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { Client, FakeHoldfast, Worker } from 'holdfast';
import { endings } from './conformance/endings.mjs';
import { drive, hoard, pair, plain, say, serve } from './conformance/features.mjs';
import { warn } from './conformance/warnings.mjs';

const SLOW_MS = 3_000; // longer than the suite's lease
const EVENTS = { done: 'done', failed: 'failed', buried: 'failed', lease_lost: 'lost' };

// The kinds of tests/clients/endings.py.
const ENDINGS = {
  hang: () => new Promise(() => {}),
  give_up: (signal) => once(signal, 'abort'),
  caused: () => Promise.reject(new Error('outer', { cause: new Error('inner') })),
  garbled: () => Promise.reject(new Error(`garbled \ud800${'x'.repeat(80 << 20)}`)),
  // Not a tail call, which Bun would run without end.
  overflow: () => [ENDINGS.overflow()],
  throw_object: () => Promise.reject({ why: 'no such user' }),
  throw_nothing: () => Promise.reject(),
  several: () => Promise.any(['first', 'second'].map((text) => Promise.reject(new Error(text)))),
  future: () => ({ then: (_, reject) => setTimeout(reject, 1, new Error('later')) }),
  *generator() {},
};

function report({ kind, message, job }) {
  if (job === undefined) console.error(kind, message);
  else if (kind in EVENTS) say(EVENTS[kind], { n: job.data.n, attempt: job.attempt });
}

function block(ms) {
  const end = performance.now() + ms;
  while (performance.now() < end);
}

async function handle({ data, attempt, signal }) {
  say('start', { n: data.n, attempt });
  if (data.kind in ENDINGS) return ENDINGS[data.kind](signal);
  if (data.kind === 'slow') block(SLOW_MS);
  else await pause(data.ms);
  if (data.kind === 'poison' || (data.kind === 'fail_once' && attempt === 1)) {
    throw new Error(`${data.kind} in attempt ${attempt}`);
  }
}

async function enqueue(client, queue) {
  for await (const line of createInterface({ input: process.stdin })) {
    const data = JSON.parse(line);
    client.enqueue(queue, data).then(
      (id) => say('added', { n: data.n, id: String(id) }),
      (error) => console.error(`job ${data.n}: ${error.message}`),
    );
  }
}

async function cycle(client) {
  for await (const line of createInterface({ input: process.stdin })) {
    const data = JSON.parse(line);
    await client.enqueue(data.queue, data);
    const [job] = await client.reserve(data.queue);
    await client.delete(job);
    say('done', { n: job.data.n });
  }
}

async function simulate(fake, queue) {
  await fake.updateQueue(queue, {
    retryPolicy: { maxAttempts: 8, backoffMin: 100, backoffMax: '1s' },
  });
  const worker = new Worker(fake, queue, (job) => {
    const { n, kind } = job.data;
    say('start', { n });
    if (kind === 'slow' && job.attempt === 1) fake.expireLease(job);
    const fails = kind === 'poison' || (kind === 'fail_once' && job.attempt === 1);
    say(fails ? 'failed' : job.signal.aborted ? 'lost' : 'done', { n });
    if (fails) throw new Error(kind);
  });
  for await (const line of createInterface({ input: process.stdin })) {
    const data = JSON.parse(line);
    fake.disconnect();
    await assert.rejects(fake.enqueue(queue, data), { name: 'Unavailable' });
    fake.connect();
    say('added', { n: data.n, id: await fake.enqueue(queue, data) });
    while ((await fake.drain(worker, { retry: true })) > 0) fake.advance('1s');
  }
  const { totalEnqueued, totalTimeouts, ...counts } = (await fake.getQueue(queue)).counts;
  say('counts', { ...counts, total_enqueued: totalEnqueued, total_timeouts: totalTimeouts });
}

const [role, endpoints, queue] = process.argv.slice(2);
const options = { timeout: '60s', onEvent: role === 'warn' ? undefined : report };
const client =
  endpoints === 'environment' ? Client.fromEnvironment(options) : new Client(endpoints, options);
if (role === 'fake') {
  await simulate(new FakeHoldfast(), queue);
} else if (role === 'enqueue') {
  await enqueue(client, queue);
} else if (role === 'cycle') {
  await cycle(client);
} else if (role === 'drive') {
  await drive(client, queue, createInterface({ input: process.stdin }));
} else if (role === 'warn') {
  await warn(client, createInterface({ input: process.stdin }));
} else if (role === 'unique') {
  const { id, duplicate } = await client.enqueueWithResult(queue, '', { dedupKey: 'key' });
  console.log(JSON.stringify({ id, duplicate }));
} else {
  const limits = role === 'hurry' ? { timeout: '2s', timeoutGrace: '500ms' } : {};
  const work = () => new Worker(client, queue, handle, { concurrency: 8, ...limits });
  const worker = ({ serve, endings, plain, pair, hoard }[role] ?? work)(client, queue);
  const running = worker.run({ handleSignals: true });
  if (role === 'plain') say('defaults', { timeout_s: worker.lanes[0].timeoutMs / 1_000 });
  await running;
}
await client.close();
