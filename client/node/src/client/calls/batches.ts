// The calls that read and cancel batches, and the options of a new one.

import { randomUUID } from 'node:crypto';
import type { BatchSpec } from '../../generated/holdfast/v1/job';
import { type Span, optionalDuration } from '../../model/duration';
import { type FollowUp, toFollowUp } from '../../model/follow_ups';
import type { Encoder } from '../../model/item';
import { OptionNames } from '../../model/options';
import { optional, toFlag, toText } from '../../model/values';
import { type BatchInfo, toBatchInfo } from '../../model/workflow_info';
import type { Caller } from '../caller';

export interface BatchOptions {
  /** Is added when the batch ends, if all its jobs were done. */
  onSuccess?: FollowUp;
  /** Is added when the batch ends, in any case. Both get the counts as `job.endedBatch`. */
  onEnd?: FollowUp;
  /** For how long the batch can be read after its end. By default a day. */
  keep?: Span;
  /**
   * A cancel also deletes the batch's buried jobs, and those that it has adopted.
   *
   * A batch succeeds exactly if all the work that was added is done. It waits for a job that is
   * kicked, and adopts the earlier job of a duplicate. If another batch has that job, the add rejects
   * with JOB_IN_OTHER_BATCH. Below feature level 10, only a strict batch does this.
   */
  strict?: boolean;
}

const OPTIONS = new OptionNames<BatchOptions>('batch', ['onSuccess', 'onEnd', 'keep', 'strict'], {
  name: 'pass the name as the second argument',
  'onComplete onFinish': "use 'onEnd'",
});
const LIST_OPTIONS = new OptionNames<{ onlyRunning?: boolean }>('listBatches', ['onlyRunning']);

/** @internal */
export function toBatchSpec(
  name: unknown,
  options: BatchOptions | undefined,
  encoder: Encoder,
): BatchSpec {
  const { onSuccess, onEnd, keep, strict } = OPTIONS.read(options);
  return {
    name: optional(toText, name, 'name') ?? randomUUID(),
    onSuccess: optional(toFollowUp, onSuccess, 'onSuccess', encoder),
    onEnd: optional(toFollowUp, onEnd, 'onEnd', encoder),
    keep: optionalDuration(keep, 'keep'),
    strict: optional(toFlag, strict, 'strict'),
  };
}

function toKey(queue: string, name: string): { queue: string; name: string } {
  return { queue: toText(queue, 'queue'), name: toText(name, 'name') };
}

/** @internal */
export async function getBatch(client: Caller, queue: string, name: string): Promise<BatchInfo> {
  return toBatchInfo(await client.service.call('getBatch', toKey(queue, name)));
}

/** @internal */
export async function* listBatches(
  client: Caller,
  queue: string | undefined,
  options: { onlyRunning?: boolean },
): AsyncGenerator<BatchInfo, void, undefined> {
  const request = {
    queue: optional(toText, queue, 'queue'),
    onlyRunning: optional(toFlag, LIST_OPTIONS.read(options).onlyRunning, 'onlyRunning'),
    pageSize: 1_000,
  };
  let pageToken = '';
  do {
    const page = await client.service.call('listBatches', { ...request, pageToken });
    for (const batch of page.batches ?? []) yield toBatchInfo(batch);
    pageToken = page.nextPageToken ?? '';
  } while (pageToken !== '');
}

/** @internal */
export async function cancelBatch(client: Caller, queue: string, name: string): Promise<BatchInfo> {
  return toBatchInfo(await client.service.call('cancelBatch', toKey(queue, name)));
}
