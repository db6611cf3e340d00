// The calls that add jobs: one, many, or those of a batch.

import { checkWait, noteEnqueue } from '../../job/handler_start';
import { fromDuration, toDuration, toMs } from '../../model/duration';
import { type HoldfastError, closedError } from '../../model/errors';
import { encodeItem, encodeItems } from '../../model/item';
import { ENQUEUE_OPTIONS, type EnqueueOptions, refuseJobName } from '../../model/job_spec';
import { KEEP_MS_MAX } from '../../model/limits';
import { optional, tagOf, toText } from '../../model/values';
import { Batch } from '../batch';
import type { Caller } from '../caller';
import type { PendingJob } from '../pending_jobs';
import { LATE_MS } from '../polls';
import { type EnqueueResult, Producer } from '../producer';
import type { Prepared } from '../sender';
import { ENQUEUE_AND_WAIT_OPTIONS, type EnqueueAndWaitOptions, resultOf } from '../waits';
import { type BatchOptions, toBatchSpec } from './batches';
import { KEEP_MS } from './history';

function prepare(client: Caller, queue: string, item: unknown, shared: EnqueueOptions): Prepared {
  const { spec, timeout } = encodeItem(queue, item, shared, client);
  noteEnqueue(queue, spec);
  return { spec, timeoutMs: optional(toMs, timeout, 'timeout') ?? client.timeoutMs };
}

export async function sendMany(
  client: Caller,
  name: string,
  items: Iterable<unknown>,
  options: EnqueueOptions | undefined,
  producer?: Producer,
): Promise<EnqueueResult[]> {
  const shared = ENQUEUE_OPTIONS.read(options);
  const jobs = encodeItems(items, shared, (item) => prepare(client, name, item, shared));
  const bulk = client.warningLog.rejected === '' ? undefined : {};
  const settled = await Promise.allSettled(
    jobs.map((job) => client.sender.send(name, job, producer, bulk)),
  );
  const added = settled.flatMap((one) => (one.status === 'fulfilled' ? one.value : []));
  if (added.length === jobs.length) return added;
  const results = settled.map((one) =>
    one.status === 'fulfilled' ? one.value.id : (one.reason as HoldfastError),
  );
  const refused = results.find((result) => typeof result !== 'number') as HoldfastError;
  refused.results = results;
  throw refused;
}

export async function enqueueWithResult(
  client: Caller,
  queue: string,
  data: unknown,
  options: EnqueueOptions | undefined,
  more: never[],
): Promise<EnqueueResult> {
  refuseJobName(data, options, more);
  const name = toText(queue, 'queue');
  return client.sender.send(name, prepare(client, name, data, ENQUEUE_OPTIONS.read(options)));
}

export async function enqueuePending(
  client: Caller,
  queue: string,
  data: unknown,
  options: EnqueueOptions | undefined,
  more: never[],
): Promise<PendingJob> {
  refuseJobName(data, options, more);
  const name = toText(queue, 'queue');
  const job = prepare(client, name, data, ENQUEUE_OPTIONS.read(options));
  if (client.sender.closed) throw closedError('the client');
  return client.backend.pendingJobs().add(name, job, client.warningLog.log);
}

export async function enqueueAndWait<R>(
  client: Caller,
  queue: string,
  data?: unknown,
  options?: EnqueueAndWaitOptions,
): Promise<R> {
  const { signal, onProgress, ...set } = ENQUEUE_AND_WAIT_OPTIONS.read(options);
  refuseJobName(data, options && { ...options, signal: undefined, onProgress: undefined }, []);
  const name = toText(queue, 'queue');
  const { spec, timeout } = encodeItem(name, data, set, client);
  checkWait(name, client.warningLog.log);
  noteEnqueue(name, spec);
  const waitMs = optional(toMs, timeout, 'timeout');
  const keepMs = Math.max(KEEP_MS, Math.min(waitMs ?? 0, KEEP_MS_MAX));
  spec.keepFinished = toDuration(Math.max(keepMs, fromDuration(spec.keepFinished)));
  const timeoutMs = Math.min(client.timeoutMs, (waitMs ?? Infinity) + LATE_MS);
  const job = async (): Promise<number> => (await client.sender.send(name, { spec, timeoutMs })).id;
  return resultOf(await client.waits.run({ job, timeout, signal, onProgress })) as R;
}

export function batch(
  client: Caller,
  queue: string,
  second?: string | BatchOptions,
  third?: BatchOptions,
): Batch {
  const target = toText(queue, 'queue');
  // The id of a database is an object too, but has a text of its own.
  const unnamed = tagOf(second) === 'Object' && !('toJSON' in (second as object));
  const spec = unnamed
    ? toBatchSpec(undefined, second as BatchOptions, client)
    : toBatchSpec(second, third, client);
  return new Batch(client.service, target, spec, (call) => {
    const producer = new Producer(call, client.sender.limits);
    return {
      one: async (data, options) => {
        refuseJobName(data, options, []);
        const job = prepare(client, target, data, ENQUEUE_OPTIONS.read(options));
        return client.sender.send(target, job, producer);
      },
      many: (items, options) => sendMany(client, target, items, options, producer),
    };
  });
}
