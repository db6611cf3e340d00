// What the push calls return.

import { fromDuration, fromTimestamp } from './duration';
import {
  type GetPushResponse,
  PushMode,
  type PushProgress as ProgressMessage,
  PushPace,
  type PushSecret as SecretMessage,
  PushState,
  type PushStatus as StatusMessage,
  type PutSubscriberResponse,
  type SubscriberActivity as ActivityMessage,
} from '../generated/holdfast/push/v1/push';
import { type SubscriberInfo, fromSubscriber } from './subscribers';

/** A queue's project id and name, as IronMQ's clients spell them. */
export interface IronMqQueue {
  project: string;
  name: string;
}

export interface PushSecret {
  /** `whsec_` and the key. Empty unless secrets are shown. */
  secret: string;
  expiresAt: Date | undefined;
}

/** How the node is pushing to a subscriber now. */
export interface SubscriberActivity {
  subscriber: string;
  /** How many requests it may have in flight. It adapts, from 1 up to the concurrency. */
  limit: number;
  inFlight: number;
  /** The end of the hold that it has asked for. `resumeQueue` ends the hold sooner. */
  holdEndsAt: Date | undefined;
  downSince: Date | undefined;
  /** Its last failure, while it is on hold, down or failing. */
  reason: string;
  /** The adaptive pace allows no further request now, although the concurrency would. */
  paced?: boolean;
  /** Its 2xx responses without a length that did not end cleanly. */
  unfinishedResponses?: number;
}

/** The jobs that a subscriber has yet to receive. */
export interface SubscriberBacklog {
  subscriber: string;
  jobs: number;
  /** The longest time for which one of them has been due, in milliseconds. */
  lag: number;
  /** The jobs that it has failed for good, and that still wait for other subscribers. */
  missedJobs?: number;
  /** The latest failure among them. */
  missedReason?: string;
}

/** How far a queue's subscribers are with its jobs. */
export interface PushProgress {
  backlogs: SubscriberBacklog[];
  /** The queue has too many jobs to read them all, and the lags are lower bounds. */
  estimated: boolean;
  /** The jobs that matched no filter. A new leader of the shard counts from 0. */
  unmatchedJobs: number;
}

/** How a queue pushes. Spans are in milliseconds. */
export interface PushInfo {
  subscribers: SubscriberInfo[];
  mode: 'multicast' | 'unicast';
  ackLater: boolean;
  ackTime: number;
  timeout: number;
  concurrency: number;
  /** The newest first. */
  secrets: PushSecret[];
  errorQueue: string;
  version: bigint;
  ironmq?: IronMqQueue | undefined;
  pace?: 'adaptive' | 'fixed';
  sendAttributes?: boolean;
  noRetryStatuses?: number[];
  secretPerSubscriber?: boolean;
  /** By name. With `secretPerSubscriber`, these sign instead of `secrets`. */
  subscriberSecrets?: Record<string, PushSecret[]>;
  /** Only with `showActivity`. Empty if the leader is silent. */
  activities?: SubscriberActivity[];
  /** Only with `showActivity`. */
  progress?: PushProgress;
}

/** What `subscribe` has done. */
export interface Subscription {
  /** Its `name` is the one for `unsubscribe`. */
  subscriber: SubscriberInfo;
  /** False: the topic had a subscriber with that name. */
  created: boolean;
  /** The subscriber's own secrets, if the topic has `secretPerSubscriber`. The newest first. */
  secrets: PushSecret[];
  /** Of the topic's push settings. */
  version: bigint;
}

/** One subscriber's progress with one job. */
export interface PushStatus {
  subscriber: string;
  /**
   * `'accepted'`: it has answered 202, and has not acknowledged yet. `'skipped'`: the job does not
   * match its filter.
   */
  state: 'pending' | 'accepted' | 'done' | 'failed' | 'skipped';
  tries: number;
  /** Of the last answer. 0: there was none. */
  statusCode: number;
  /** Why the last try failed. */
  message: string;
  lastTryAt: Date | undefined;
  /** The earliest time of the next try, or the deadline of an acknowledgement. */
  dueAt: Date | undefined;
  /** The subscriber's pace and hold. Only if the state is `'pending'`. */
  activity?: SubscriberActivity;
}

const STATES: Readonly<Partial<Record<PushState, PushStatus['state']>>> = {
  [PushState.ACCEPTED]: 'accepted',
  [PushState.DONE]: 'done',
  [PushState.FAILED]: 'failed',
  [PushState.SKIPPED]: 'skipped',
};

function toSecrets(secrets: readonly SecretMessage[] = []): PushSecret[] {
  return secrets.map(({ secret = '', expireTime }) => ({
    secret,
    expiresAt: fromTimestamp(expireTime),
  }));
}

function toActivity(activity: ActivityMessage): SubscriberActivity {
  return {
    subscriber: activity.subscriber ?? '',
    limit: activity.limit ?? 0,
    inFlight: activity.inFlight ?? 0,
    holdEndsAt: fromTimestamp(activity.holdEndTime),
    downSince: fromTimestamp(activity.downTime),
    reason: activity.reason ?? '',
    paced: activity.paced ?? false,
    unfinishedResponses: Number(activity.unfinishedResponses ?? 0),
  };
}

function toProgress(progress: ProgressMessage): PushProgress {
  return {
    backlogs: (progress.backlogs ?? []).map((backlog) => ({
      subscriber: backlog.subscriber ?? '',
      jobs: Number(backlog.jobs ?? 0),
      lag: fromDuration(backlog.lag),
      missedJobs: Number(backlog.missedJobs ?? 0),
      missedReason: backlog.missedReason ?? '',
    })),
    estimated: progress.estimated ?? false,
    unmatchedJobs: Number(progress.unmatchedJobs ?? 0),
  };
}

/** @internal */
export function toInfo(answer: GetPushResponse, redacted: boolean): PushInfo {
  const { settings = {}, version = 0n, activities = [] } = answer;
  const { ironmq } = settings;
  return {
    subscribers: (settings.subscribers ?? []).map((one) => fromSubscriber(one, redacted)),
    mode: settings.mode === PushMode.UNICAST ? 'unicast' : 'multicast',
    ackLater: settings.ackLater ?? false,
    ackTime: fromDuration(settings.ackTime),
    timeout: fromDuration(settings.timeout),
    concurrency: settings.concurrency ?? 0,
    secrets: toSecrets(settings.secrets),
    errorQueue: settings.errorQueue ?? '',
    version,
    ironmq: ironmq && { project: ironmq.project ?? '', name: ironmq.name ?? '' },
    pace: settings.pace === PushPace.FIXED ? 'fixed' : 'adaptive',
    sendAttributes: settings.sendAttributes ?? false,
    noRetryStatuses: [...(settings.noRetryStatuses ?? [])],
    secretPerSubscriber: settings.secretPerSubscriber ?? false,
    subscriberSecrets: Object.fromEntries(
      (settings.subscribers ?? [])
        .filter(({ secrets }) => secrets?.length)
        .map(({ name = '', secrets }) => [name, toSecrets(secrets)]),
    ),
    activities: activities.map(toActivity),
    ...(answer.progress && { progress: toProgress(answer.progress) }),
  };
}

/** @internal */
export function toSubscription(answer: PutSubscriberResponse): Subscription {
  const { subscriber = {}, created = false, version = 0n } = answer;
  const secrets = toSecrets(subscriber.secrets);
  return { subscriber: fromSubscriber(subscriber, false), created, secrets, version };
}

/** @internal */
export function toStatus(status: StatusMessage): PushStatus {
  return {
    subscriber: status.subscriber ?? '',
    state: STATES[status.state ?? PushState.PENDING] ?? 'pending',
    tries: status.tries ?? 0,
    statusCode: status.statusCode ?? 0,
    message: status.message ?? '',
    lastTryAt: fromTimestamp(status.lastTryTime),
    dueAt: fromTimestamp(status.dueTime),
    ...(status.activity && { activity: toActivity(status.activity) }),
  };
}
