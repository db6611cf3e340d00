// What a worker tells a node about itself: which jobs it wants, and how it is doing.

import { toDuration } from './duration';
import {
  OnDisconnect,
  type Subscribe,
  WorkRequest,
  type WorkerHealth,
} from './generated/holdfast/v1/work';
import { identity } from './identity';
import type { RunningJobs } from './running_jobs';
import type { WorkStream } from './work_stream';

interface Wishes {
  name: string;
  queues: string[];
  leaseMs: number;
  onDisconnect: 'expire' | 'release';
}

export function subscribeMessage(wishes: Wishes, credits: number): Subscribe {
  const { name, queues, leaseMs } = wishes;
  const release = wishes.onDisconnect === 'release';
  const onDisconnect = release ? OnDisconnect.RELEASE : OnDisconnect.EXPIRE;
  const lease = leaseMs > 0 ? toDuration(leaseMs) : undefined;
  return { queues, credits, lease, onDisconnect, worker: identity(name) };
}

/** An encoded WorkRequest that subscribes without credits. */
export function idleSubscription(wishes: Wishes): Uint8Array {
  return WorkRequest.encode({ subscribe: subscribeMessage(wishes, 0) }).finish();
}

/** The report to send on the stream. Undefined: its node is up to date. */
export function healthNews(stream: WorkStream, running: RunningJobs): WorkerHealth | undefined {
  if (stream.abandoned === running.abandoned.size) return undefined;
  stream.abandoned = running.abandoned.size;
  return { abandonedHandlers: stream.abandoned, stuck: running.stuck };
}
