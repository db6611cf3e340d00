// The call that lists the groups of a queue.

import { fromTimestamp } from './duration';
import type { JobGroup } from './generated/holdfast/v1/queue';
import { OptionNames } from './options';
import { QueueCommands } from './queue_commands';
import { optional, toFlag, toGroup, toText } from './values';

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
  wait: 'buried' | 'retry' | 'hold' | 'limit' | 'run' | 'rate' | 'unknown' | undefined;
  /** The job that it waits for. */
  holdingJobId: number | undefined;
  /** When the hold ends, the rate allows a job, the holding job is retried, or its lease expires. */
  waitEndsAt: Date | undefined;
}

export interface ListGroupsOptions {
  /** Only this group. */
  name?: string | number | bigint;
  /** Only groups whose names begin with this. */
  prefix?: string;
  onlyWaiting?: boolean;
}

/** In the order of their numbers in the API, from 1. */
const WAITS = ['buried', 'retry', 'hold', 'limit', 'run', 'rate'] as const;
const OPTIONS = new OptionNames<ListGroupsOptions>('listGroups', ['name', 'prefix', 'onlyWaiting']);

function toInfo(group: JobGroup): GroupInfo {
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
  };
}

export abstract class GroupCommands extends QueueCommands {
  /** The groups of a queue, by name. */
  async *listGroups(
    queue: string,
    options: ListGroupsOptions = {},
  ): AsyncGenerator<GroupInfo, void, undefined> {
    const { name, prefix, onlyWaiting } = OPTIONS.read(options);
    const request = {
      queue: toText(queue, 'queue'),
      name: optional(toGroup, name, 'name'),
      prefix: optional(toText, prefix, 'prefix'),
      onlyWaiting: optional(toFlag, onlyWaiting, 'onlyWaiting'),
      pageSize: 1_000,
    };
    let pageToken = '';
    do {
      const page = await this.service.call('listGroups', { ...request, pageToken });
      for (const group of page.groups ?? []) yield toInfo(group);
      pageToken = page.nextPageToken ?? '';
    } while (pageToken !== '');
  }
}
