// The options of a bulk task. They are stricter than others, because a filter that is silently
// dropped would widen the task to all jobs.

import type { TaskSpec } from '../generated/holdfast/manage/v1/manage';
import { JobState } from '../generated/holdfast/v1/job';
import { FILTER_NAMES, type ListJobsOptions, toFilter } from './calls/history';
import { ITEMS_MAX } from '../model/limits';
import { OptionNames } from '../model/options';
import { oneOf, optional, show, toList, toObject, toText, wholeNumber } from '../model/values';

/** The states of the jobs that a task can change. */
export type TaskJobState = 'buried' | 'delayed' | 'ready';

/**
 * A job must match every filter. Without one, the task takes all jobs of its state. An unknown
 * option is a TypeError, and so is a filter that is empty, null or undefined.
 */
export interface TaskOptions extends Omit<ListJobsOptions, 'outcome'> {
  /** Only these jobs: 1 to 1,000. */
  ids?: number[];
  /** 1 to 100,000. By default 5,000. */
  jobsPerSecond?: number;
  state?: TaskJobState;
}

const STATES = { buried: JobState.BURIED, delayed: JobState.DELAYED, ready: JobState.READY };
const FILTERS = [...FILTER_NAMES, 'ids'] as const;

function checkNarrows(name: string, value: unknown): void {
  const parts: unknown[] = typeof value === 'object' && value !== null ? Object.values(value) : [];
  const isCollection = name === 'ids' || name === 'attributes';
  const isEmpty = isCollection
    ? parts.length === 0 || parts.includes(undefined)
    : value === undefined || value === null || value === '';
  if (isEmpty) throw widens(name, value);
}

function widens(name: string, value: unknown): TypeError {
  return new TypeError(`${name}: ${show(value)} is not a filter; leave it out to select all jobs`);
}

function toIds(ids: unknown, name: string): bigint[] {
  const toId = (id: unknown, at: string): bigint =>
    BigInt(wholeNumber(id, at, 1, Number.MAX_SAFE_INTEGER));
  const list = toList(ids, name, toId);
  if (list.length <= ITEMS_MAX) return list;
  throw new TypeError(`${name}: a task takes at most ${ITEMS_MAX} ids, not ${list.length}`);
}

/**
 * `state` applies unless the options have one. With `isFixed`, they must not.
 * @internal
 */
export function toTaskSpec(
  method: string,
  queue: string,
  given: TaskOptions = {},
  { state, isFixed = false }: { state: TaskJobState; isFixed?: boolean },
): TaskSpec {
  const known = [...FILTERS, 'jobsPerSecond', ...(isFixed ? [] : (['state'] as const))] as const;
  const names = Object.keys(toObject(given, `the options of ${method}`));
  const unknown = names.find((name) => !known.some((one) => one === name));
  if (unknown !== undefined) {
    throw new TypeError(`${method} has no option '${unknown}'; it has ${known.join(', ')}`);
  }
  for (const name of FILTERS) if (name in given) checkNarrows(name, given[name]);
  const { ids, jobsPerSecond, ...set } = new OptionNames<TaskOptions>(method, known).read(given);
  const filter = toFilter(set);
  // The server takes false for "any".
  if (filter?.suspended === false) throw widens('suspended', set.suspended);
  return {
    queue: toText(queue, 'queue'),
    state: oneOf(set.state ?? state, 'state', STATES),
    filter,
    jobIds: optional(toIds, ids, 'ids'),
    jobsPerSecond: optional(wholeNumber, jobsPerSecond, 'jobsPerSecond', 1, 100_000),
  };
}
