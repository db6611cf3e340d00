// The backend of a Client that connects to real nodes.

import type { Job } from '../job/job';
import type { Reporter } from '../job/progress';
import type { Leases } from '../job/renewal/leases';
import type { Nodes } from '../transport/nodes';
import type { Backend, WorkerLink } from './backend';
import { reporterOf } from './calls/jobs';
import { PendingJobs } from './pending_jobs';
import { Polls } from './polls';
import type { Watch } from './waits';

export class ClusterBackend implements Backend {
  private polls: Polls | undefined;
  private pending: PendingJobs | undefined;
  private leases: Leases | undefined;

  /** `newLeases` runs for the first worker or pending job, so other clients have no table. */
  constructor(
    readonly service: Nodes,
    private readonly timeoutMs: number,
    private readonly newLeases: () => Leases,
  ) {}

  watch(): Watch {
    return (this.polls ??= new Polls(this.service, this.timeoutMs)).watch();
  }

  pendingJobs(): PendingJobs {
    return (this.pending ??= new PendingJobs(this.service, this.admit().leases));
  }

  reporterOf(job: Job): Reporter {
    return reporterOf(this.service, job);
  }

  admit(): WorkerLink {
    return { nodes: this.service, leases: (this.leases ??= this.newLeases()) };
  }

  async close(): Promise<void> {
    await this.pending?.close();
    this.service.close();
    await this.leases?.close();
  }
}
