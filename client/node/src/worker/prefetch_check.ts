// Warns when jobs of a queue with a rate limit wait in a worker.

import type { Job } from '../job/job';
import type { Service } from '../transport/nodes';
import { performance } from '../model/real_time';

const KNOWN_MS = 600_000;

export class PrefetchCheck {
  /** By queue of the worker. */
  private readonly askedAt = new Map<string, number>();

  constructor(private readonly service: Service) {}

  /** Takes a prefetched job that has no free slot. */
  waits(job: Job): void {
    const now = performance.now();
    if (now - (this.askedAt.get(job.queue) ?? -Infinity) < KNOWN_MS) return;
    this.askedAt.set(job.queue, now);
    this.service.call('getQueue', { name: job.queue }).then(
      ({ maxRate, groupMaxRate }) => {
        if (!maxRate?.jobs && !(job.group && groupMaxRate?.jobs)) return;
        job.logWarning('prefetch_with_rate', `Job ${job.id} waits for a slot in this worker.`);
      },
      // The token may lack the permission inspect.
      () => undefined,
    );
  }
}
