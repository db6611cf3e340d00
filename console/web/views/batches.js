// The batches of the cluster or of one queue, and a single batch.

import { cancelBatchButton } from '../actions/batch.js';
import { call, ignoring } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { STATES } from '../lib/filter.js';
import { capitalize, number, plural } from '../lib/format.js';
import { live } from '../lib/live.js';
import { go, href, hrefWith } from '../lib/route.js';
import { time } from '../lib/time.js';
import { batchLink, batchProgress, batchState } from '../parts/batch_progress.js';
import { banner, card, facts, groupName, heading, link, queueLink } from '../parts/elements.js';
import { missingShards } from '../parts/missing_shards.js';
import { pager, table } from '../parts/table.js';

/** @import { Params } from '../lib/route.js' */
/** @import { Column } from '../parts/table.js' */

const PAGE_SIZE = 50;
const INTERVAL_MS = 2_000;

/** @type {Column<Api.Batch>[]} */
const COLUMNS = [
  { title: 'Batch', kind: 'text', cell: ({ queue, name }) => batchLink(queue, name) },
  { title: 'Queue', kind: 'text', cell: ({ queue }) => queueLink(queue) },
  { title: 'Progress', kind: 'text', cell: batchProgress },
  { title: 'State', cell: batchState },
  { title: 'Jobs', kind: 'number', cell: ({ total }) => number(total) },
  { title: 'Opened', cell: ({ create_time }) => time(create_time) },
  { title: 'Ended', cell: ({ end_time }) => time(end_time) },
  { title: 'Actions', kind: 'tight', cell: cancelBatchButton },
];

/** @param {Params} params */
async function drawBatches({ queue, running, page }) {
  const { batches, next_page_token, missing_shards } = await call('Holdfast/ListBatches', {
    allow_partial: true,
    queue,
    only_running: Boolean(running),
    page_size: PAGE_SIZE,
    page_token: page,
  });
  const columns = COLUMNS.filter(({ title }) => !queue || title !== 'Queue');
  const empty = next_page_token
    ? 'No match among the batches examined so far.'
    : `No ${running ? 'running ' : ''}batches found.`;
  return [
    missingShards(missing_shards),
    table(columns, batches, { key: (batch) => `${batch.queue} ${batch.name}`, empty }),
    pager(plural(batches.length, 'batch', 'batches'), next_page_token, {
      label: batches.length < PAGE_SIZE ? 'Search further' : undefined,
    }),
  ];
}

/** @param {Params} params */
export function batchList(params) {
  const onlyRunning = h('input', {
    type: 'checkbox',
    checked: Boolean(params.running),
    onchange: () => go(hrefWith({ running: params.running ? undefined : '1' })),
  });
  return [
    h('div', { class: 'row' }, h('label', { class: 'row' }, onlyRunning, 'Only running batches')),
    live(() => drawBatches(params), INTERVAL_MS),
  ];
}

/** @param {Params} params */
export function batchesView({ running, page }) {
  return [heading('Batches'), batchList({ running, page })];
}

/** @param {Api.Batch} batch */
function jobLinks({ queue, name }) {
  return [...STATES, 'finished'].map((state, i) => [
    i > 0 && ' · ',
    link(href('queue', { queue, state, batch: name }), capitalize(state)),
  ]);
}

/** @param {Params} params */
export function batchView({ queue = '', name = '' }) {
  const others = () => link(href('queue', { queue, tab: 'batches' }), 'All batches of this queue');
  return live(async () => {
    const batch = await call('Holdfast/GetBatch', { queue, name }).catch(ignoring(404));
    if (!batch) {
      const why = 'There is no such batch. By default, a batch is kept for a day after its end. ';
      return [heading(['Batch ', groupName(name)]), banner('muted', why, others())];
    }
    return [
      heading(
        ['Batch ', groupName(name), ' ', batchState(batch)],
        others(),
        cancelBatchButton(batch),
      ),
      card(
        h('div', {}, batchProgress(batch)),
        facts({
          Queue: queueLink(queue),
          Jobs: number(batch.total),
          'List its jobs': jobLinks(batch),
          Strict: batch.strict
            ? 'Yes. A retried job is pending again, and a duplicate counts as a member.'
            : 'No',
          Opened: time(batch.create_time),
          Ended: time(batch.end_time),
        }),
      ),
    ];
  }, INTERVAL_MS);
}
