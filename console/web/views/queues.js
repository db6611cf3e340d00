// The list of queues. The server sorts and searches, and sends one page.

import { enqueue } from '../actions/enqueue.js';
import { pauseButtons } from '../actions/queue.js';
import { call } from '../lib/api.js';
import { box, h } from '../lib/dom.js';
import { capitalize, number, plural, rate, seconds, span } from '../lib/format.js';
import { live } from '../lib/live.js';
import { href, route } from '../lib/route.js';
import { time } from '../lib/time.js';
import { button } from '../parts/buttons.js';
import { sparkline } from '../parts/charts.js';
import { badge, heading, note, queueLink } from '../parts/elements.js';
import { orderBox, searchBox } from '../parts/forms.js';
import { stoppedBanner } from '../parts/stopped_shards.js';
import { pager, table } from '../parts/table.js';

/** @import { STATES } from '../lib/filter.js' */
/** @import { Params } from '../lib/route.js' */
/** @import { Column } from '../parts/table.js' */

const ORDERS = {
  trouble: 'Worst first',
  name: 'By name',
  ready: 'Most ready',
  age: 'Oldest job',
  buried: 'Most buried',
  failures: 'Most failures',
  throughput: 'Busiest',
};

/**
 * Whether a queue pushes, everything that limits its hand-outs, and its problems.
 * @param {Api.Queue} queue
 */
export function queueStatus({
  paused,
  pause_reason,
  resume_time,
  hold_end_time,
  max_rate,
  activity,
  pushes,
}) {
  const problems = (activity?.problems ?? []).map((kind) =>
    kind.replace('queue_', '').replaceAll('_', ' '),
  );
  return [
    pushes && badge('push', 'accent'),
    problems
      .filter((kind) => kind !== 'paused' && kind !== 'held')
      .map((kind) =>
        kind === 'no workers'
          ? badge(pushes ? 'not delivering' : kind, 'bad')
          : badge(kind, 'warning'),
      ),
    paused && [
      badge('paused', 'warning'),
      note(pause_reason, resume_time && [' (ends ', time(resume_time), ')']),
    ],
    hold_end_time && [badge('held by a worker', 'warning'), note('ends ', time(hold_end_time))],
    rate(max_rate) && badge(`max ${rate(max_rate)}`, 'muted'),
  ];
}

/**
 * @param {typeof STATES[number]} state
 * @returns {Column<Api.Queue>}
 */
function countColumn(state) {
  const tone = state === 'buried' ? 'bad' : 'accent';
  return {
    title: capitalize(state),
    kind: 'number',
    cell: ({ name, counts }) =>
      h(
        'a',
        {
          href: href('queue', { queue: name, state }),
          class: Number(counts?.[state]) ? tone : 'muted',
        },
        number(counts?.[state]),
      ),
  };
}

/**
 * @param {Api.Queue[]} queues
 * @param {number[]} stoppedShards
 * @param {string} [search]
 */
export function queueTable(queues, stoppedShards, search) {
  const isStopped = (/** @type {Api.Queue} */ { shard }) => stoppedShards.includes(shard);
  const by = (/** @type {string} */ order) => href('queues', { search, order });
  /** @type {Column<Api.Queue>[]} */
  const columns = [
    {
      title: 'Queue',
      kind: 'text',
      sort: by('name'),
      cell: (queue) =>
        box(
          'row',
          queueLink(queue.name),
          isStopped(queue) ? badge('stopped', 'bad') : queueStatus(queue),
        ),
    },
    { title: 'Shard', kind: 'number', cell: ({ shard }) => String(shard) },
    {
      title: 'Oldest',
      kind: 'number',
      sort: by('age'),
      cell: ({ counts }) => counts?.oldest_ready_age && span(seconds(counts.oldest_ready_age)),
    },
    { ...countColumn('ready'), sort: by('ready') },
    {
      title: 'Trend',
      kind: 'tight',
      cell: ({ activity }) => sparkline(activity?.ready_history.map(Number) ?? []),
    },
    countColumn('delayed'),
    countColumn('reserved'),
    { ...countColumn('buried'), sort: by('buried') },
    {
      title: 'In/min',
      kind: 'number',
      sort: by('throughput'),
      cell: ({ activity }) => number(activity?.enqueued_per_minute),
    },
    {
      title: 'Done/min',
      kind: 'number',
      cell: ({ activity }) => number(activity?.done_per_minute),
    },
    {
      title: 'Failed/min',
      kind: 'number',
      sort: by('failures'),
      cell: ({ name, activity }) =>
        h(
          'a',
          {
            href: href('failures', { queue: name }),
            class: activity?.failed_per_minute ? 'bad' : 'muted',
          },
          number(activity?.failed_per_minute),
        ),
    },
    {
      title: 'Actions',
      kind: 'tight',
      cell: (queue) => !isStopped(queue) && box('row', pauseButtons(queue)),
    },
  ];
  const empty = search
    ? `No queue's name contains "${search}".`
    : ['There are no queues yet. Create one with ', h('code', {}, 'holdfast enqueue mail hello')];
  return table(columns, queues, { key: ({ name }) => name, empty });
}

/** @param {Params} params */
export function queuesView({ order = 'trouble' }) {
  const sort = orderBox(ORDERS, order);
  return [
    heading('Queues', searchBox('Filter by name'), sort, button('Enqueue', enqueue)),
    live(async () => {
      const { search, page } = route().params;
      const answer = await call('Holdfast/ListQueues', {
        order: /** @type {Api.QueueOrder} */ (`QUEUE_ORDER_${sort.value.toUpperCase()}`),
        search,
        page_token: page,
        allow_partial: true,
      });
      return [
        stoppedBanner(answer),
        queueTable(answer.queues, answer.stopped_shards, search),
        pager(
          `${answer.queues.length} of ${plural(answer.matching_queues, 'queue')}`,
          answer.next_page_token,
        ),
      ];
    }),
  ];
}
