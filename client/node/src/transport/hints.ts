// What a node says about the leader of a queue. proto/README.md has the protocol.

import type { IncomingHttpHeaders } from 'node:http2';
import { type Endpoint, parseEndpoints, toText } from './endpoints';
import type { Lease } from '../generated/holdfast/v1/job';

export interface Hint {
  /** Undefined: stay at the node that gave the hint. */
  leader: Endpoint | undefined;
  cluster: string;
  shards: number;
}

interface Routed {
  queue?: string;
  queues?: string[];
  jobId?: bigint;
  lease?: Lease;
  leases?: Lease[];
}

const SETTLING = new Set(['delete', 'release', 'touch', 'bury', 'complete', 'addSteps']);

function toLeader(address: string): Endpoint | undefined {
  try {
    return parseEndpoints(address).find((endpoint) => toText(endpoint) === address);
  } catch {
    return undefined;
  }
}

/** Undefined: the node gave no hint, or a malformed one. */
export function readHint(headers: IncomingHttpHeaders): Hint | undefined {
  const address = headers['holdfast-leader'];
  if (typeof address !== 'string') return undefined;
  const cluster = headers['holdfast-cluster'];
  const shards = String(headers['holdfast-shards']);
  if (typeof cluster !== 'string' || !/^[1-9]\d{0,8}$/.test(shards)) return undefined;
  return { leader: toLeader(address), cluster, shards: Number(shards) };
}

/** The request's only queue, or the only shard of its leases. Undefined: it is not routed. */
export function keyOf(method: string, request: object, shards: number): string | undefined {
  const { jobId = 0, queue, queues = [], lease, leases = lease ? [lease] : [] } = request as Routed;
  if (method === 'enqueue') return queue;
  if (method === 'reserve') return queues.length === 1 ? queues[0] : undefined;
  if (method === 'listSteps') return `#${BigInt(jobId) % BigInt(shards)}`;
  if (!SETTLING.has(method)) return undefined;
  const found = new Set(leases.map((one) => BigInt(one.jobId ?? 0) % BigInt(shards)));
  return found.size === 1 ? `#${[...found].join()}` : undefined;
}
