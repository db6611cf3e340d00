// The calls for queues that push their jobs to URLs and to other queues.

import { randomBytes } from 'node:crypto';
import { PushMode, PushPace } from '../../generated/holdfast/push/v1/push';
import { type Span, optionalDuration } from '../../model/duration';
import { withHistoryHint } from '../../model/errors';
import { OptionNames } from '../../model/options';
import {
  type IronMqQueue,
  type PushInfo,
  type PushStatus,
  type Subscription,
  toInfo,
  toStatus,
  toSubscription,
} from '../../model/push_info';
import { type Subscriber, toSubscriber } from '../../model/subscribers';
import {
  oneOf,
  optional,
  toFlag,
  toList,
  toObject,
  toText,
  toUint32,
  wholeNumber,
} from '../../model/values';
import type { RequestOf } from '../../transport/node';
import type { Caller } from '../caller';

/** 0 means the default. */
export interface PushOptions {
  /** Replaces all of them. A string is a URL. */
  subscribers?: readonly (Subscriber | string | URL)[];
  /** Whether each subscriber gets a job (the default), or one of them. */
  mode?: 'multicast' | 'unicast';
  /** The status 202 means that the receiver calls `ackPush` later. */
  ackLater?: boolean;
  /** How long it has for that. By default the job's lease length. */
  ackTime?: Span;
  /** How long one request may take. By default 10 s. */
  timeout?: Span;
  /** The most requests in flight to one subscriber. By default 32. */
  concurrency?: number;
  /** Replaces all secrets: `whsec_` and 24 to 64 bytes in base64. */
  secret?: string;
  /** The call fails with the code `ABORTED` unless the settings have this version. */
  expectedVersion?: bigint;
  /** Requests have a header `Holdfast-Attribute-NAME` for each attribute of the job. */
  sendAttributes?: boolean;
  /** HTTP statuses that end a subscriber's attempts at once, such as `[410]`. */
  noRetryStatuses?: readonly number[];
  /** Each subscriber with a URL has its own secrets. */
  secretPerSubscriber?: boolean;
  /** By name, replaces a subscriber's secrets. Pass `secretPerSubscriber: true` too. */
  subscriberSecrets?: Record<string, string>;
  /** Gets a report of each push that has failed for good. Empty: none. */
  errorQueue?: string;
  /** The queue pushes as IronMQ does. `false` turns that off. */
  ironmq?: IronMqQueue | false;
  /** `fixed` uses the whole concurrency at once. By default `adaptive`. */
  pace?: 'adaptive' | 'fixed';
}

export interface RotatePushSecretOptions {
  /** By default a random one. */
  secret?: string;
  /** How long the earlier secrets still sign. By default 24 hours. */
  keepOld?: Span;
}

const SECRET_BYTES = 32;
const MODES = { multicast: PushMode.MULTICAST, unicast: PushMode.UNICAST };
const PACES = { adaptive: PushPace.ADAPTIVE, fixed: PushPace.FIXED };

const SETTINGS = [
  'subscribers',
  'mode',
  'ackLater',
  'ackTime',
  'timeout',
  'concurrency',
  'sendAttributes',
  'noRetryStatuses',
  'secretPerSubscriber',
  'errorQueue',
  'ironmq',
  'pace',
] as const;
const UPDATE_OPTIONS = new OptionNames<PushOptions>(
  'updatePush',
  [...SETTINGS, 'secret', 'subscriberSecrets', 'expectedVersion'],
  { 'url urls queue headers match': "use 'subscribers'" },
);
const GET_OPTIONS = new OptionNames<{ showSecrets?: boolean; showActivity?: boolean }>('getPush', [
  'showSecrets',
  'showActivity',
]);
const IRONMQ_OPTIONS = new OptionNames<IronMqQueue>('ironmq', ['project', 'name']);
const ROTATE_SUBSCRIBER_OPTIONS = new OptionNames<RotatePushSecretOptions>(
  'rotateSubscriberSecret',
  ['secret', 'keepOld'],
);
const ROTATE_OPTIONS = new OptionNames<RotatePushSecretOptions>('rotatePushSecret', [
  'secret',
  'keepOld',
]);

/** An empty one, as from an unset variable, would silently stand for a random one. */
function toSecret(secret: string, name: string): string {
  if (secret !== '') return toText(secret, name);
  throw new TypeError(`${name} is empty; pass a secret, or leave it out`);
}

function toSubscriberSecrets(set: PushOptions): Record<string, string> {
  const given = Object.entries(toObject(set.subscriberSecrets ?? {}, 'subscriberSecrets'));
  return Object.fromEntries(
    given.map(([name, secret]) => [name, toSecret(secret, 'a value of subscriberSecrets')]),
  );
}

function toIronMq(given: IronMqQueue | false, name: string): IronMqQueue | undefined {
  if (given === false) return undefined;
  const set = IRONMQ_OPTIONS.read(toObject(given, name));
  return {
    project: toText(set.project, `${name}.project`),
    name: toText(set.name, `${name}.name`),
  };
}

function toRotation(
  queue: string,
  set: RotatePushSecretOptions,
): RequestOf<'rotatePushSecret'> & { secret: string } {
  // If the server chose it, each retry of the call would add another.
  const { secret = `whsec_${randomBytes(SECRET_BYTES).toString('base64')}`, keepOld } = set;
  return {
    queue: toText(queue, 'queue'),
    secret: toSecret(secret, 'secret'),
    keepOld: optionalDuration(keepOld, 'keepOld'),
  };
}

function toVersion(version: bigint, name: string): bigint {
  if (typeof version === 'bigint' && BigInt.asUintN(64, version) === version) return version;
  return BigInt(wholeNumber(version, name, 0, Number.MAX_SAFE_INTEGER));
}

/** @internal */
export async function updatePush(
  client: Caller,
  queue: string,
  options: PushOptions,
): Promise<PushInfo> {
  const set = UPDATE_OPTIONS.read(options);
  const answer = await client.service.call('updatePush', {
    queue: toText(queue, 'queue'),
    settings: {
      subscribers: toList(set.subscribers ?? [], 'subscribers', toSubscriber),
      mode: optional(oneOf<PushMode>, set.mode, 'mode', MODES),
      ackLater: optional(toFlag, set.ackLater, 'ackLater'),
      ackTime: optionalDuration(set.ackTime, 'ackTime'),
      timeout: optionalDuration(set.timeout, 'timeout'),
      concurrency: optional(toUint32, set.concurrency, 'concurrency'),
      sendAttributes: optional(toFlag, set.sendAttributes, 'sendAttributes'),
      noRetryStatuses: toList(set.noRetryStatuses ?? [], 'noRetryStatuses', toUint32),
      secretPerSubscriber: optional(toFlag, set.secretPerSubscriber, 'secretPerSubscriber'),
      errorQueue: optional(toText, set.errorQueue, 'errorQueue'),
      ironmq: optional(toIronMq, set.ironmq, 'ironmq'),
      pace: optional(oneOf<PushPace>, set.pace, 'pace', PACES),
    },
    updateMask: SETTINGS.filter((name) => name in set).map((name) =>
      name.replace(/[A-Z]/g, '_$&').toLowerCase(),
    ),
    secret: optional(toSecret, set.secret, 'secret'),
    subscriberSecrets: toSubscriberSecrets(set),
    expectedVersion: optional(toVersion, set.expectedVersion, 'expectedVersion'),
  });
  return toInfo(answer, false);
}

/** @internal */
export async function subscribe(
  client: Caller,
  topic: string,
  subscriber: Subscriber | string | URL,
): Promise<Subscription> {
  const queue = toText(topic, 'topic');
  const request = { queue, subscriber: toSubscriber(subscriber, 'subscriber') };
  return toSubscription(await client.service.call('putSubscriber', request));
}

/** @internal */
export async function unsubscribe(client: Caller, topic: string, name: string): Promise<boolean> {
  const request = { queue: toText(topic, 'topic'), name: toText(name, 'name') };
  return (await client.service.call('deleteSubscriber', request)).deleted ?? false;
}

/** @internal */
export async function getPush(
  client: Caller,
  queue: string,
  options?: { showSecrets?: boolean; showActivity?: boolean },
): Promise<PushInfo | undefined> {
  const set = GET_OPTIONS.read(options);
  const showSecrets = optional(toFlag, set.showSecrets, 'showSecrets');
  const answer = await client.service.call('getPush', {
    queue: toText(queue, 'queue'),
    showSecrets,
    showActivity: optional(toFlag, set.showActivity, 'showActivity'),
  });
  return answer.settings && toInfo(answer, !showSecrets);
}

/** @internal */
export async function deletePush(client: Caller, queue: string): Promise<void> {
  await client.service.call('deletePush', { queue: toText(queue, 'queue') });
}

/** @internal */
export async function rotatePushSecret(
  client: Caller,
  queue: string,
  options?: RotatePushSecretOptions,
): Promise<string> {
  const request = toRotation(queue, ROTATE_OPTIONS.read(options));
  const { secrets } = await client.service.call('rotatePushSecret', request);
  return secrets?.[0]?.secret ?? request.secret;
}

/** @internal */
export async function rotateSubscriberSecret(
  client: Caller,
  queue: string,
  subscriber: string,
  options?: RotatePushSecretOptions,
): Promise<string> {
  const request = {
    ...toRotation(queue, ROTATE_SUBSCRIBER_OPTIONS.read(options)),
    subscriber: toText(subscriber, 'subscriber'),
  };
  const { secrets } = await client.service.call('rotateSubscriberSecret', request);
  return secrets?.[0]?.secret ?? request.secret;
}

/** @internal */
export async function getPushStatus(client: Caller, id: number): Promise<PushStatus[]> {
  const jobId = BigInt(wholeNumber(id, 'id', 1, Number.MAX_SAFE_INTEGER));
  try {
    return ((await client.service.call('getPushStatus', { jobId })).statuses ?? []).map(toStatus);
  } catch (error) {
    throw withHistoryHint(error);
  }
}

/** @internal */
export async function ackPush(client: Caller, ack: string, subscriber?: string): Promise<void> {
  await client.service.call('ackPush', {
    ack: toText(ack, 'ack'),
    subscriber: optional(toText, subscriber, 'subscriber'),
  });
}
