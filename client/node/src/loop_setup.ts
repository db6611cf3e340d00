// What a Worker passes to its WorkLoop: the checked options.

import type { RetryRules } from './backoff';
import type { ChildPool } from './child_pool';
import type { Report } from './events';
import type { Handler } from './handler';
import type { Encoder } from './item';
import type { Limits } from './running_jobs';

export interface LoopSetup extends Limits {
  handler: Handler;
  /** Runs the handler, with the option `processes`. */
  pool: ChildPool | undefined;
  encoder: Encoder;
  rules: RetryRules;
  report: Report;
  onOver: () => void;
  name: string;
  queues: string[];
  prefetch: number;
  leaseMs: number;
  stopTimeoutMs: number;
  onDisconnect: 'expire' | 'release';
}
