// Connects to Holdfast's nodes, and repeats calls.

import { lookup } from 'node:dns/promises';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import grpc from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';

const { QUEUE_NODES = '127.0.0.1:7400', QUEUE_CA, QUEUE_TOKEN } = process.env;
const FINAL = ['ABORTED', 'INVALID_ARGUMENT', 'NOT_FOUND', 'PERMISSION_DENIED', 'UNAUTHENTICATED'];
// grpc-js has no health checks. A node that cannot serve responds with UNAVAILABLE.
const CONFIG = `{"loadBalancingConfig": [{"round_robin": {}}],
  "methodConfig": [{"name": [{}], "retryPolicy": {"maxAttempts": 5, "initialBackoff": "0.2s",
    "maxBackoff": "1s", "backoffMultiplier": 2, "retryableStatusCodes": ["UNAVAILABLE"]}}]}`;
const options = {
  'grpc.service_config': CONFIG,
  'grpc.max_receive_message_length': -1,
  'grpc.keepalive_time_ms': 10_000, // Without pings, a worker would wait at a frozen node forever.
  'grpc.max_reconnect_backoff_ms': 5000,
};

let target = QUEUE_NODES;
if (target.includes(',')) {
  // A list needs IP addresses, and one name that is in every node's certificate.
  const addresses = target.split(',').map(async (node) => {
    const [host, port] = node.split(':');
    return `${(await lookup(host, 4)).address}:${port}`;
  });
  target = `ipv4:${(await Promise.all(addresses)).join(',')}`;
  options['grpc.ssl_target_name_override'] = 'localhost';
}

const proto = loadSync(`${import.meta.dirname}/basic.proto`, { defaults: true });
const { JobQueue } = grpc.loadPackageDefinition(proto).holdfast.basic.v1;
const security = QUEUE_CA
  ? grpc.credentials.createSsl(readFileSync(QUEUE_CA))
  : grpc.credentials.createInsecure();
export const queue = new JobQueue(target, security, options);

export const metadata = new grpc.Metadata();
if (QUEUE_TOKEN) metadata.set('authorization', `Bearer ${QUEUE_TOKEN}`);

/** Goes on after gRPC's five attempts, until attempt() resolves or Holdfast rejects it. */
export async function repeat(attempt) {
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      // A proxy can send these codes too, but only Holdfast adds details.
      const hasDetails = error.metadata?.get('grpc-status-details-bin').length;
      if (FINAL.includes(grpc.status[error.code]) && hasDetails) throw error;
      console.error('trying again after', error.message);
      await sleep(1000);
    }
  }
}

/** Repeats Enqueue, Delete or Fail, with a deadline for each try. */
export function call(method, request) {
  return repeat(() =>
    promisify(queue[method]).call(queue, request, metadata, { deadline: Date.now() + 15_000 }),
  );
}
