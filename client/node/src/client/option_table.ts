// Generated from queue/model/option_table.h by tools/options/generate.py. Do not edit.

import type { Span } from '../model/duration';
import type { OptionKind, RateLimit } from './option_kinds';
import type { RetryPolicy } from './retry_policy';

/** The options of a queue. 0 means the default. */
export interface QueueOptions {
  /** Lease of jobs that are enqueued without one. */
  defaultLease?: Span;
  retryPolicy?: RetryPolicy;
  /** Time to live of jobs that are enqueued without one; 0: no limit. */
  ttl?: Span;
  /** What happens to jobs whose time to live ends. */
  expiryAction?: 'bury' | 'delete';
  /** Maximum number of jobs; 0: no limit. */
  maxJobs?: number;
  /** Maximum size of all jobs; 0: no limit. */
  maxBytes?: number;
  /** Maximum number of jobs that are reserved at once; 0: no limit. */
  maxReserved?: number;
  /** How long the queue remembers dedup keys. */
  dedupWindow?: Span;
  maxRate?: RateLimit;
  /** Warn when a job has been ready for longer; 0: use the nodes' setting. */
  alertAge?: Span;
  /** Maximum number of jobs of one group that are reserved at once; 0: no limit. */
  groupMaxReserved?: number;
  /** After a failure, the group goes on, waits for the retry, or also stops at a burial. */
  groupFailure?: 'next' | 'wait' | 'stop';
  groupMaxRate?: RateLimit;
  /** Hand out consecutive jobs of one group together, one run at a time. */
  groupRuns?: boolean;
  /** Send jobs that run out of attempts or expire to this queue; empty: bury them. */
  deadLetterQueue?: string;
  /** How long to keep a record of each finished job; 0: keep none. */
  keepFinished?: Span;
  /** Maximum number of records of finished jobs; 0: the default. */
  keepFinishedMaxJobs?: number;
  /** Maximum size of all records of finished jobs; 0: the default. */
  keepFinishedMaxBytes?: number;
  /** Text for people and programs. An update replaces the labels as a whole. */
  labels?: Record<string, string>;
  /** Do not create a missing dead letter queue; its letters come back to this queue. */
  deadLetterMustExist?: boolean;
  /** Pass on dead letters that run out of attempts here, instead of burying them. */
  deadLetterChain?: boolean;
  /** A cancel ends a running job at once, or waits until its handler has stopped. With auto, it
   * waits if the queue is ordered or limits its reserved jobs. */
  cancelMode?: 'now' | 'wait' | 'auto';
  /** After this many attempts, a job returns to the back of the queue; 0: never. */
  backAfterAttempts?: number;
  /** A group with this many reserved jobs lets less busy ones go first; 0: never. */
  groupBalance?: number;
  /** Maximum number of jobs of one group; 0: no limit. */
  groupMaxJobs?: number;
}

/** @internal */
export const OPTION_TABLE: Readonly<Record<keyof QueueOptions, OptionKind>> = {
  defaultLease: {
    kind: 'duration',
    field: 'default_lease',
    minMs: 1,
    maxMs: 2592000000,
    defaultMs: 60000,
  },
  retryPolicy: {
    kind: 'retry',
    field: 'retry_policy',
  },
  ttl: {
    kind: 'duration',
    field: 'ttl',
    minMs: 1,
    maxMs: 315360000000,
    defaultMs: 0,
  },
  expiryAction: {
    kind: 'choice',
    field: 'expiry_action',
    words: ['bury', 'delete'],
    default: 0,
  },
  maxJobs: {
    kind: 'count',
    field: 'max_jobs',
    max: 9007199254740991,
    default: 0,
  },
  maxBytes: {
    kind: 'count',
    field: 'max_bytes',
    max: 9007199254740991,
    default: 0,
  },
  maxReserved: {
    kind: 'count',
    field: 'max_reserved',
    max: 9007199254740991,
    default: 0,
  },
  dedupWindow: {
    kind: 'duration',
    field: 'dedup_window',
    minMs: 0,
    maxMs: 2592000000,
    defaultMs: 300000,
  },
  maxRate: {
    kind: 'rate',
    field: 'max_rate',
  },
  alertAge: {
    kind: 'duration',
    field: 'alert_age',
    minMs: 1,
    maxMs: 315360000000,
    defaultMs: 0,
  },
  groupMaxReserved: {
    kind: 'count',
    field: 'group_max_reserved',
    max: 9007199254740991,
    default: 0,
  },
  groupFailure: {
    kind: 'choice',
    field: 'group_failure',
    words: ['next', 'wait', 'stop'],
    default: 0,
  },
  groupMaxRate: {
    kind: 'rate',
    field: 'group_max_rate',
  },
  groupRuns: {
    kind: 'bool',
    field: 'group_runs',
  },
  deadLetterQueue: {
    kind: 'text',
    field: 'dead_letter_queue',
    bytesMax: 200,
    isQueueName: true,
  },
  keepFinished: {
    kind: 'duration',
    field: 'keep_finished',
    minMs: 1000,
    maxMs: 7776000000,
    defaultMs: 0,
  },
  keepFinishedMaxJobs: {
    kind: 'count',
    field: 'keep_finished_max_jobs',
    max: 9007199254740991,
    default: 1000000,
  },
  keepFinishedMaxBytes: {
    kind: 'count',
    field: 'keep_finished_max_bytes',
    max: 9007199254740991,
    default: 1073741824,
  },
  labels: {
    kind: 'labels',
    field: 'labels',
  },
  deadLetterMustExist: {
    kind: 'bool',
    field: 'dead_letter_must_exist',
  },
  deadLetterChain: {
    kind: 'bool',
    field: 'dead_letter_chain',
  },
  cancelMode: {
    kind: 'choice',
    field: 'cancel_mode',
    words: ['now', 'wait', 'auto'],
    default: 2,
  },
  backAfterAttempts: {
    kind: 'count',
    field: 'back_after_attempts',
    max: 9007199254740991,
    default: 0,
  },
  groupBalance: {
    kind: 'count',
    field: 'group_balance',
    max: 9007199254740991,
    default: 0,
  },
  groupMaxJobs: {
    kind: 'count',
    field: 'group_max_jobs',
    max: 9007199254740991,
    default: 0,
  },
};
