// Handles jobs until SIGTERM: worker.mjs QUEUE...

import { on } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { call, metadata, queue, repeat } from './nodes.mjs';

/** Put your work here. It may take long, and an exception fails the job. */
async function handle(job) {
  console.log('started', job.id);
  await sleep(1000 * JSON.parse(job.body));
  console.log('finished', job.id);
}

const request = { queues: process.argv.slice(2), slots: Number(process.env.QUEUE_SLOTS ?? 1) };
const held = new Map(); // From each lease to the promise that its job is settled.
const stop = new AbortController();
process.on('SIGTERM', () => stop.abort());

async function run(job) {
  const [method, fields] = await handle(job).then(
    () => ['Delete', {}],
    (error) => ['Fail', { error: String(error) }],
  );
  await call(method, { ...fields, lease: job.lease, last: stop.signal.aborted }).catch((error) =>
    console.error('rejected:', error.message),
  );
  held.delete(job.lease);
}

async function awaitJobs() {
  while (held.size > 0) await Promise.all(held.values());
}

/** Reads one Reserve call, until it ends or SIGTERM cancels it. */
async function reserve() {
  // A frozen node accepts a connection but never responds, and grpc-js has no timeout for that.
  await promisify(queue.waitForReady).call(queue, Date.now() + 5000);
  const stream = queue.Reserve({ ...request, leases: [...held.keys()] }, metadata);
  let cancelled = false;
  async function cancel() {
    if (!request.previousCall) await awaitJobs(); // Only this call can keep them.
    cancelled = true;
    stream.cancel();
  }
  try {
    // Unlike a loop over the stream itself, on() keeps all jobs that arrived before an error.
    for await (const [response] of on(stream, 'data', { close: ['end'] })) {
      request.previousCall = response.call;
      for (const job of response.jobs) held.set(job.lease, run(job));
      if (request.stopping) continue;
      // A cancel before the first response would lose the call's name.
      if (stop.signal.aborted) cancel();
      else stop.signal.onabort = cancel;
    }
  } catch (error) {
    if (!cancelled) throw error;
  }
}

async function work() {
  // A call has no name below feature level 10, so no new call can take its jobs over.
  if (!request.previousCall) await awaitJobs();
  request.stopping = stop.signal.aborted;
  if (request.stopping && !request.previousCall) return;
  await reserve().catch((error) => {
    // A stopping worker without jobs does not wait for a node.
    if (!request.stopping || held.size > 0) throw error;
  });
}

try {
  while (!request.stopping) await repeat(work);
} finally {
  await awaitJobs();
}
