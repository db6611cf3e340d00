// Puts the fake behind a Client, in place of a cluster.

import type { Backend } from '../client/backend';
import type { Watch } from '../client/waits';
import { JobState } from '../generated/holdfast/v1/job';
import type { Job } from '../job/job';
import type { Reporter } from '../job/progress';
import type { Lane, OneJob } from '../worker/loop_setup';
import type { Worker } from '../worker/worker';
import { notModelled } from './fake_modelled';
import type { FakeService } from './fake_service';
import type { FakeState } from './fake_state';
import { FakeWatch } from './fake_watch';

/** The methods of FakeHoldfast with which a wait runs jobs and moves the clock. */
interface Controls {
  drain(worker: Worker<never>, options: { retry: boolean }): Promise<number>;
  advance(ms: number): void;
}

/** Throws for a worker that the fake cannot run. */
export function laneOf<T>({ lanes }: Worker<T>): Lane & { calls: OneJob } {
  const [lane] = lanes;
  if (lane.calls.maxJobs !== undefined) throw notModelled('Worker.jobs');
  if (lanes.some((one) => one.hasOwnSlots)) throw notModelled('queueConcurrency');
  return { ...lane, calls: lane.calls };
}

export class FakeBackend implements Backend {
  /** The newest first. */
  private readonly workers: Worker<never>[] = [];

  constructor(
    private readonly state: FakeState,
    readonly service: FakeService,
    private readonly controls: Controls,
  ) {}

  watch(): Watch {
    return new FakeWatch(this.state, this.service, {
      drain: (queue) => {
        const open = this.workers.filter((one) => !one.status().state.startsWith('clos'));
        const worker = open.find(({ lanes }) => lanes[0].queues.includes(queue));
        return worker && this.controls.drain(worker, { retry: true });
      },
      advance: (ms) => this.controls.advance(ms),
    });
  }

  pendingJobs(): never {
    throw notModelled('pending jobs');
  }

  /** Keeps each progress at once. */
  reporterOf({ id, token }: Job): Reporter {
    const { state } = this;
    return {
      report: (progress) => {
        const job = state.jobs.get(id);
        if (!this.service.connected || job?.state !== JobState.RESERVED || job.token !== token)
          return;
        job.until = Math.max(job.until, state.now + job.leaseMs);
        state.history.report(job, progress, state.now);
        state.deliver();
      },
      extend: () => undefined,
    };
  }

  admit(worker: Worker<never>): undefined {
    laneOf(worker);
    this.workers.unshift(worker);
    return undefined;
  }

  close(): void {
    this.service.close();
  }
}
