// The first screen: what is wrong and since when, then totals, graphs and the worst queues.

import { call } from '../lib/api.js';
import { box, h } from '../lib/dom.js';
import { number, plural, seconds, span, words } from '../lib/format.js';
import { live } from '../lib/live.js';
import { patch } from '../lib/patch.js';
import { href } from '../lib/route.js';
import { setClock, time } from '../lib/time.js';
import { badge, heading, link, note, subheading } from '../parts/elements.js';
import { historyCharts } from '../parts/history.js';
import { problemLink } from '../parts/problem_link.js';
import { stoppedBanner } from '../parts/stopped_shards.js';
import { table } from '../parts/table.js';
import { queueTable } from './queues.js';

/** @import { Params } from '../lib/route.js' */
/** @import { Tone } from '../parts/elements.js' */
/** @import { Column } from '../parts/table.js' */

// Enough for each kind of a queue's problem.
const PROBLEMS_SHOWN = 10;
// The graphs are most of an answer, and they gain a point only every 10 s.
const HISTORY_EVERY_MS = 15_000;
const QUEUES_SHOWN = 8;
/** @type {Record<string, Tone>} */
const TONES = { PROBLEM_SEVERITY_NOTICE: 'muted', PROBLEM_SEVERITY_CRITICAL: 'bad' };

/**
 * A queue can have several stuck workers and doubtful schedules. Their messages begin with a name.
 * Jobs from several queues can be stuck on their way to it. Those messages begin with a count.
 * Its workers can be blocked at several limits, and several of its batches can be open.
 * @param {Api.Problem} problem
 */
function problemKey({ kind, queue, node_id, message }) {
  const [subject] = message.split(': ');
  if (kind === 'outbox_stuck') return `${kind} ${queue} ${subject.replace(/^\d+ jobs?/, '')}`;
  if (kind === 'worker_blocked') return `${kind} ${message.replace(/\d+ jobs?/, '')}`;
  if (kind === 'batch_open') return `${kind} ${message}`;
  if (kind === 'worker_no_contact') return `${kind} ${message.replace(/\d+ s\./, '')}`;
  const isNamed = kind === 'worker_stuck' || kind === 'schedule_doubtful';
  return `${kind} ${queue} ${node_id} ${isNamed ? subject : ''}`;
}

/** @type {Column<Api.Problem>[]} */
const COLUMNS = [
  {
    title: 'Severity',
    kind: 'tight',
    cell: ({ severity }) => badge(words(severity), TONES[severity] ?? 'warning'),
  },
  { title: 'Problem', kind: 'text', cell: ({ message }) => message },
  { title: 'Since', kind: 'tight', cell: ({ since }) => time(since) },
  {
    title: 'Details',
    kind: 'tight',
    cell: (problem) =>
      problemLink(problem) ?? link(href('queue', { queue: problem.queue }), 'See queue'),
  },
];

/** @param {Api.Overview} overview */
function totals({ queues, counts, activity }) {
  const tiles = [
    ['Queues', number(queues), 'name'],
    ['Ready', number(counts?.ready), 'ready'],
    ['Oldest ready', span(seconds(counts?.oldest_ready_age)), 'age'],
    ['Done/min', number(activity?.done_per_minute), 'throughput'],
    ['Failed/min', number(activity?.failed_per_minute), 'failures'],
    ['Buried', number(counts?.buried), 'buried'],
  ];
  return box(
    'tiles',
    tiles.map(([label, value, order]) =>
      link(href('queues', { order }), note(label), h('strong', {}, value)),
    ),
  );
}

/**
 * @param {Params} params
 * @param {{ history?: Api.History, due: number }} graphs Kept from one call to the next.
 * @param {() => Promise<boolean>} hasOutage Only those who may monitor get it as a problem.
 */
async function drawStatus(params, graphs, hasOutage) {
  const with_history = performance.now() >= graphs.due;
  const overview = await call('Manage/GetOverview', {
    with_history,
    max_problems: params.problems ? 0 : PROBLEMS_SHOWN,
  });
  if (with_history) {
    graphs.history = overview.history;
    graphs.due = performance.now() + HISTORY_EVERY_MS;
  }
  setClock(overview.time);
  const total = Number(overview.total_problems);
  const { problems } = overview;
  if (total === 0 && (await hasOutage()))
    return [heading('Overview'), totals(overview), graphs.history && historyCharts(graphs.history)];
  return [
    heading(
      total > 0 ? plural(total, 'problem') : 'All is well',
      note(
        problems.length < total && `Showing ${problems.length}, the worst of each kind. `,
        'Sampled ',
        time(overview.sample_time),
      ),
      !params.problems &&
        problems.length < total &&
        link(href('overview', { problems: 'all' }), 'Show more'),
    ),
    table(COLUMNS, problems, {
      key: problemKey,
      empty: h('span', { class: 'good' }, '✓ Nothing needs your attention.'),
    }),
    totals(overview),
    graphs.history && historyCharts(graphs.history),
  ];
}

/** @param {Params} params */
export function overviewView(params) {
  const graphs = { due: 0 };
  const outage = h('div', { hidden: true });
  let hasOutage = Promise.resolve(false);
  const queues = live(async () => {
    const loading = call('Holdfast/ListQueues', {
      order: 'QUEUE_ORDER_TROUBLE',
      page_size: QUEUES_SHOWN,
      allow_partial: true,
    });
    hasOutage = loading.then((list) => list.stopped_shards.length > 0).catch(() => false);
    const list = await loading;
    const banner = stoppedBanner(list);
    patch(outage, h('div', { hidden: !banner }, banner), 'rearrange');
    return queueTable(list.queues, list.stopped_shards);
  });
  return [
    outage,
    live(() => drawStatus(params, graphs, () => hasOutage)),
    subheading('Queues, worst first', link(href('queues'), 'All queues')),
    queues,
  ];
}
