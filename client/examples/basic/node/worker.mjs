// Handles jobs until SIGTERM: worker.mjs QUEUE

import { on } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import grpc from '@grpc/grpc-js';
import { call, metadata, repeat } from './nodes.mjs';

/** Put your work here. It may take long, and an exception fails the job. */
async function handle(job) {
  console.log('started', job.id);
  await sleep(1000 * JSON.parse(job.body));
  console.log('finished', job.id);
}

let busy = false;
let stopping = false;
process.on('SIGTERM', () => {
  stopping = true;
  if (!busy) process.exit();
});

async function settle(method, request) {
  try {
    await call(method, { ...request, last: stopping }); // A stopping worker gets no further job.
  } catch (error) {
    if (error.code !== grpc.status.ABORTED) throw error;
    console.error('too late:', error.details);
  }
}

await repeat(async (client) => {
  const stream = client.Reserve({ queues: process.argv.slice(2) }, metadata);
  // Unlike a loop over the stream itself, on() keeps all jobs that arrived before an error.
  for await (const [response] of on(stream, 'data')) {
    for (const job of response.jobs) {
      busy = true;
      await handle(job).then(
        () => settle('Delete', { lease: job.lease }),
        (error) => settle('Fail', { lease: job.lease, error: String(error) }),
      );
      busy = false;
      if (stopping) process.exit();
    }
  }
});
