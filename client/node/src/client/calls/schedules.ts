// The calls for recurring jobs.

import {
  MissedTicks,
  type Schedule,
  type Timing as TimingMessage,
} from '../../generated/holdfast/schedule/v1/schedule';
import { checkSpans } from '../../model/doubtful_values';
import {
  type Span,
  fromDuration,
  fromTimestamp,
  optionalDuration,
  toTimeMs,
  toTimestamp,
} from '../../model/duration';
import { JOB_HINTS, TIMING_HINTS } from '../../model/foreign_options';
import { JOB_OPTION_NAMES } from '../../model/job_fields';
import { type EnqueueOptions, toJobSpec } from '../../model/job_spec';
import { OptionNames } from '../../model/options';
import { oneOf, optional, toFlag, toText, toUint32 } from '../../model/values';
import type { Caller } from '../caller';

/** When a schedule ticks. Set either `cron` or `every`. */
export interface Timing {
  /** Such as `'0 3 * * *'` or `'@daily'`. */
  cron?: string;
  /** The time zone of `cron`, such as `'Europe/Berlin'`. By default UTC. */
  timeZone?: string;
  /** At least a second. */
  every?: Span;
  /** The first tick of `every`. By default, ticks count from the start of 1970. */
  start?: Date | string;
}

export interface ScheduleOptions extends Timing, Omit<EnqueueOptions, 'timeout' | 'runAt'> {
  /** Which ticks run after an outage. By default only the latest one. */
  missed?: 'one' | 'all' | 'none';
  /** Skips a tick while the previous job is unfinished. */
  noOverlap?: boolean;
}

export interface ScheduleInfo {
  queue: string;
  name: string;
  cron: string;
  timeZone: string;
  /** In milliseconds; 0 with `cron`. */
  every: number;
  start?: Date | undefined;
  missed: 'one' | 'all' | 'none';
  noOverlap: boolean;
  paused: boolean;
  /** Empty in lists. */
  body: Buffer;
  /** Undefined in lists. */
  group?: string | undefined;
  nextAt: Date | undefined;
  lastAt: Date | undefined;
  runCount: number;
  missedCount: number;
  skippedCount: number;
}

const MISSED = { one: MissedTicks.ONE, all: MissedTicks.ALL, none: MissedTicks.NONE };

const TIMING_OPTIONS = new OptionNames<Timing>(
  'previewSchedule',
  ['cron', 'timeZone', 'every', 'start'],
  TIMING_HINTS,
);
const OPTIONS = new OptionNames<ScheduleOptions & Pick<EnqueueOptions, 'runAt'>>(
  'putSchedule',
  [...TIMING_OPTIONS.known, 'missed', 'noOverlap', ...JOB_OPTION_NAMES],
  { ...TIMING_HINTS, ...JOB_HINTS },
);

function toTiming({ cron, timeZone, every, start }: Timing): TimingMessage {
  return {
    cron: optional(toText, cron, 'cron'),
    timeZone: optional(toText, timeZone, 'timeZone'),
    every: optionalDuration(every, 'every'),
    startTime: start === undefined ? undefined : toTimestamp(toTimeMs(start, 'start')),
  };
}

function keyOf(queue: string, name: string): { queue: string; name: string } {
  return { queue: toText(queue, 'queue'), name: toText(name, 'name') };
}

function toInfo(schedule: Schedule = {}): ScheduleInfo {
  return {
    queue: schedule.queue ?? '',
    name: schedule.name ?? '',
    cron: schedule.timing?.cron ?? '',
    timeZone: schedule.timing?.timeZone ?? '',
    every: fromDuration(schedule.timing?.every),
    start: fromTimestamp(schedule.timing?.startTime),
    missed: (['all', 'none'] as const).find((name) => MISSED[name] === schedule.missed) ?? 'one',
    noOverlap: schedule.noOverlap ?? false,
    paused: schedule.paused ?? false,
    body: schedule.job?.body ?? Buffer.alloc(0),
    group: schedule.job?.group || undefined,
    nextAt: fromTimestamp(schedule.nextTime),
    lastAt: fromTimestamp(schedule.lastTime),
    runCount: Number(schedule.runCount ?? 0),
    missedCount: Number(schedule.missedCount ?? 0),
    skippedCount: Number(schedule.skippedCount ?? 0),
  };
}

/** @internal */
export async function putSchedule(
  client: Caller,
  queue: string,
  name: string,
  data: unknown,
  options: ScheduleOptions,
): Promise<ScheduleInfo> {
  const set = OPTIONS.read(options);
  if (set.runAt !== undefined)
    throw new TypeError("putSchedule has no option 'runAt': use 'start'");
  checkSpans(set, toText(queue, 'queue'), client.giveWarning);
  const { schedule } = await client.service.call('putSchedule', {
    ...keyOf(queue, name),
    timing: toTiming(set),
    job: toJobSpec(data, set, client.codec),
    missed: optional(oneOf<MissedTicks>, set.missed, 'missed', MISSED),
    noOverlap: optional(toFlag, set.noOverlap, 'noOverlap'),
  });
  return toInfo(schedule);
}

/** @internal */
export async function getSchedule(
  client: Caller,
  queue: string,
  name: string,
): Promise<ScheduleInfo> {
  return toInfo((await client.service.call('getSchedule', keyOf(queue, name))).schedule);
}

/** @internal */
export async function* listSchedules(
  client: Caller,
  queue: string,
): AsyncGenerator<ScheduleInfo, void, undefined> {
  const request = { queue: optional(toText, queue, 'queue'), pageSize: 1_000 };
  let pageToken = '';
  do {
    const page = await client.service.call('listSchedules', { ...request, pageToken });
    for (const schedule of page.schedules ?? []) yield toInfo(schedule);
    pageToken = page.nextPageToken ?? '';
  } while (pageToken !== '');
}

/** @internal */
export async function deleteSchedule(client: Caller, queue: string, name: string): Promise<void> {
  await client.service.call('deleteSchedule', keyOf(queue, name));
}

/** @internal */
export async function pauseSchedule(client: Caller, queue: string, name: string): Promise<void> {
  await client.service.call('pauseSchedule', keyOf(queue, name));
}

/** @internal */
export async function resumeSchedule(client: Caller, queue: string, name: string): Promise<void> {
  await client.service.call('resumeSchedule', keyOf(queue, name));
}

/** @internal */
export async function runSchedule(client: Caller, queue: string, name: string): Promise<number> {
  return Number((await client.service.call('runSchedule', keyOf(queue, name))).jobId);
}

/** @internal */
export async function previewSchedule(
  client: Caller,
  timing: Timing,
  count: number,
): Promise<Date[]> {
  const request = {
    timing: toTiming(TIMING_OPTIONS.read(timing)),
    count: optional(toUint32, count, 'count'),
  };
  const { ticks = [] } = await client.service.call('previewSchedule', request);
  return ticks.flatMap(({ time }) => fromTimestamp(time) ?? []);
}
