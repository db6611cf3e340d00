// Connects to Holdfast's nodes, and moves to the next one after an error.

import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import grpc from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';

const { QUEUE_NODES = '127.0.0.1:7400', QUEUE_CA, QUEUE_TOKEN } = process.env;
const REJECTIONS = [
  'ABORTED',
  'INVALID_ARGUMENT',
  'NOT_FOUND',
  'PERMISSION_DENIED',
  'UNAUTHENTICATED',
];

const proto = loadSync(`${import.meta.dirname}/basic.proto`, { defaults: true });
const { JobQueue } = grpc.loadPackageDefinition(proto).holdfast.basic.v1;
const security = QUEUE_CA
  ? grpc.credentials.createSsl(readFileSync(QUEUE_CA))
  : grpc.credentials.createInsecure();
// Without pings, a worker would wait at a frozen node forever.
const options = { 'grpc.keepalive_time_ms': 10_000 };
const clients = QUEUE_NODES.split(',').map((address) => new JobQueue(address, security, options));

export const metadata = new grpc.Metadata();
if (QUEUE_TOKEN) metadata.set('authorization', `Bearer ${QUEUE_TOKEN}`);

/** Runs call(client) at one node after another, until it resolves or Holdfast rejects it. */
export async function repeat(call) {
  for (;;) {
    const [client] = clients;
    try {
      // A frozen node accepts a connection but never responds, and gRPC has no timeout for that.
      await promisify(client.waitForReady).call(client, Date.now() + 2000);
      return await call(client);
    } catch (error) {
      // A proxy can send these codes too, but only Holdfast adds details.
      const hasDetails = error.metadata?.get('grpc-status-details-bin').length;
      if (REJECTIONS.includes(grpc.status[error.code]) && hasDetails) throw error;
      console.error('trying the next node after', error.message);
      clients.push(clients.shift());
      await sleep(1000);
    }
  }
}

/** Repeats Enqueue, Delete or Fail until Holdfast responds. */
export function call(method, request) {
  return repeat((client) =>
    promisify(client[method]).call(client, request, metadata, { deadline: Date.now() + 15_000 }),
  );
}
