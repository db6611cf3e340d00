// Options of BullMQ, Bull, pg-boss and cron libraries that Holdfast lacks, and what to do instead.

import type { Hints } from './options';

const NONE = 'Holdfast has no such feature';
const RETRIES = 'retries belong to the queue: call updateQueue with retryPolicy';
const RETENTION =
  "a job is deleted when it is done, and buried when it has failed too often; to keep a record, set 'keepFinished' on the job or its queue";

const RETRY_NAMES = 'attempts backoff retryLimit retryDelay retryDelayMax retryBackoff';
const RETENTION_NAMES =
  'removeOnComplete removeOnFail deleteAfterSeconds deleteAfterDays deadLetter onComplete';
const TTL_NAMES = 'retentionSeconds retentionMinutes retentionHours retentionDays keepUntil';
const EXPIRE_NAMES = 'expireIn expireInSeconds expireInMinutes expireInHours heartbeatSeconds';

export const JOB_HINTS: Hints = {
  [RETRY_NAMES]: RETRIES,
  [RETENTION_NAMES]: RETENTION,
  [TTL_NAMES]: "use 'ttl'",
  [EXPIRE_NAMES]: "use 'lease', or the worker's 'timeout'",
  'jobId id singletonKey deduplication debounce useSingletonQueue': "use 'dedupKey'",
  'singletonSeconds singletonMinutes singletonHours singletonNextSlot':
    "use 'dedupKey' and 'dedupWindow'",
  startAfter: "use 'delay' or 'runAt'",
  'repeat repeatJobKey pattern cron every tz': 'call putSchedule',
  lifo: "use 'priority'",
  telemetry: "use the client's 'openTelemetry'",
  'parent failParentOnFailure continueParentOnFailure ignoreDependencyOnFailure': NONE,
  'removeDependencyOnFailure keepLogs stackTraceLimit sizeLimit timestamp prevMillis': NONE,
  db: NONE,
};

export const TIMING_HINTS: Hints = {
  'tz utc utcOffset': "use 'timeZone'",
  'pattern cronTime': "use 'cron'",
  immediately: 'call runSchedule',
  key: "the schedule's name tells schedules apart",
  startDate: "use 'start'",
  'endDate currentDate limit count offset': NONE,
};

export const WORKER_HINTS: Hints = {
  'connection prefix': 'the first argument, a Client, is the connection',
  'teamSize teamConcurrency localConcurrency': "use 'concurrency'",
  'batchSize batch maxJobs maxWait': "call Worker.jobs, with 'maxJobs' and 'maxWait'",
  limiter: 'call updateQueue with maxRate',
  'lockDuration lockRenewTime stalledInterval': "use 'lease'",
  'attempts maxStalledCount maxStartedAttempts retryLimit': "use 'maxAttempts'",
  settings: "use 'backoff'",
  'useWorkerThreads workerForkOptions workerThreadsOptions': "use 'processes'",
  autorun: 'a worker starts when it is created',
  metrics: "use 'middleware' or 'onEvent'",
  telemetry: "use the client's 'openTelemetry'",
  [RETENTION_NAMES]: RETENTION,
  'drainDelay pollingInterval pollingIntervalSeconds newJobCheckInterval newJobCheckIntervalSeconds':
    'the server pushes jobs, so a worker does not poll',
  'skipStalledCheck skipLockRenewal skipVersionCheck runRetryDelay includeMetadata teamRefill':
    NONE,
  'minPriority maxPriority ignoreStartAfter heartbeatRefreshSeconds maximumRateLimitDelay': NONE,
  'blockingConnection sharedConnection skipWaitingForReady': NONE,
  'groupConcurrency localGroupConcurrency': 'call updateQueue with groupMaxReserved',
  'priority orderByCreatedOn': NONE,
};

export const CLIENT_HINTS: Hints = {
  'connection connectionString redis host port': "pass 'HOST:PORT' as the first argument",
  'user username password': "use 'token'",
  ssl: "use 'tls'",
  defaultJobOptions: 'call updateQueue',
  telemetry: "use 'openTelemetry'",
  'prefix schema database db max application_name migrate supervise schedule': NONE,
  'streams skipMetasUpdate skipVersionCheck skipWaitingForReady': NONE,
};

export const QUEUE_HINTS: Hints = {
  [`${RETRY_NAMES} maxAttempts defaultJobOptions`]: "use 'retryPolicy'",
  [RETENTION_NAMES]: RETENTION,
  [TTL_NAMES]: "use 'ttl'",
  [EXPIRE_NAMES]: "use 'defaultLease'",
  limiter: "use 'maxRate'",
  concurrency: "use 'maxReserved'",
};

export const POLICY_HINTS: Hints = {
  'attempts retryLimit': "use 'maxAttempts'",
  'backoff delay retryDelay': "use 'backoffMin'",
  retryDelayMax: "use 'backoffMax'",
  'type retryBackoff': "use 'multiplier'",
  jitter: 'each wait is always up to a quarter longer',
};

export const RATE_HINTS: Hints = {
  max: "use 'jobs'",
  duration: "use 'period'",
  groupKey: "use 'groupMaxRate', and the job option 'group'",
};
