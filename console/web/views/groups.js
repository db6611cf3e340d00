// The groups (docs/groups.md) of one queue or of all, and why they wait. failures.js has the failure
// groups.

import { chooseGroup, editGroup, groupPauseButton } from '../actions/group.js';
import { deleteJob, retryJob } from '../actions/job.js';
import { endHolds } from '../actions/queue.js';
import { editOptions } from '../actions/queue_options.js';
import { call } from '../lib/api.js';
import { box, h } from '../lib/dom.js';
import { apiState, STATES } from '../lib/filter.js';
import { capitalize, number, plural, rate } from '../lib/format.js';
import { live } from '../lib/live.js';
import { go, href, hrefWith, route } from '../lib/route.js';
import { now, time } from '../lib/time.js';
import { button } from '../parts/buttons.js';
import {
  badge,
  banner,
  groupLink,
  groupName,
  heading,
  jobLink,
  link,
  note,
  queueLink,
} from '../parts/elements.js';
import { orderBox, searchBox } from '../parts/forms.js';
import { missingShards } from '../parts/missing_shards.js';
import { pager, table } from '../parts/table.js';

/** @import { Child } from '../lib/dom.js' */
/** @import { Params } from '../lib/route.js' */
/** @import { Tone } from '../parts/elements.js' */
/** @import { Column } from '../parts/table.js' */
/**
 * @typedef {object} Wait
 * @property {Tone} tone
 * @property {Child} reason
 * @property {string} [end] The words before the time at which it ends.
 * @property {Child} [actions] They end it sooner.
 */

const PAGE_SIZE = 50;
const ORDERS = { backlog: 'Most jobs', age: 'Oldest ready job', name: 'By name' };

/** Only a suspension ends more than 15 years from now. */
const isSuspension = (end = '') => Date.parse(end) - now() > 15 * 365 * 86_400_000;

/**
 * The buttons name their job, so a refresh cannot point them at another one.
 * @param {string} queue
 * @param {Api.JobGroup} group
 * @returns {Wait | undefined}
 */
function waitOf(
  queue,
  { name, wait, holding_job_id: id, buried, reserved, overrides, wait_end_time },
) {
  const job = ['job ', jobLink(id)];
  const retry = button(`Retry job ${id}`, () => retryJob(id));
  const remove = (/** @type {string} */ state) =>
    button('Delete job', () => deleteJob({ id, queue, state: apiState(state) }, 'stay'), 'danger');
  const options = button('Edit options', () => editOptions(queue));
  const running = Number(reserved) > 1 ? [`${number(reserved)} jobs, including `, job] : job;
  switch (wait) {
    case 'GROUP_WAIT_UNSPECIFIED':
      return undefined;
    case 'GROUP_WAIT_PAUSED':
      return { tone: 'warning', reason: 'Paused until you resume it' };
    case 'GROUP_WAIT_BURIED':
      if (Number(buried) > 1) {
        return {
          tone: 'bad',
          reason: [
            `Stopped until you retry or delete ${number(buried)} buried jobs, such as `,
            job,
          ],
          actions: link(
            href('queue', { queue, state: 'buried', job_group: name }),
            'See buried jobs',
          ),
        };
      }
      return {
        tone: 'bad',
        reason: ['Stopped until you retry or delete buried ', job],
        actions: [retry, remove('buried')],
      };
    case 'GROUP_WAIT_RETRY':
      if (isSuspension(wait_end_time))
        return { tone: 'muted', reason: ['Waiting for suspended ', job] };
      return {
        tone: 'warning',
        reason: ['Waiting for the retry of ', job],
        end: 'Next attempt',
        actions: [retry, remove('delayed')],
      };
    case 'GROUP_WAIT_HOLD':
      return {
        tone: 'warning',
        reason: 'Put on hold by a worker',
        end: 'The hold ends',
        actions: button('End holds', () => endHolds(queue)),
      };
    case 'GROUP_WAIT_LIMIT':
      return {
        tone: 'muted',
        reason: ['At its limit while workers run ', running],
        end: 'The lease ends',
        actions: [!overrides?.max_reserved && options, remove('reserved')],
      };
    case 'GROUP_WAIT_RUN':
      return {
        tone: 'muted',
        reason: ['Waiting for its current run of ', running],
        end: 'The lease ends',
        actions: remove('reserved'),
      };
    case 'GROUP_WAIT_RATE':
      return {
        tone: 'muted',
        reason: 'At its rate limit',
        end: 'Next job',
        actions: !overrides?.max_rate && options,
      };
    default:
      return { tone: 'muted', reason: 'Waiting for a reason that this version does not know' };
  }
}

/**
 * @param {Wait} wait
 * @param {Api.JobGroup} group
 */
function waitText({ reason, end = 'Ends' }, { wait_end_time, pause_time }) {
  return [
    reason,
    '.',
    pause_time && note('Began ', time(pause_time)),
    wait_end_time && !isSuspension(wait_end_time) && note(`${end} `, time(wait_end_time)),
  ];
}

/**
 * Says why one group waits. Undefined if it does not.
 * @param {string} queue
 * @param {string} name
 */
export async function groupWaitBanner(queue, name) {
  const [group] = (await call('Holdfast/ListGroups', { queue, name })).groups;
  const wait = group && waitOf(queue, group);
  return wait && banner(wait.tone, 'Group ', groupName(name), ': ', waitText(wait, group));
}

/** @param {Api.Queue} queue */
export function stoppedGroupsBanner({ name: queue, counts }) {
  const stopped = Number(counts?.stopped_groups);
  return (
    stopped > 0 &&
    banner(
      'bad',
      `${plural(stopped, 'group')} ${stopped === 1 ? 'has' : 'have'} stopped at a buried job. `,
      link(href('queue', { queue, tab: 'groups', waiting: '1' }), 'See waiting groups'),
      ' · ',
      link(href('queue', { queue, state: 'buried' }), 'See all buried jobs'),
    )
  );
}

/** @param {Api.GroupOverrides} overrides */
function overridesText({ max_reserved, max_rate, max_jobs, paused }) {
  const reserved = Number(max_reserved) ? `Max ${number(max_reserved)}` : 'Unlimited';
  const burst = max_rate && max_rate.burst > 1 ? `, burst ${number(max_rate.burst)}` : '';
  return [
    paused && badge('paused', 'warning'),
    max_reserved && h('p', {}, `${reserved} reserved`),
    max_rate && h('p', {}, max_rate.jobs ? `Max ${rate(max_rate)}${burst}` : 'No rate limit'),
    max_jobs && h('p', {}, Number(max_jobs) ? `Max ${plural(max_jobs, 'job')}` : 'Unlimited jobs'),
  ];
}

/** @param {Api.JobGroup} group */
export const jobsOf = (group) => STATES.reduce((sum, state) => sum + Number(group[state]), 0);

/**
 * A group without a queue is a sum over several queues.
 * @param {string} [omit] "Group" or "Queue", if all rows have the same one.
 * @returns {Column<{group: Api.JobGroup, wait?: Wait}>[]}
 */
function columns(omit) {
  return [
    {
      title: 'Group',
      kind: 'text',
      cell: ({ group: { queue, name }, group }) =>
        omit
          ? groupLink(queue, STATES.find((state) => Number(group[state])) ?? 'ready', name)
          : link(href('group', { name }), groupName(name)),
    },
    {
      title: 'Queue',
      kind: 'text named',
      cell: ({ group }) => (group.queue ? queueLink(group.queue) : 'Several'),
    },
    ...STATES.map((state) => ({
      title: capitalize(state),
      kind: /** @type {const} */ ('number'),
      cell: (/** @type {{group: Api.JobGroup}} */ { group }) => {
        const tone = state === 'buried' ? 'bad' : 'accent';
        const target = group.queue
          ? href('queue', { queue: group.queue, state, job_group: group.name })
          : href('group', { name: group.name });
        const count = Number(group[state]);
        return h('a', { href: target, class: count ? tone : 'muted' }, number(count));
      },
    })),
    {
      title: 'Oldest ready job',
      cell: ({ group: { oldest_job_id: id, oldest_job_create_time: created } }) =>
        created && [jobLink(id), note(time(created))],
    },
    { title: 'Overrides', cell: ({ group }) => group.overrides && overridesText(group.overrides) },
    {
      title: 'Why it waits',
      kind: 'text',
      cell: ({ group, wait }) =>
        group.queue
          ? wait && h('span', { class: wait.tone }, waitText(wait, group))
          : link(href('group', { name: group.name }), 'See each queue'),
    },
    {
      title: 'Actions',
      kind: 'tight',
      cell: ({ group: { queue, name, overrides }, wait }) =>
        queue && [
          box(
            'row',
            button('Set limits', () => editGroup(queue, name)),
            groupPauseButton(queue, name, overrides?.paused ? 'Resume' : 'Pause'),
          ),
          wait?.actions && box('row', wait.actions),
        ],
    },
  ];
}

/**
 * @param {Api.JobGroup[]} groups
 * @param {{omit?: string, empty?: string}} options
 */
export function groupTable(groups, { omit, empty }) {
  return table(
    columns(omit).filter(({ title }) => title !== omit),
    groups.map((group) => ({ group, wait: waitOf(group.queue, group) })),
    { key: ({ group }) => `${group.queue} ${group.name}`, empty },
  );
}

/** @param {string} order */
async function drawGroups(order) {
  const { queue, search, waiting, overridden, page } = route().params;
  const isRanked = order !== 'name';
  const response = await call('Holdfast/ListGroups', {
    queue,
    prefix: search,
    only_waiting: Boolean(waiting),
    only_overridden: Boolean(overridden),
    page_size: PAGE_SIZE,
    page_token: page,
    order: isRanked
      ? /** @type {Api.GroupOrder} */ (`GROUP_ORDER_${order.toUpperCase()}`)
      : undefined,
    allow_partial: queue ? undefined : true,
  });
  const { groups, next_page_token, incomplete, missing_shards = [] } = response;
  const empty =
    next_page_token || incomplete
      ? 'No match among the groups examined so far.'
      : `No ${waiting ? 'waiting ' : ''}groups ${overridden ? 'with overrides ' : ''}found.`;
  const isCut = isRanked && groups.length === PAGE_SIZE;
  return [
    missingShards(missing_shards),
    incomplete &&
      banner(
        'warning',
        'There are too many groups to compare them all, so some may be missing or show too few jobs. Type the start of a name, or open the Groups tab of a queue.',
      ),
    groupTable(groups, { omit: queue && 'Queue', empty }),
    pager(
      isCut
        ? `Only the top ${PAGE_SIZE}. The order by name has all.`
        : plural(groups.length, 'group'),
      next_page_token,
      { label: groups.length < PAGE_SIZE ? 'Search further' : undefined },
    ),
  ];
}

/** @param {Params} params */
export function groupList(params) {
  const { queue, order = queue ? 'name' : 'backlog' } = params;
  const filters = { waiting: 'Only groups that wait', overridden: 'Only groups with overrides' };
  const checkboxes = Object.entries(filters).map(([name, label]) => {
    const checked = Boolean(params[name]);
    const onchange = () => go(hrefWith({ [name]: checked ? undefined : '1' }));
    return h('label', { class: 'row' }, h('input', { type: 'checkbox', checked, onchange }), label);
  });
  return [
    box(
      'spread',
      box('row', searchBox('Name starts with'), orderBox(ORDERS, order), checkboxes),
      queue && button('Limit or pause a group', () => chooseGroup(queue)),
    ),
    live(() => drawGroups(order)),
  ];
}

/** @param {Params} params */
export function groupsView(params) {
  return [
    heading('Groups', note('A group holds the jobs of one tenant, for example.')),
    groupList(params),
  ];
}
