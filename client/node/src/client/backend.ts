// What stands behind a Client: a cluster, or the fake.

import type { Job } from '../job/job';
import type { Reporter } from '../job/progress';
import type { Leases } from '../job/renewal/leases';
import type { Nodes, Service } from '../transport/nodes';
import type { PendingJobs } from './pending_jobs';
import type { Watch } from './waits';

/** A Worker, as its client sees it. */
export interface ClientWorker {
  close(): Promise<void>;
}

/** What the workers of one client share. */
export interface WorkerLink {
  nodes: Nodes;
  leases: Leases;
}

export interface Backend {
  readonly service: Service;
  /** Starts one wait for a job. */
  watch(): Watch;
  /** @internal */
  pendingJobs(): PendingJobs;
  /** Takes the progress of a job that the program has reserved. */
  reporterOf(job: Job): Reporter;
  /** Undefined: the backend runs the worker's handler itself. Throws if it cannot. */
  admit(worker: ClientWorker): WorkerLink | undefined;
  close(): Promise<void> | void;
}
