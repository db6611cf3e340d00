// What programs import.

export type { Batch } from './client/batch';
export type { BatchOptions } from './client/calls/batches';
export type { CallOptions, MapOptions } from './job/workflow/calls';
export { ChildFailed } from './job/workflow/child_failed';
export { Client } from './client/client';
export type { ClientOptions } from './client/client_options';
export { type Codec, TypedJson } from './model/codec';
export type { TlsOptions, Token } from './transport/credentials';
export type { Span } from './model/duration';
export type { EnvironmentOptions } from './client/environment';
export {
  HoldfastError,
  type HoldfastErrorOptions,
  LeaseLost,
  QueueFull,
  TooLarge,
  Unavailable,
} from './model/errors';
export type { HoldfastEvent } from './job/events';
export type { FailureRecord } from './job/failures';
export { FakeHoldfast, type DrainOptions } from './testing/fake_holdfast';
export type { FollowUp, FollowUpOptions } from './model/follow_ups';
export type { GroupInfo, ListGroupsOptions, UpdateGroupOptions } from './client/calls/groups';
export type { CallHandle, CancellableHandle, Handle } from './job/workflow/handle';
export type { Handler } from './job/handler';
export type { EditJobOptions, GetJobOptions, ListJobsOptions } from './client/calls/history';
export { Item } from './model/item';
export type { Job } from './job/job';
export type {
  CompleteOptions,
  KickOptions,
  ReleaseOptions,
  ReserveOptions,
} from './client/calls/jobs';
export type { JobInfo, JobOutcome, Progress } from './job/job_info';
export type { ChildKey, JobKey } from './model/job_key';
export type { EnqueueOptions } from './model/job_spec';
export type { JobsHandler, JobsWorkerOptions } from './worker/jobs_handler';
export type { Lease } from './job/lease_argument';
export type { RequestOf, ResponseOf, UnaryMethod } from './transport/methods';
export type { Middleware } from './job/middleware';
export { Outbox, type OutboxJobOptions, type OutboxOptions } from './client/outbox';
export type { OutboxTransaction, PgClient } from './client/transactions';
export type { PendingJob } from './client/pending_jobs';
export type { EnqueueResult } from './client/producer';
export type { PushOptions, RotatePushSecretOptions } from './client/calls/push';
export type {
  IronMqQueue,
  PushInfo,
  PushProgress,
  PushSecret,
  PushStatus,
  SubscriberActivity,
  SubscriberBacklog,
  Subscription,
} from './model/push_info';
export type {
  JobState,
  PurgeOptions,
  QueueCounts,
  QueueInfo,
  QueueOptions,
  RateLimit,
  UpdateQueueOptions,
} from './client/calls/queues';
export type { RetryPolicy } from './client/retry_policy';
export type { ScheduleInfo, ScheduleOptions, Timing } from './client/calls/schedules';
export { ReceiveTimeout } from './job/workflow/receive_timeout';
export { StepFailed, registerErrors } from './job/workflow/step_errors';
export type { ListWorkflowsOptions, SendOptions, StepInfo } from './client/calls/steps';
export type { Match, MatchValue, Subscriber, SubscriberInfo } from './model/subscribers';
export { type Task, TaskFailed } from './model/task_info';
export type { TaskJobState, TaskOptions } from './client/task_spec';
export {
  type TemporaryNode,
  type TemporaryNodeOptions,
  startTemporaryNode,
} from './testing/temporary_node';
export { DrainError, type DrainResult, type NodeDrainOptions } from './testing/test_clock';
export type { OpenTelemetryApi } from './job/tracing';
export type { JobEnvelope, TypedAttribute } from './model/typed_attributes';
export { Bury, Retry, type RetryOptions, Skip, Snooze, type SnoozeOptions } from './model/verdicts';
export { JobFailed, ResultLost, WaitTimeout } from './client/wait_errors';
export type { EnqueueAndWaitOptions, WaitForProgressOptions, WaitOptions } from './client/waits';
export { Worker, type WorkerStatus } from './worker/worker';
export type { WorkerOptions } from './worker/worker_options';
export type { BatchInfo, JobOrigin } from './model/workflow_info';
export type { Backoff } from './worker/backoff';
