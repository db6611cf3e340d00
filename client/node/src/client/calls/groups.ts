// The calls for the groups of a queue: their list, their own limits and their pauses.

import { fromTimestamp } from '../../model/duration';
import { type HoldfastError, tooOld } from '../../model/errors';
import type { GroupOverrides, JobGroup } from '../../generated/holdfast/v1/queue';
import { type RateLimit, fromRate, toRate } from '../option_kinds';
import { OptionNames } from '../../model/options';
import { QueueCommands } from './queues';
import { optional, show, toFlag, toGroup, toText, toUint64 } from '../../model/values';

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
  // The rest is optional so that programs which build a GroupInfo for 0.2 still compile.
  /** Its own limit. Undefined: the queue's `groupMaxReserved` applies. */
  maxReserved?: number | 'unlimited' | undefined;
  /** Its own rate. Undefined: the queue's `groupMaxRate` applies. */
  maxRate?: RateLimit | 'unlimited' | undefined;
  paused?: boolean;
  pausedAt?: Date | undefined;
}

/** `'unlimited'` lifts the queue's limit for this group. With `'inherit'`, it applies again. */
export interface UpdateGroupOptions {
  /** Replaces the queue's `groupMaxReserved`. */
  maxReserved?: number | 'unlimited' | 'inherit' | undefined;
  /** Replaces the queue's `groupMaxRate`. */
  maxRate?: RateLimit | 'unlimited' | 'inherit' | undefined;
}

type GroupName = string | number | bigint;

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
const UPDATE_OPTIONS = new OptionNames<UpdateGroupOptions>(
  'updateGroup',
  ['maxReserved', 'maxRate'],
  {
    'groupMaxReserved concurrency': "use 'maxReserved'",
    'groupMaxRate limiter': "use 'maxRate'",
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
  const { maxReserved, maxRate, paused = false } = group.overrides ?? {};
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
    paused,
    pausedAt: fromTimestamp(group.pauseTime),
  };
}

export abstract class GroupCommands extends QueueCommands {
  /** The groups of a queue, by name. */
  async *listGroups(
    queue: string,
    options: ListGroupsOptions = {},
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
    let pageToken = '';
    do {
      const page = await this.service.call('listGroups', { ...request, pageToken });
      for (const group of page.groups ?? []) yield toInfo(group);
      pageToken = page.nextPageToken ?? '';
    } while (pageToken !== '');
  }

  /**
   * Gives one group its own limits. Sets the given ones and leaves the others. The group need not
   * have jobs, and the queue is created if necessary. Running jobs are not affected.
   *
   * Rejects with `TOO_MANY_OVERRIDES` if 100,000 other groups of the queue have limits or a pause.
   */
  async updateGroup(
    queue: string,
    group: GroupName,
    options: UpdateGroupOptions,
  ): Promise<GroupInfo> {
    const set = UPDATE_OPTIONS.readStrictly(options);
    const overrides = {
      maxReserved: toOverride(set.maxReserved, 'maxReserved', toUint64, 0n),
      maxRate: toOverride(set.maxRate, 'maxRate', toRate, {}),
    };
    const isZero = overrides.maxReserved === 0n && Number(set.maxReserved) === 0;
    if (isZero || overrides.maxRate?.jobs === 0) {
      const detail = `The group ${show(group)} gets a ${isZero ? 'maxReserved' : 'maxRate'} of 0.`;
      this.giveWarning('zero_is_unlimited', toText(queue, 'queue'), detail);
    }
    const mask = Object.keys(set).map((name) => (name === 'maxRate' ? 'max_rate' : 'max_reserved'));
    return this.overrideGroup(queue, group, overrides, mask);
  }

  /** Stops handing out the group's jobs until `resumeGroup`. Producers can still enqueue. */
  async pauseGroup(queue: string, group: GroupName): Promise<GroupInfo> {
    return this.overrideGroup(queue, group, { paused: true }, ['paused']);
  }

  /** Ends the group's pause, and keeps its limits. `resumeQueue` does not end that pause. */
  async resumeGroup(queue: string, group: GroupName): Promise<GroupInfo> {
    return this.overrideGroup(queue, group, {}, ['paused']);
  }

  private async overrideGroup(
    queue: string,
    group: GroupName,
    overrides: GroupOverrides,
    updateMask: string[],
  ): Promise<GroupInfo> {
    const names = { queue: toText(queue, 'queue'), group: toText(group, 'group') };
    try {
      return toInfo(await this.service.call('updateGroup', { ...names, overrides, updateMask }));
    } catch (error) {
      throw (error as HoldfastError).code === 'UNIMPLEMENTED'
        ? tooOld("a group's own limits or pause")
        : error;
    }
  }
}
