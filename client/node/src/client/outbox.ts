// Enqueues inside a PostgreSQL transaction. client/go/outbox/schema.sql defines the table.

import type { ClientOptions } from './client_options';
import { PLAIN_JSON, toCodec } from '../model/codec';
import { JOB_HINTS } from '../model/foreign_options';
import type { JobSpec } from '../generated/holdfast/v1/job';
import { type Encoder, encodeItem, encodeItems } from '../model/item';
import { JOB_OPTION_NAMES } from '../model/job_fields';
import { checkNewJob, otherOptionIn } from '../model/job_rules';
import { type EnqueueOptions, refuseJobName, sizeOf } from '../model/job_spec';
import { OptionNames } from '../model/options';
import { toTracing } from '../job/tracing';
import { optional, show, toText } from '../model/values';
import { Warnings } from '../model/warnings';
import { type OutboxTransaction, describePool, writerOf } from './transactions';

export interface OutboxOptions extends Pick<ClientOptions, 'codec' | 'inject' | 'openTelemetry'> {
  /** `name` or `schema.name`, in lower case. By default `holdfast_outbox`. */
  table?: string;
  /** As for a Client. They apply to the warnings that need no server. */
  warnings?: ClientOptions['warnings'];
  silenceWarnings?: ClientOptions['silenceWarnings'];
}

export type OutboxJobOptions = Omit<EnqueueOptions, 'timeout' | 'typedAttributes'>;

const OPTIONS = new OptionNames<OutboxOptions>('Outbox', [
  'table',
  'codec',
  'inject',
  'openTelemetry',
  'warnings',
  'silenceWarnings',
]);
const JOB_OPTIONS = new OptionNames<EnqueueOptions>('enqueue', JOB_OPTION_NAMES, JOB_HINTS);
const BYTES_MAX = 128 << 20;
const TABLE = /^([a-z_][a-z0-9_]{0,62}\.)?[a-z_][a-z0-9_]{0,49}$/;
const COLUMNS = Object.keys(toRow('', {})).join(', ');
const STORED = [
  'group',
  ...COLUMNS.replace(/_./g, (two) => two.slice(1).toUpperCase()).split(', '),
];

function storable(text: string | undefined, name: string): string | undefined {
  if (text?.includes('\0')) {
    throw new TypeError(`${name} contains a NUL character, which PostgreSQL cannot store`);
  }
  return text === '' ? undefined : text;
}

function toInterval(span: JobSpec['delay']): string | undefined {
  if (span === undefined) return undefined;
  return `${Number(span.seconds ?? 0)} seconds ${Math.ceil((span.nanos ?? 0) / 1000)} microseconds`;
}

function toRow(queue: string, spec: JobSpec): Record<string, unknown> {
  const { runAt } = spec;
  const texts = Object.entries(spec.attributes ?? {}).flat();
  for (const text of texts) storable(text, 'an attribute');
  return {
    queue,
    body: `\\x${spec.body?.toString('hex') ?? ''}`,
    priority: spec.priority,
    delay: runAt ? undefined : toInterval(spec.delay),
    run_at: runAt && new Date(Number(runAt.seconds ?? 0) * 1000 + (runAt.nanos ?? 0) / 1e6),
    lease: toInterval(spec.lease),
    ttl: toInterval(spec.ttl),
    attributes: texts.length > 0 ? spec.attributes : undefined,
    group_name: storable(spec.group, 'group'),
    dedup_key: storable(spec.dedupKey, 'dedupKey'),
    dedup_window: toInterval(spec.dedupWindow),
    dedup_scope: [undefined, 'window', 'waiting', 'done'][spec.dedupScope ?? 0],
    on_repeat: [undefined, 'keep', 'replace'][spec.onRepeat ?? 0],
    max_delay: toInterval(spec.maxDelay),
    keep_finished: toInterval(spec.keepFinished),
  };
}

function checkStored(spec: JobSpec): void {
  const other = otherOptionIn(spec, STORED);
  if (other === undefined) return;
  const advice = other === 'typedAttributes' ? '; put them into the data' : '';
  throw new TypeError(`the outbox table cannot hold ${other}${advice}`);
}

/**
 * Writes jobs to an outbox table, so that they exist exactly if the transaction commits.
 * holdfast-relay moves them to the cluster. An Outbox holds no connection.
 */
export class Outbox {
  private readonly encoder: Encoder;
  private readonly insert: string;

  constructor(given: OutboxOptions = {}) {
    const options = OPTIONS.read(given);
    const table = toText(options.table ?? 'holdfast_outbox', 'table').trim();
    if (!TABLE.test(table)) {
      throw new TypeError(
        `table: ${show(table)} is not NAME or SCHEMA.NAME, with up to 50 of a-z, 0-9 and _`,
      );
    }
    const quoted = `"${table.replace('.', '"."')}"`;
    this.insert =
      `INSERT INTO ${quoted} (${COLUMNS}) SELECT ${COLUMNS} ` +
      `FROM json_populate_recordset(NULL::${quoted}, $1::text::json)`;
    this.encoder = {
      codec: optional(toCodec, options.codec, 'codec') ?? PLAIN_JSON,
      inject: toTracing(options).inject,
      giveWarning: new Warnings(options).check,
    };
  }

  /**
   * Adds a job in the client's transaction. The job gets its id after the commit. A TypeError or
   * RangeError leaves the transaction usable. Other errors are those of the driver.
   */
  async enqueue(
    client: OutboxTransaction,
    queue: string,
    data?: unknown,
    options?: OutboxJobOptions,
    ...more: never[]
  ): Promise<void> {
    const write = this.writerFor(client);
    refuseJobName(data, options, more);
    const name = toText(queue, 'queue');
    const { spec } = encodeItem(name, data, JOB_OPTIONS.read(options), this.encoder);
    checkNewJob(name, spec);
    await write(name, [spec]);
  }

  /** Adds a job for each item, which is data or an `Item`, in order and with one statement. */
  async enqueueMany(
    client: OutboxTransaction,
    queue: string,
    items: Iterable<unknown>,
    options?: OutboxJobOptions,
  ): Promise<void> {
    const write = this.writerFor(client);
    const shared = JOB_OPTIONS.read(options);
    const name = toText(queue, 'queue');
    checkNewJob(name, {});
    const specs = encodeItems(items, shared, (item) => {
      const { spec } = encodeItem(name, item, shared, this.encoder);
      checkNewJob(name, spec);
      return spec;
    });
    await write(name, specs);
  }

  private writerFor(client: OutboxTransaction): (queue: string, specs: JobSpec[]) => Promise<void> {
    const run = writerOf(client);
    return async (queue, specs) => {
      if (specs.length === 0) return;
      if (specs.reduce((sum, spec) => sum + sizeOf(spec), 0) > BYTES_MAX) {
        throw new RangeError(`the jobs of one call can have at most ${BYTES_MAX >> 20} MiB`);
      }
      specs.forEach(checkStored);
      const pool = describePool(client);
      if (pool !== undefined) this.encoder.giveWarning('outbox_outside_transaction', queue, pool);
      await run(this.insert, JSON.stringify(specs.map((spec) => toRow(queue, spec))));
    };
  }
}
