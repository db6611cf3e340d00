// Names a job by its queue and its dedup key, or by its parent and step, in place of its id.

import type { JobKey as KeyMessage } from '../generated/holdfast/v1/job';
import { OptionNames } from './options';
import { toText, toUint64 } from './values';

/**
 * Names the key's newest unfinished job. With a `dedupScope`, the key names its job only within that
 * scope.
 */
export interface JobKey {
  queue: string;
  dedupKey: string;
}

/** Names a child by its parent's step, for as long as the child is in `queue`. */
export interface ChildKey {
  queue: string;
  parentId: number;
  step: string;
}

const NAMES = new OptionNames<JobKey & ChildKey>(
  "a job's key",
  ['queue', 'dedupKey', 'parentId', 'step'],
  {
    parent: "use 'parentId'",
    stepName: "use 'step'",
    'key jobId singletonKey': "use 'dedupKey'",
    'withFinished timeout signal onProgress after result': 'pass it in the second argument',
  },
);

/**
 * Undefined: the caller means an id. An object with an id, such as a JobInfo, is not a key, because
 * its key may belong to a later job by now.
 * @internal
 */
export function asKey(job: unknown): KeyMessage | undefined {
  if (typeof job !== 'object' || job === null || 'id' in job) return undefined;
  if (!('queue' in job || 'dedupKey' in job)) return undefined;
  const { queue, dedupKey, parentId, step } = NAMES.read(job as JobKey & ChildKey);
  if (dedupKey === undefined && (parentId ?? step) !== undefined) {
    const parent = toUint64(parentId, 'parentId');
    return { queue: toText(queue, 'queue'), parentId: parent, step: toText(step, 'step') };
  }
  return { queue: toText(queue, 'queue'), dedupKey: toText(dedupKey, 'dedupKey') };
}
