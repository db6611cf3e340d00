// Turns on a queue's history (docs/history.md), and purges its records.

import { call, ignoring } from '../lib/api.js';
import { box, h } from '../lib/dom.js';
import { commandLine, parseDuration, plural, seconds } from '../lib/format.js';
import { reload } from '../lib/route.js';
import { button } from '../parts/buttons.js';
import { ask } from '../parts/dialog.js';
import { field } from '../parts/forms.js';
import { notify } from '../parts/notices.js';

/** @param {string} name */
function turnOn(name) {
  ask({
    title: `Turn on history for ${name}`,
    content: [
      h('p', {}, 'Each job that finishes from now on leaves a record, with its body and result.'),
      field('Keep finished jobs for', 'keep', { value: '7d', required: true, hint: 'Up to 90d.' }),
    ],
    confirm: 'Turn on history',
    command: ({ keep }) => ['queue', 'set', name, `--keep-finished=${parseDuration(keep)}`],
    async action({ keep }) {
      const keep_finished = parseDuration(keep);
      if (!seconds(keep_finished)) throw new Error('Enter a duration of at least 1s.');
      await call('Holdfast/UpdateQueue', {
        queue: { name, keep_finished },
        update_mask: 'keepFinished',
      });
      notify(`History is on for ${name}.`);
    },
  });
}

/** @param {string} [queue] */
export function historyCommand(queue = 'QUEUE') {
  return [
    h('code', {}, commandLine(['queue', 'set', queue, '--keep-finished', '7d'])),
    ". The jobs' data then stays on disk for a week.",
  ];
}

/**
 * Says how to turn on a queue's history. Undefined if it is on.
 * @param {string} name An idle queue without options may be gone.
 */
export async function historyOffBanner(name) {
  const queue = await call('Holdfast/GetQueue', { name }).catch(ignoring(404));
  if (seconds(queue?.keep_finished) > 0) return undefined;
  return box(
    'banner spread accent',
    h(
      'p',
      {},
      `History is off for ${name}, so a job leaves a record only if it asks for one. To keep all, run `,
      historyCommand(name),
    ),
    button('Turn on history', () => turnOn(name)),
  );
}

/** @param {string} queue */
export async function purgeRecords(queue) {
  const { counts } = await call('Holdfast/GetQueue', { name: queue });
  ask({
    title: `Purge the records of ${queue}`,
    content: h(
      'p',
      {},
      'This removes the record and result of every finished job, whatever the filter. Jobs that have not finished stay. You cannot undo this.',
    ),
    confirm: `Purge ${plural(counts?.finished ?? 0, 'record')}`,
    danger: true,
    queueToType: queue,
    command: () => ['purge', queue, '--state=finished'],
    async action(_, request_id) {
      await call('Holdfast/PurgeQueue', { queue, states: ['JOB_STATE_FINISHED'], request_id });
      notify(`Purged the records of ${queue}.`);
      reload();
    },
  });
}
