// One queue: its summary, its groups, or its jobs in the state that the URL names.

import { enqueue } from '../actions/enqueue.js';
import { deleteQueue, pauseButtons, purgeQueue } from '../actions/queue.js';
import { editOptions, optionFacts } from '../actions/queue_options.js';
import { call } from '../lib/api.js';
import { box, h } from '../lib/dom.js';
import { STATES } from '../lib/filter.js';
import { bytes, capitalize, number, seconds, span } from '../lib/format.js';
import { live } from '../lib/live.js';
import { href, hrefWith } from '../lib/route.js';
import { time } from '../lib/time.js';
import { button } from '../parts/buttons.js';
import { badge, banner, card, facts, heading, note, subheading, tab } from '../parts/elements.js';
import { historyCharts } from '../parts/history.js';
import { groupList, stoppedGroupsBanner } from './groups.js';
import { groupFilter, jobList } from './job_list.js';
import { queueStatus } from './queues.js';

/** @import { Params } from '../lib/route.js' */

/**
 * @param {Api.Queue} queue
 * @param {Params} params
 */
function tabs({ name: queue, counts }, params) {
  const onGroups = params.tab === 'groups';
  const current = onGroups ? 'groups' : params.state;
  return h(
    'nav',
    { 'aria-label': 'Parts of the queue' },
    tab(href('queue', { queue }), 'Summary', !current),
    STATES.map((state) =>
      tab(
        onGroups
          ? href('queue', { queue, state })
          : hrefWith({ state, group: undefined, bound: undefined }),
        [`${capitalize(state)} `, badge(number(counts?.[state]), 'muted')],
        state === current,
      ),
    ),
    (onGroups || Number(counts?.groups) > 0) &&
      tab(
        href('queue', { queue, tab: 'groups' }),
        ['Groups ', badge(number(counts?.groups), 'muted')],
        onGroups,
      ),
    ['failures', 'workers', 'schedules'].map((view) =>
      tab(href(view, { queue }), capitalize(view), false),
    ),
  );
}

/** @param {Api.Queue} queue */
async function summary(queue) {
  const { name, counts } = queue;
  const {
    problems,
    history,
    counts: sampled,
  } = await call('Manage/GetOverview', {
    queue: name,
    with_history: true,
  });
  const totals = facts({
    Created: time(queue.create_time),
    'Oldest ready job': span(seconds(sampled?.oldest_ready_age)),
    Size: bytes(counts?.bytes),
    Enqueued: number(counts?.total_enqueued),
    Deleted: number(counts?.total_deleted),
    'Failed attempts': number(counts?.total_failed),
    'Expired leases': number(counts?.total_timeouts),
  });
  return [
    box(
      'stack',
      // Stopped groups have their own banner on every tab.
      problems
        .filter(({ kind }) => kind !== 'queue_groups_stopped')
        .map(({ message, since }) => banner('warning', message, note('Began ', time(since)))),
      history?.unix_seconds.length
        ? historyCharts(history)
        : note('No graphs yet. Nodes keep a history of the 100 busiest queues.'),
    ),
    box(
      'columns',
      card(
        subheading(
          'Options',
          button('Edit options', () => editOptions(name)),
        ),
        optionFacts(queue),
      ),
      box(
        'stack',
        card(subheading('Totals'), totals),
        card(
          subheading(
            'Delete all jobs and keep the queue',
            button('Purge', () => purgeQueue(name), 'danger'),
          ),
        ),
        card(
          subheading(
            'Delete the queue, its jobs and its schedules',
            button('Delete queue', () => deleteQueue(name), 'danger'),
          ),
        ),
      ),
    ),
  ];
}

/** @param {Params} params */
export function queueView(params) {
  const { queue: name = '', state, job_group } = params;
  const onGroups = params.tab === 'groups';
  const groupField = groupFilter(params);
  const top = live(async () => {
    const queue = await call('Holdfast/GetQueue', { name });
    if (Number(queue.counts?.groups) > 0) groupField.hidden = false;
    return [
      heading(
        h('span', { class: 'row' }, name, queueStatus(queue)),
        button('Enqueue', () => enqueue(name, job_group)),
        pauseButtons(queue),
      ),
      tabs(queue, params),
      stoppedGroupsBanner(queue),
      !state && !onGroups && (await summary(queue)),
    ];
  });
  return [
    top,
    onGroups ? groupList(name, params) : state && jobList(name, state, params, groupField),
  ];
}
