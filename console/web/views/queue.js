// One queue: its summary, its groups, its batches, or its jobs in the state that the URL names.

import { bulk } from '../actions/bulk.js';
import { enqueue } from '../actions/enqueue.js';
import { deleteQueue, pauseButtons, purgeQueue } from '../actions/queue.js';
import { editOptions, optionFacts } from '../actions/queue_options.js';
import { ApiError, call } from '../lib/api.js';
import { box, h } from '../lib/dom.js';
import { STATES } from '../lib/filter.js';
import { bytes, capitalize, number, seconds, span } from '../lib/format.js';
import { live } from '../lib/live.js';
import { go, href, hrefWith } from '../lib/route.js';
import { time } from '../lib/time.js';
import { button } from '../parts/buttons.js';
import {
  badge,
  banner,
  card,
  facts,
  heading,
  link,
  note,
  subheading,
  tab,
} from '../parts/elements.js';
import { durationCharts, historyCharts } from '../parts/history.js';
import { problemLink } from '../parts/problem_link.js';
import { stoppedBanner } from '../parts/stopped_shards.js';
import { batchList } from './batches.js';
import { groupList, stoppedGroupsBanner } from './groups.js';
import { groupFilter, jobList } from './job_list.js';
import { pushCard, pushOffCard } from './push.js';
import { queueStatus } from './queues.js';
import { WhyCard } from './why.js';

/** @import { Params } from '../lib/route.js' */

const LISTS = /** @type {const} */ ([...STATES, 'finished']);
const RESERVED_LABEL_PREFIX = 'holdfast:';
const LETTER_SAMPLE_JOBS = 20;

/**
 * @param {Api.Queue} queue
 * @param {Params} params
 */
function tabs({ name: queue, counts }, params) {
  const current = params.tab ?? (params.suspended ? 'suspended' : params.state);
  return h(
    'nav',
    { 'aria-label': 'Parts of the queue' },
    tab(href('queue', { queue }), 'Summary', !current),
    LISTS.map((state) =>
      tab(
        params.tab
          ? href('queue', { queue, state })
          : hrefWith({
              state,
              group: undefined,
              outcome: undefined,
              suspended: '',
              bound: undefined,
            }),
        [`${capitalize(state)} `, badge(number(counts?.[state]), 'muted')],
        state === current,
      ),
    ),
    (Number(counts?.suspended) > 0 || current === 'suspended') &&
      tab(
        href('queue', { queue, state: 'delayed', suspended: '1' }),
        ['Suspended ', badge(number(counts?.suspended), 'muted')],
        current === 'suspended',
      ),
    tab(
      href('queue', { queue, tab: 'groups' }),
      ['Groups ', badge(number(counts?.groups), 'muted')],
      current === 'groups',
    ),
    tab(href('queue', { queue, tab: 'batches' }), 'Batches', current === 'batches'),
    tab(href('transit', { queue }), 'In transit', false),
    ['workflows', 'failures', 'workers', 'schedules'].map((view) =>
      tab(href(view, { queue }), capitalize(view), false),
    ),
  );
}

/**
 * No count tells whether a queue holds dead letters, so its first ready jobs decide.
 * @param {Api.Queue} queue
 */
async function deadLettersBanner({ name: queue, counts }) {
  if (!Number(counts?.ready)) return undefined;
  const { jobs, bound } = await call('Holdfast/ListJobs', {
    queue,
    state: 'JOB_STATE_READY',
    view: 'JOB_VIEW_FULL',
    page_size: LETTER_SAMPLE_JOBS,
    body_bytes_max: 1,
  });
  const state = 'ready';
  return (
    jobs.some(({ origin }) => origin) &&
    box(
      'banner spread accent',
      h(
        'p',
        {},
        'This queue holds dead letters. ',
        link(href('queue', { queue, state }), 'See and filter them'),
      ),
      button('Send back all ready', () => bulk('return', { queue, state, filter: { bound } })),
    )
  );
}

/** @param {Api.Queue} queue */
function labelCards({ labels = {} }) {
  const all = Object.entries(labels).sort();
  const parts = {
    Labels: all.filter(([key]) => !key.startsWith(RESERVED_LABEL_PREFIX)),
    'Protocol settings': all
      .filter(([key]) => key.startsWith(RESERVED_LABEL_PREFIX))
      .map(([key, value]) => [key.slice(RESERVED_LABEL_PREFIX.length), value]),
  };
  return Object.entries(parts).map(
    ([title, pairs]) =>
      pairs.length > 0 && card(subheading(title), facts(Object.fromEntries(pairs))),
  );
}

/** @param {Api.Problem} problem */
function problemBanner(problem) {
  const more = problemLink(problem);
  return banner(
    'warning',
    problem.message,
    note('Began ', time(problem.since), more && [' · ', more]),
  );
}

/**
 * The facts that change why the jobs wait. Exact counts would differ at every load of a busy queue.
 * @param {Api.Queue} queue
 */
function waitState({ paused, hold_end_time, update_time, counts }) {
  const stuck = [counts?.buried, counts?.stopped_groups, counts?.waiting_dead_letters];
  return [
    paused,
    Boolean(hold_end_time),
    update_time,
    counts?.paused_groups,
    stuck.map((count) => Number(count) > 0),
  ].join();
}

/**
 * @param {Api.Queue} queue
 * @param {Api.QueueCounts} [sampled] Only these counts have the age of the oldest job.
 */
function totals(queue, sampled) {
  const { name, counts } = queue;
  const overridden = href('queue', { queue: name, tab: 'groups', overridden: '1' });
  const groupCount = (count = '0') => Number(count) > 0 && link(overridden, number(count));
  return facts({
    Shard: String(queue.shard),
    Created: time(queue.create_time),
    'Oldest ready job': span(seconds(sampled?.oldest_ready_age)),
    Size: bytes(counts?.bytes),
    Enqueued: number(counts?.total_enqueued),
    'Done or removed': number(counts?.total_deleted),
    'Expired jobs': number(counts?.total_expired),
    'Waiting dead letters':
      Number(counts?.waiting_dead_letters) > 0 && number(counts?.waiting_dead_letters),
    'Failed attempts': number(counts?.total_failed),
    'Expired leases': number(counts?.total_timeouts),
    'Size of records': Number(counts?.finished) > 0 && bytes(counts?.finished_bytes),
    'Groups with overrides': groupCount(counts?.overridden_groups),
    'Paused groups': groupCount(counts?.paused_groups),
  });
}

/** @param {Api.Queue} queue */
async function summary(queue) {
  const { name } = queue;
  const { problems, history, counts } = await call('Manage/GetOverview', {
    queue: name,
    with_history: true,
  });
  return [
    box(
      'stack',
      await deadLettersBanner(queue),
      // Stopped groups have their own banner on every tab.
      problems.filter(({ kind }) => kind !== 'queue_groups_stopped').map(problemBanner),
      await pushCard(queue),
      history?.unix_seconds.length
        ? [historyCharts(history), durationCharts(history)]
        : note('No graphs yet. Nodes keep them for the 100 busiest queues.'),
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
        card(subheading('Totals'), totals(queue, counts)),
        labelCards(queue),
        pushOffCard(queue),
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

/**
 * The last that is known of a queue whose shard has stopped. Undefined for any other queue.
 * @param {string} name
 */
async function stoppedQueue(name) {
  const list = await call('Holdfast/ListQueues', {
    order: 'QUEUE_ORDER_NAME',
    prefix: name,
    page_size: 1,
    allow_partial: true,
  });
  const [queue] = list.queues;
  if (queue?.name !== name || !list.stopped_shards.includes(queue.shard)) return undefined;
  const counts = STATES.map((state) => [capitalize(state), number(queue.counts?.[state])]);
  return [
    heading(h('span', { class: 'row' }, name, badge('stopped', 'bad'))),
    stoppedBanner({
      queues: [queue],
      stopped_shards: [queue.shard],
      stopped_queues: '1',
      missing_shards: list.missing_shards.filter((shard) => shard === queue.shard),
    }),
    card(subheading('Last known counts'), facts(Object.fromEntries(counts))),
  ];
}

/** @param {Params} params */
export function queueView(params) {
  const { queue: name = '', state, job_group } = params;
  const groupField = groupFilter(params);
  const why = state || params.tab ? undefined : new WhyCard({ queue: name });
  const top = live(async () => {
    const queue = await call('Holdfast/GetQueue', { name }).catch(async (error) => {
      const isUnavailable = error instanceof ApiError && error.status === 503;
      const stopped = isUnavailable && (await stoppedQueue(name).catch(() => undefined));
      if (stopped) return stopped;
      why?.explainFailure();
      throw error;
    });
    if (Array.isArray(queue)) return queue;
    if (Number(queue.counts?.groups) > 0) groupField.hidden = false;
    const [body] = why ? await Promise.all([summary(queue), why.update(waitState(queue))]) : [];
    return [
      heading(
        h('span', { class: 'row' }, name, queueStatus(queue)),
        button('Find by key', () => go(href('key', { queue: name }))),
        button('Enqueue', () => enqueue(name, job_group)),
        pauseButtons(queue),
      ),
      tabs(queue, params),
      stoppedGroupsBanner(queue),
      why?.card(),
      body,
    ];
  });
  if (params.tab === 'groups') return [top, groupList(params)];
  if (params.tab === 'batches') return [top, batchList(params)];
  return [top, why?.spare, state && jobList(name, state, params, groupField)];
}
