// What a Worker passes to its WorkLoop: the checked options.

import type { RetryRules } from './backoff';
import type { ChildPool } from './child/child_pool';
import type { HoldfastError } from '../model/errors';
import type { Report } from '../job/events';
import type { Handler } from '../job/handler';
import type { JobHost } from '../job/job';
import type { JobsHandler } from './jobs_handler';
import type { Limits } from './running_jobs';
import type { Tracing } from '../job/tracing';

export interface OneJob {
  handler: Handler;
  maxJobs?: undefined;
}

export interface ManyJobs {
  handler: JobsHandler;
  around: Tracing['aroundJobs'];
  maxJobs: number;
  maxWaitMs: number;
  raw: boolean;
}

/** Some of a worker's queues, with their own slots and their own stream. */
export interface Lane extends Limits {
  calls: OneJob | ManyJobs;
  /** Runs the handler, with the option `processes`. */
  pool: ChildPool | undefined;
  host: JobHost;
  rules: RetryRules;
  report: Report;
  name: string;
  queues: string[];
  /** Its one queue is in `queueConcurrency`. */
  hasOwnSlots?: boolean;
  prefetch: number;
  leaseMs: number;
  stopTimeoutMs: number;
  onDisconnect: 'expire' | 'release';
}

export interface LoopSetup extends Lane {
  /** The loop cannot continue, and is about to stop. */
  onRefused: (error: HoldfastError) => void;
  onOver: () => void;
}
