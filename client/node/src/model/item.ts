// The items of a bulk enqueue, and their own options.

import type { Codec } from './codec';
import { checkSpans } from './doubtful_values';
import { describeError, isError } from './error_text';
import type { JobSpec } from '../generated/holdfast/v1/job';
import { ENQUEUE_OPTIONS, type EnqueueOptions, toAttributes, toJobSpec } from './job_spec';
import { warnOnce } from './options';
import { fromTypedMessages, toTypedMessages } from './typed_attributes';
import { show } from './values';
import type { Warn } from './warning_log';

/** Found on the items of every copy of this package. */
const ITEM = Symbol.for('holdfast.item');

/** A job for `enqueueMany` with options of its own. They override those of the call. */
export class Item<T = unknown> {
  /** @internal */
  readonly [ITEM] = true;

  constructor(
    readonly data: T,
    readonly options: EnqueueOptions = {},
  ) {}
}

function isItem(value: unknown): value is Item {
  return typeof value === 'object' && value !== null && ITEM in value;
}

/** @internal */
export function dataOf(item: unknown): unknown {
  return isItem(item) ? item.data : item;
}

/** @internal */
export function toItems(items: unknown): Iterable<unknown> {
  const isList = typeof items === 'object' && items !== null && Symbol.iterator in items;
  if (isList && !(items instanceof Uint8Array)) return items as Iterable<unknown>;
  throw new TypeError(`items: ${show(items)} is not an array or another iterable of jobs`);
}

/** The data and the options of an Item or of plain data. Attributes are merged. */
function unwrap(item: unknown, shared: EnqueueOptions): [unknown, EnqueueOptions] {
  if (!isItem(item)) return [item, shared];
  const own = ENQUEUE_OPTIONS.read(item.options);
  const attributes = { ...toAttributes(shared.attributes), ...toAttributes(own.attributes) };
  if (shared.typedAttributes) {
    const both = [shared, own].flatMap((one) => toTypedMessages(one.typedAttributes) ?? []);
    own.typedAttributes = fromTypedMessages(both);
  }
  const { delay, runAt } = own.delay === undefined && own.runAt === undefined ? shared : own;
  return [item.data, { ...shared, ...own, attributes, delay, runAt }];
}

/** Adds attributes to a new job. */
export type Inject = (attributes: Record<string, string>) => void;

/**
 * What a client does to each new job.
 * @internal
 */
export interface Encoder {
  readonly codec: Codec;
  readonly inject?: Inject | undefined;
  /** May throw, to reject the job. */
  readonly giveWarning: Warn;
}

/** @internal */
export function encodeItem(
  queue: string,
  item: unknown,
  shared: EnqueueOptions,
  encoder: Encoder,
): { spec: JobSpec; timeout: EnqueueOptions['timeout'] } {
  const [data, options] = unwrap(item, shared);
  const attributes = toAttributes(options.attributes);
  encoder.inject?.(attributes);
  // Not a spread: see `withId` in nodes.ts.
  const spec = toJobSpec(data, Object.assign({}, options, { attributes }), encoder.codec);
  checkSpans(options, queue, encoder.giveWarning);
  return { spec, timeout: options.timeout };
}

/**
 * Encodes each item before it reads the next, because a generator may reuse one object. Rejects
 * what would add other jobs than the caller meant, or none.
 * @internal
 */
export function encodeItems<T>(
  items: unknown,
  shared: EnqueueOptions,
  encode: (item: unknown) => T,
): T[] {
  // With `replace`, the caller asks for the last item to win.
  const drops = (shared.dedupKey ?? '') !== '' && shared.onRepeat !== 'replace';
  const encoded: T[] = [];
  let [count, sharingKey] = [0, 0];
  let error: Error | undefined;
  for (const item of toItems(items)) {
    if (drops && sharesKey(item) && ++sharingKey > 1) {
      throw new TypeError(
        'dedupKey: one key would turn all items into one job; ' +
          'give each its own with new Item(data, { dedupKey })',
      );
    }
    if (count === 0 && typeof item === 'object' && item && 'data' in item && 'opts' in item) {
      warnOnce(
        "enqueueMany stores an item's 'opts' as data; for options, pass new Item(data, opts)",
      );
    }
    try {
      // After an error the loop only counts, so that `results` has an entry for each item.
      if (error === undefined) encoded.push(encode(item));
    } catch (cause) {
      const message = `item ${count}: ${describeError(cause).message}; no item was added`;
      const isWarning = isError(cause) && 'reason' in cause && cause.reason === 'WARNING_REJECTED';
      error = isWarning ? cause : new TypeError(message, { cause });
    }
    count += 1;
  }
  if (error === undefined) return encoded;
  throw Object.defineProperty(error, 'results', { value: new Array(count).fill(error) });
}

function sharesKey(item: unknown): boolean {
  return !isItem(item) || ENQUEUE_OPTIONS.read(item.options).dedupKey === undefined;
}
