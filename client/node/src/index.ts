// What programs import.

export type { Batch } from './batch';
export type { BatchOptions } from './batch_commands';
export type { CallOptions } from './calls';
export { ChildFailed } from './child_failed';
export { Client } from './client';
export type { ClientOptions } from './client_options';
export { type Codec, TypedJson } from './codec';
export type { TlsOptions, Token } from './credentials';
export type { Span } from './duration';
export type { EnvironmentOptions } from './environment';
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
export type { FollowUp, FollowUpOptions } from './follow_ups';
export type { GroupInfo, ListGroupsOptions, UpdateGroupOptions } from './group_commands';
export type { Handle } from './handle';
export type { Handler } from './handler';
export type { ListJobsOptions } from './history_commands';
export { Item } from './item';
export type { Job } from './job';
export type { CompleteOptions, ReleaseOptions, ReserveOptions } from './job_commands';
export type { JobInfo, JobOutcome, Progress } from './job_info';
export type { ChildKey, JobKey } from './job_key';
export type { EnqueueOptions } from './job_spec';
export type { JobsHandler, JobsWorkerOptions } from './jobs_handler';
export type { Lease } from './lease_argument';
export type { RequestOf, ResponseOf, UnaryMethod } from './methods';
export type { Middleware } from './middleware';
export { Outbox, type OutboxJobOptions, type OutboxOptions, type PgClient } from './outbox';
export type { EnqueueResult } from './producer';
export type { PushOptions, RotatePushSecretOptions } from './push_commands';
export type {
  IronMqQueue,
  PushInfo,
  PushProgress,
  PushSecret,
  PushStatus,
  SubscriberActivity,
  SubscriberBacklog,
  Subscription,
} from './push_info';
export type {
  JobState,
  PurgeOptions,
  QueueCounts,
  QueueInfo,
  QueueOptions,
  RateLimit,
  UpdateQueueOptions,
} from './queue_commands';
export type { RetryPolicy } from './retry_policy';
export type { ScheduleInfo, ScheduleOptions, Timing } from './schedule_commands';
export type { StepInfo } from './step_commands';
export type { Match, MatchValue, Subscriber, SubscriberInfo } from './subscribers';
export { type Task, TaskFailed } from './task_info';
export type { TaskJobState, TaskOptions } from './task_spec';
export {
  type TemporaryNode,
  type TemporaryNodeOptions,
  startTemporaryNode,
} from './temporary_node';
export { DrainError, type DrainResult, type NodeDrainOptions } from './test_clock';
export type { OpenTelemetryApi } from './tracing';
export type { JobEnvelope, TypedAttribute } from './typed_attributes';
export {
  Bury,
  Retry,
  type RetryOptions,
  Return,
  Skip,
  Snooze,
  type SnoozeOptions,
} from './verdicts';
export { JobFailed, ResultLost, WaitTimeout } from './wait_errors';
export type { EnqueueAndWaitOptions, WaitForProgressOptions, WaitOptions } from './waits';
export { Worker, type WorkerStatus } from './worker';
export type { WorkerOptions } from './worker_options';
export type { BatchInfo, JobOrigin } from './workflow_info';
export type { Backoff } from './backoff';
