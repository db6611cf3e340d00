// The options of `job.call` and `job.map`, and the children that they become.

import * as rules from '../../model/rules';
import crypto from 'node:crypto';
import { type Span, toRemainingMs } from '../../model/duration';
import { JOB_HINTS } from '../../model/foreign_options';
import type { JobSpec } from '../../generated/holdfast/v1/job';
import type { Child } from '../../generated/holdfast/v1/settle';
import { encodeItem } from '../../model/item';
import type { Job } from '../job';
import { JOB_OPTION_NAMES } from '../../model/job_fields';
import { checkNewJob } from '../../model/job_rules';
import { type EnqueueOptions, sizeOf } from '../../model/job_spec';
import { CHILDREN_MAX } from '../../model/limits';
import { OptionNames } from '../../model/options';
import { toStepName } from './step_names';
import { oneOf, optional, toFunction, toText, wholeNumber } from '../../model/values';

type DedupOption = 'dedupKey' | 'dedupWindow' | 'dedupScope' | 'onRepeat' | 'maxDelay';

/** A child has its parent's `priority` and `group`, unless you set them. `group: null` is none. */
export interface CallOptions extends Omit<EnqueueOptions, DedupOption | 'timeout'> {
  /**
   * The step's name. By default it is the queue's, and a replay fails unless the encoded data is
   * the same. So set a name if the data may change, or if your codec encrypts with a random nonce.
   * A run may use a name only once.
   */
  name?: string;
  /**
   * `fail`, the default: a child that would be buried ends, and the handle rejects. `wait`: the
   * child stays buried, and the job waits until someone kicks or cancels the child.
   */
  onFailure?: 'fail' | 'wait';
  /**
   * Cancels the child after this time, even while it runs. The handle then rejects with a
   * ChildFailed whose outcome is `timeout`. In a map, the time covers all items together.
   */
  timeout?: Span;
}

export interface MapOptions<T = unknown> extends CallOptions {
  /**
   * Gives each item's data a distinct id. A replay then matches items by id instead of position.
   */
  key?: (data: T) => string | number;
  /** At most so many children are open at a time, from 1 to 1,000. Each end starts the next. */
  concurrency?: number;
}

/** @internal */
export interface CallSetup {
  queue: string;
  name: string | undefined;
  defaultName: string;
  timeoutMs: number | undefined;
  key: MapOptions['key'];
  concurrency: number;
  waitOnFailure: boolean;
  inheritsGroup: boolean;
  shared: EnqueueOptions;
}

const DEDUP_OPTIONS = 'dedupKey dedupWindow dedupScope onRepeat maxDelay';
const NO_DEDUP = 'a child cannot have a dedup key, because it has only one parent';
const HINTS = { [DEDUP_OPTIONS]: NO_DEDUP, ...JOB_HINTS };
const CALL_NAMES = [
  ...JOB_OPTION_NAMES.filter(
    (name): name is Exclude<typeof name, DedupOption> => !DEDUP_OPTIONS.includes(name),
  ),
  ...(['name', 'onFailure', 'timeout'] as const),
];
const OPTIONS = {
  call: new OptionNames<MapOptions>('a call', CALL_NAMES, HINTS),
  map: new OptionNames<MapOptions>('a map', [...CALL_NAMES, 'key', 'concurrency'], HINTS),
};
const WAITS = { fail: false, wait: true };
/** Every server takes a message of 16 MiB. */
const BYTES_MAX = 15 << 20;
/** More than a child's step, queue and digest take. */
const NAMES_BYTES = 512;

/** @internal */
export function toCallSetup(
  how: 'call' | 'map',
  given: string,
  options: MapOptions | undefined,
): CallSetup {
  const queue = toText(given, 'queue');
  const set = OPTIONS[how].read(options);
  return {
    queue,
    name: optional(toStepName, set.name, 'name'),
    defaultName: queue.slice(0, rules.AUTOMATIC_NAME_BYTES_MAX),
    timeoutMs: optional(toRemainingMs, set.timeout, 'timeout'),
    key: optional(toFunction, set.key, 'key'),
    concurrency: optional(wholeNumber, set.concurrency, 'concurrency', 1, CHILDREN_MAX) ?? Infinity,
    waitOnFailure: set.onFailure !== undefined && oneOf(set.onFailure, 'onFailure', WAITS),
    inheritsGroup: options?.group !== null,
    shared: set,
  };
}

/** @internal */
export function toChildSpec(parent: Job, item: unknown, setup: CallSetup): JobSpec {
  const { queue, shared } = setup;
  shared.priority ??= parent.priority;
  if (setup.inheritsGroup) shared.group ??= parent.group;
  const { spec } = encodeItem(queue, item, shared, parent.encoder);
  if (spec.dedupKey) throw new TypeError(`dedupKey: ${NO_DEDUP}`);
  checkNewJob(queue, spec);
  return spec;
}

/** Since Node.js 20.12. It leaves no native object for the garbage collector. */
const { hash } = crypto as { hash?: (algorithm: string, data: Buffer) => string };

/** @internal */
export function digestOf(body: Buffer = Buffer.alloc(0)): string {
  const hex = hash?.('sha256', body) ?? crypto.createHash('sha256').update(body).digest('hex');
  return hex.slice(0, 16);
}

/**
 * The first children that fit into one request, and at least one.
 * @internal
 */
export function nextRound(ordered: readonly Child[]): Child[] {
  const round: Child[] = [];
  let bytes = 0;
  for (const child of ordered) {
    bytes += NAMES_BYTES + sizeOf(child.job ?? {});
    if (round.length === CHILDREN_MAX || (round.length > 0 && bytes > BYTES_MAX)) break;
    round.push(child);
  }
  return round;
}
