// Names a job by its queue and its dedup key, in place of its id.

import { HoldfastError, tooOld } from './errors';
import { OptionNames } from './options';
import { toText } from './values';

/**
 * Names a job for as long as its queue remembers the key. With `dedupScope: 'done'`, that is until
 * the job is finished or buried.
 */
export interface JobKey {
  queue: string;
  dedupKey: string;
}

const NAMES = new OptionNames<JobKey>("a job's key", ['queue', 'dedupKey'], {
  'key jobId singletonKey': "use 'dedupKey'",
  'withFinished timeout signal onProgress after': 'pass it in the second argument',
});
/** Version 0.2 ignores the key, and reports that one of these is missing. */
const ID_FIELDS = ['target', 'job_id', 'job_ids'];

/**
 * Undefined: the caller means an id. An object with an id, such as a JobInfo, is not a key, because
 * its key may belong to a later job by now.
 * @internal
 */
export function asKey(job: unknown): JobKey | undefined {
  if (typeof job !== 'object' || job === null || 'id' in job) return undefined;
  if (!('queue' in job || 'dedupKey' in job)) return undefined;
  const { queue, dedupKey } = NAMES.read(job as JobKey);
  return { queue: toText(queue, 'queue'), dedupKey: toText(dedupKey, 'dedupKey') };
}

/**
 * For the error of a call with `key`. Other errors stay as they are.
 * @internal
 */
export function ifKeyIgnored(error: unknown, key: JobKey | undefined): unknown {
  const lacksId = error instanceof HoldfastError && ID_FIELDS.includes(error.field ?? '');
  return key !== undefined && lacksId ? tooOld('finding a job by its dedup key') : error;
}
