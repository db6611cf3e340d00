// The calls for the groups of a queue: their list, their own limits and their pauses.

import type { GroupOverrides, JobGroup } from '../../generated/holdfast/v1/queue';
import { fromTimestamp } from '../../model/duration';
import { OptionNames } from '../../model/options';
import { optional, show, toFlag, toGroup, toText, toUint64 } from '../../model/values';
import type { Caller } from '../caller';
import { type RateLimit, fromRate, toRate } from '../option_kinds';

/** The jobs of a queue that name the same group. */
export interface GroupInfo {
  name: string;
  ready: number;
  delayed: number;
  reserved: number;
  buried: number;
  /** The ready job that the group hands out next. */
  oldestJobId: number | undefined;
  oldestJobCreatedAt: Date | undefined;
  /** Why it hands out no job. Undefined: nothing holds the group. */
  wait: 'buried' | 'retry' | 'hold' | 'limit' | 'run' | 'rate' | 'paused' | 'unknown' | undefined;
  /** The job that it waits for. */
  holdingJobId: number | undefined;
  /** When the hold ends, the rate allows a job, the holding job is retried, or its lease expires. */
  waitEndsAt: Date | undefined;
  /** Its own limit. Undefined: the queue's `groupMaxReserved` applies. */
  maxReserved?: number | 'unlimited' | undefined;
  /** Its own rate. Undefined: the queue's `groupMaxRate` applies. */
  maxRate?: RateLimit | 'unlimited' | undefined;
  /** Its own limit on jobs. Undefined: the queue's `groupMaxJobs` applies. */
  maxJobs?: number | 'unlimited' | undefined;
  paused?: boolean;
  pausedAt?: Date | undefined;
}

/** `'unlimited'` lifts the queue's limit for this group. With `'inherit'`, it applies again. */
export interface UpdateGroupOptions {
  /** Replaces the queue's `groupMaxReserved`. */
  maxReserved?: number | 'unlimited' | 'inherit' | undefined;
  /** Replaces the queue's `groupMaxRate`. */
  maxRate?: RateLimit | 'unlimited' | 'inherit' | undefined;
  /** Replaces the queue's `groupMaxJobs`. */
  maxJobs?: number | 'unlimited' | 'inherit' | undefined;
}

export type GroupName = string | number | bigint;

export interface ListGroupsOptions {
  /** Only this group. */
  name?: string | number | bigint;
  /** Only groups whose names begin with this. */
  prefix?: string;
  onlyWaiting?: boolean;
  /** Only groups that have their own limits or are paused. */
  onlyOverridden?: boolean;
}

/** In the order of their numbers in the API, from 1. */
const WAITS = ['buried', 'retry', 'hold', 'limit', 'run', 'rate', 'paused'] as const;
const OPTIONS = new OptionNames<ListGroupsOptions>('listGroups', [
  'name',
  'prefix',
  'onlyWaiting',
  'onlyOverridden',
]);
const PATHS = { maxReserved: 'max_reserved', maxRate: 'max_rate', maxJobs: 'max_jobs' };
const UPDATE_OPTIONS = new OptionNames<UpdateGroupOptions>(
  'updateGroup',
  ['maxReserved', 'maxRate', 'maxJobs'],
  {
    'groupMaxReserved concurrency': "use 'maxReserved'",
    'groupMaxRate limiter': "use 'maxRate'",
    groupMaxJobs: "use 'maxJobs'",
    paused: 'call pauseGroup or resumeGroup',
  },
);

/** Undefined: the group has no such override. `none`: what means no limit. */
function toOverride<T>(
  value: unknown,
  name: string,
  convert: (value: never, name: string) => T,
  none: T,
): T | undefined {
  if (value === undefined || value === 'inherit') return undefined;
  if (value === 'unlimited' || value === Infinity) return none;
  if (typeof value !== 'string') return convert(value as never, name);
  const limit = name === 'maxRate' ? '{ jobs, period }' : 'a number';
  throw new TypeError(`${name}: ${show(value)} is not ${limit}, 'unlimited' or 'inherit'`);
}

function toInfo(group: JobGroup): GroupInfo {
  const { maxReserved, maxRate, maxJobs, paused = false } = group.overrides ?? {};
  return {
    name: group.name ?? '',
    ready: Number(group.ready ?? 0),
    delayed: Number(group.delayed ?? 0),
    reserved: Number(group.reserved ?? 0),
    buried: Number(group.buried ?? 0),
    oldestJobId: Number(group.oldestJobId ?? 0) || undefined,
    oldestJobCreatedAt: fromTimestamp(group.oldestJobCreateTime),
    wait: group.wait ? (WAITS[group.wait - 1] ?? 'unknown') : undefined,
    holdingJobId: Number(group.holdingJobId ?? 0) || undefined,
    waitEndsAt: fromTimestamp(group.waitEndTime),
    maxReserved: maxReserved === undefined ? undefined : Number(maxReserved) || 'unlimited',
    maxRate: maxRate && (fromRate(maxRate) ?? 'unlimited'),
    maxJobs: maxJobs === undefined ? undefined : Number(maxJobs) || 'unlimited',
    paused,
    pausedAt: fromTimestamp(group.pauseTime),
  };
}

async function overrideGroup(
  client: Caller,
  queue: string,
  group: GroupName,
  overrides: GroupOverrides,
  updateMask: string[],
): Promise<GroupInfo> {
  const names = { queue: toText(queue, 'queue'), group: toText(group, 'group') };
  return toInfo(await client.service.call('updateGroup', { ...names, overrides, updateMask }));
}

/** @internal */
export async function* listGroups(
  client: Caller,
  queue: string,
  options: ListGroupsOptions,
): AsyncGenerator<GroupInfo, void, undefined> {
  const { name, prefix, onlyWaiting, onlyOverridden } = OPTIONS.read(options);
  const request = {
    queue: toText(queue, 'queue'),
    name: optional(toGroup, name, 'name'),
    prefix: optional(toText, prefix, 'prefix'),
    onlyWaiting: optional(toFlag, onlyWaiting, 'onlyWaiting'),
    onlyOverridden: optional(toFlag, onlyOverridden, 'onlyOverridden'),
    pageSize: 1_000,
  };
  // The node would list all queues, and a GroupInfo names none.
  if (request.queue === '') throw new TypeError('queue is empty');
  let pageToken = '';
  do {
    const page = await client.service.call('listGroups', { ...request, pageToken });
    for (const group of page.groups ?? []) yield toInfo(group);
    pageToken = page.nextPageToken ?? '';
  } while (pageToken !== '');
}

/** @internal */
export async function updateGroup(
  client: Caller,
  queue: string,
  group: GroupName,
  options: UpdateGroupOptions,
): Promise<GroupInfo> {
  const set = UPDATE_OPTIONS.readStrictly(options);
  const overrides = {
    maxReserved: toOverride(set.maxReserved, 'maxReserved', toUint64, 0n),
    maxRate: toOverride(set.maxRate, 'maxRate', toRate, {}),
    maxJobs: toOverride(set.maxJobs, 'maxJobs', toUint64, 0n),
  };
  const zero = (['maxReserved', 'maxJobs'] as const).find(
    (name) => overrides[name] === 0n && Number(set[name]) === 0,
  );
  if (zero !== undefined || overrides.maxRate?.jobs === 0) {
    const detail = `The group ${show(group)} gets a ${zero ?? 'maxRate'} of 0.`;
    client.giveWarning('zero_is_unlimited', toText(queue, 'queue'), detail);
  }
  const mask = Object.keys(set).map((name) => PATHS[name as keyof typeof PATHS]);
  return overrideGroup(client, queue, group, overrides, mask);
}

/** @internal */
export async function pauseGroup(
  client: Caller,
  queue: string,
  group: GroupName,
): Promise<GroupInfo> {
  return overrideGroup(client, queue, group, { paused: true }, ['paused']);
}

/** @internal */
export async function resumeGroup(
  client: Caller,
  queue: string,
  group: GroupName,
): Promise<GroupInfo> {
  return overrideGroup(client, queue, group, {}, ['paused']);
}
