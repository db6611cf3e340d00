// What programs import.

export { Client, type ClientOptions } from './client';
export type { TlsOptions, Token } from './credentials';
export type { Span } from './duration';
export {
  HoldfastError,
  type HoldfastErrorOptions,
  LeaseLost,
  QueueFull,
  TooLarge,
  Unavailable,
} from './errors';
export type { HoldfastEvent } from './events';
export type { FailureRecord } from './failures';
export { FakeHoldfast, type DrainOptions } from './fake_holdfast';
export type { Handler, Middleware } from './handler';
export type { Job } from './job';
export type { JobInfo, Lease, ReleaseOptions, ReserveOptions } from './job_commands';
export type { EnqueueOptions } from './job_spec';
export type {
  JobState,
  QueueCounts,
  QueueInfo,
  QueueOptions,
  RateLimit,
  RetryPolicy,
} from './queue_commands';
export type { ScheduleInfo, ScheduleOptions, Timing } from './schedule_commands';
export { Bury, Retry, type RetryOptions, Return } from './verdicts';
export { Worker, type WorkerOptions, type WorkerStatus } from './worker';
export type { Backoff } from './backoff';
