// What a worker tells a node about itself: which jobs it wants, and how it is doing.

import { isMainThread } from 'node:worker_threads';
import { toDuration } from '../model/duration';
import {
  OnDisconnect,
  type SkippedQueues,
  type Subscribe,
  WorkRequest,
  type WorkerHealth,
} from '../generated/holdfast/v1/work';
import { identity } from '../model/identity';
import type { Owner } from '../job/renewal/renewal_messages';
import type { Limits, RunningJobs } from './running_jobs';
import type { WorkStream } from './work_stream';

interface Wishes {
  name: string;
  queues: string[];
  leaseMs: number;
  onDisconnect: 'expire' | 'release';
}

export function subscribeMessage(wishes: Wishes): Subscribe {
  const { name, queues, leaseMs } = wishes;
  const release = wishes.onDisconnect === 'release';
  const onDisconnect = release ? OnDisconnect.RELEASE : OnDisconnect.EXPIRE;
  const lease = leaseMs > 0 ? toDuration(leaseMs) : undefined;
  return { queues, lease, onDisconnect, worker: identity(name) };
}

/** What the renewal thread needs to act for a worker whose event loop stays blocked. */
export function ownerOf(
  wishes: Wishes & Limits,
  running: RunningJobs,
  process: 'keep' | 'kill',
): Owner {
  const { name, timeoutMs, graceMs } = wishes;
  return {
    name,
    limitMs: timeoutMs + graceMs,
    timedOut: running.timeoutError().message,
    killAfterMs: process === 'kill' && isMainThread ? graceMs : Infinity,
    subscription: WorkRequest.encode({ subscribe: subscribeMessage(wishes) }).finish(),
  };
}

/** The list to send on the stream. Undefined: its node is up to date. */
export function skipNews(stream: WorkStream, queues: string[]): SkippedQueues | undefined {
  const skipped = queues.join(' ');
  if (stream.skipped === skipped) return undefined;
  stream.skipped = skipped;
  return { queues };
}

/** The report to send on the stream. Undefined: its node is up to date. */
export function healthNews(stream: WorkStream, running: RunningJobs): WorkerHealth | undefined {
  if (stream.abandoned === running.abandoned.size) return undefined;
  stream.abandoned = running.abandoned.size;
  return { abandonedHandlers: stream.abandoned, stuck: running.stuck };
}
