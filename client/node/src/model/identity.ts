// How this process appears in the list of workers.

import { hostname } from 'node:os';
import { toTimestamp } from './duration';
import type { WorkerIdentity } from '../generated/holdfast/v1/job';
import { VERSION } from '../generated/version';
import { performance } from './real_time';

export function defaultName(): string {
  return `${hostname()}:${process.pid}`;
}

export function identity(name = defaultName()): WorkerIdentity {
  const startTime = toTimestamp(performance.timeOrigin);
  return { name, version: `holdfast-node/${VERSION}`, startTime };
}
