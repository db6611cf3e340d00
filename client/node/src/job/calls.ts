// The options of `job.call` and `job.map`, and the children that they become.

import { createHash } from 'node:crypto';
import { JOB_HINTS } from '../model/foreign_options';
import type { JobSpec } from '../generated/holdfast/v1/job';
import type { Child } from '../generated/holdfast/v1/settle';
import { encodeItem } from '../model/item';
import type { Job } from './job';
import { JOB_OPTION_NAMES } from '../model/job_fields';
import { checkNewJob } from '../model/job_rules';
import { type EnqueueOptions, sizeOf } from '../model/job_spec';
import { CHILDREN_MAX } from '../model/limits';
import { OptionNames } from '../model/options';
import { toStepName } from './step_names';
import { oneOf, optional } from '../model/values';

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
}

/** @internal */
export interface CallSetup {
  name: string | undefined;
  waitOnFailure: boolean;
  shared: EnqueueOptions;
}

const DEDUP_OPTIONS = 'dedupKey dedupWindow dedupScope onRepeat maxDelay';
const NO_DEDUP = 'a child cannot have a dedup key, because it has only one parent';
const OPTIONS = new OptionNames<CallOptions>(
  'a call',
  [
    ...JOB_OPTION_NAMES.filter(
      (name): name is Exclude<typeof name, DedupOption> => !DEDUP_OPTIONS.includes(name),
    ),
    'name',
    'onFailure',
  ],
  { [DEDUP_OPTIONS]: NO_DEDUP, ...JOB_HINTS },
);
const WAITS = { fail: false, wait: true };
/** Every server takes a message of 16 MiB. */
const BYTES_MAX = 15 << 20;
/** More than a child's step, queue and digest take. */
const NAMES_BYTES = 512;

/** @internal */
export function toCallSetup(parent: Job, options: CallOptions | undefined): CallSetup {
  const { name, onFailure = 'fail', ...shared } = OPTIONS.read(options);
  shared.priority ??= parent.priority;
  if (options?.group !== null) shared.group ??= parent.group;
  const waitOnFailure = oneOf(onFailure, 'onFailure', WAITS);
  return { name: optional(toStepName, name, 'name'), waitOnFailure, shared };
}

/** @internal */
export function toChildSpec(parent: Job, queue: string, item: unknown, setup: CallSetup): JobSpec {
  const { spec } = encodeItem(queue, item, setup.shared, parent.encoder);
  if (spec.dedupKey) throw new TypeError(`dedupKey: ${NO_DEDUP}`);
  checkNewJob(queue, spec);
  return spec;
}

/** @internal */
export function digestOf(body: Buffer = Buffer.alloc(0)): string {
  return createHash('sha256').update(body).digest('hex').slice(0, 16);
}

/**
 * The children for one suspension: the open ones first, and at least one.
 * @internal
 */
export function nextRound(unfinished: readonly Child[]): Child[] {
  const open = unfinished.filter((child) => child.resend);
  const ordered = open.concat(unfinished.filter((child) => !child.resend));
  const round: Child[] = [];
  let bytes = 0;
  for (const child of ordered) {
    bytes += NAMES_BYTES + sizeOf(child.job ?? {});
    if (round.length === CHILDREN_MAX || (round.length > 0 && bytes > BYTES_MAX)) break;
    round.push(child);
  }
  return round;
}

/** The server's limit for one job. */
const ROWS_MAX = 20_000;

/** Says why the unfinished calls do not fit beside the stored rows, if they do not. */
export function overflow(unfinished: readonly Child[], stored: number): string | undefined {
  const unsent = unfinished.filter((child) => !child.resend).length;
  const rows = stored + unfinished.length + unsent;
  if (unsent === 0 || rows <= ROWS_MAX) return undefined;
  return (
    `the job's calls would give it ${rows} rows of steps, but the limit is ${ROWS_MAX}, ` +
    'and a call takes two; nest maps, so that each child maps a part'
  );
}
