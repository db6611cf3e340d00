import { call } from '../lib/api.js';
import { encodeBody } from '../lib/body.js';
import { box } from '../lib/dom.js';
import { parseAttributes } from '../lib/filter.js';
import { parseCount, parseDuration, typedName } from '../lib/format.js';
import { go, href } from '../lib/route.js';
import { parseTime } from '../lib/timestamp.js';
import { ask } from '../parts/dialog.js';
import { choice, field, textArea } from '../parts/forms.js';
import { notify } from '../parts/notices.js';

/** @import { Values } from '../parts/forms.js' */

const SCOPES = {
  '': 'Default',
  DEDUP_SCOPE_WINDOW: 'For the dedup window',
  DEDUP_SCOPE_WAITING: 'While it waits',
  DEDUP_SCOPE_DONE: 'Until it is done',
};
const REPEATS = { ON_REPEAT_KEEP: 'Keep the earlier job', ON_REPEAT_REPLACE: 'Replace it' };

/** @type {{name: string, kind: string, label: string, hint: string, value?: number}[]} */
const FIELDS = [
  // Generated from queue/model/job_fields.toml (form). Do not edit.
  {
    name: 'priority',
    kind: 'count',
    label: 'Priority',
    hint: '0 is the most urgent.',
    value: 1024,
  },
  {
    name: 'group',
    kind: 'text',
    label: 'Group',
    hint: 'Such as a tenant.',
  },
  {
    name: 'keep_finished',
    kind: 'duration',
    label: 'Keep finished for',
    hint: 'Such as 1h. Keeps a record.',
  },
  {
    name: 'delay',
    kind: 'duration',
    label: 'Delay',
    hint: 'Such as 10m.',
  },
  {
    name: 'run_at',
    kind: 'time',
    label: 'Run at',
    hint: 'Such as 2030-01-31 09:00, in your time zone.',
  },
  {
    name: 'max_delay',
    kind: 'duration',
    label: 'Max delay',
    hint: 'Limits the wait of a job that keeps being replaced.',
  },
  // End of generated code.
];

/** @type {Record<string, (text: string) => unknown>} By kind. Undefined leaves a field unset. */
const PARSERS = {
  count: (text) => (text.trim() ? Number(parseCount(text)) : undefined),
  duration: parseDuration,
  flag: (text) => text === 'on' || undefined,
  text: (text) => text || undefined,
  time: parseTime,
};

/**
 * @param {Values} values
 * @returns {Api.Request<Api.JobSpec>}
 */
function toJob(values) {
  const { body, attributes, delay, run_at, key, scope, repeat, max_delay } = values;
  if (delay.trim() && run_at.trim()) throw new Error('Fill in Delay or Run at, not both.');
  if (max_delay.trim() && !(key && repeat === 'ON_REPEAT_REPLACE'))
    throw new Error('Max delay needs a dedup key, and "Replace it" on a repeat.');
  return {
    body: encodeBody(body),
    attributes: parseAttributes(attributes),
    ...Object.fromEntries(FIELDS.map(({ name, kind }) => [name, PARSERS[kind](values[name])])),
    ...(key && {
      dedup_key: key,
      dedup_scope: /** @type {Api.DedupScope | undefined} */ (scope || undefined),
      on_repeat: /** @type {Api.OnRepeat} */ (repeat),
    }),
  };
}

/**
 * @param {string} [queue]
 * @param {string} [group]
 */
export function enqueue(queue, group) {
  ask({
    title: 'Enqueue a job',
    content: [
      field('Queue', 'queue', { value: queue, required: true }),
      textArea('Body', 'body'),
      textArea('Attributes (NAME=VALUE, one per line)', 'attributes'),
      box(
        'fields',
        ...FIELDS.map(({ name, kind, label, hint, value }) =>
          kind === 'flag'
            ? choice(label, name, { off: 'Off', on: 'On' }, 'off', hint)
            : field(label, name, { value: name === 'group' ? group : value, hint }),
        ),
        field('Dedup key', 'key'),
        choice('Unique', 'scope', SCOPES),
        choice('On a repeat', 'repeat', REPEATS),
      ),
    ],
    confirm: 'Enqueue job',
    async action(values, request_id) {
      const { results } = await call('Holdfast/Enqueue', {
        queue: values.queue.trim(),
        jobs: [{ ...toJob(values), group: typedName(values.group, group) }],
        request_id,
      });
      const { job_id: id, deduplicated, replaced } = results[0];
      if (deduplicated) notify(`Job ${id} already has this key, so nothing was added.`);
      else notify(`Enqueued job ${id}${replaced ? ', which replaced the earlier job' : ''}.`);
      go(href('job', { id }));
    },
  });
}
