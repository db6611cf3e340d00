// Failed jobs, grouped by error. Grouping scans jobs, so it runs only when the user asks.

import { bulk } from '../actions/bulk.js';
import { call } from '../lib/api.js';
import { box, h, show } from '../lib/dom.js';
import { errorText, number, plural, words } from '../lib/format.js';
import { once } from '../lib/live.js';
import { href, reload } from '../lib/route.js';
import { time } from '../lib/time.js';
import { button } from '../parts/buttons.js';
import { link, note, queueLink, scopedHeading } from '../parts/elements.js';
import { warningBanners } from '../parts/notices.js';
import { table } from '../parts/table.js';

/** @import { Verb } from '../actions/bulk.js' */
/** @import { Params } from '../lib/route.js' */
/** @import { Column } from '../parts/table.js' */

const GROUPS_MAX = 200;
const FURTHER_SCAN_LIMIT = 100_000;
const NO_ERROR = 'No error reported';

/**
 * Groups for which the user has started a task.
 * @type {WeakSet<Api.FailureGroup>}
 */
const handled = new WeakSet();

/** @param {Api.FailureGroup} group */
const keyOf = ({ queue, state, filter }) => `${queue} ${state} ${filter?.error_group}`;

/** @param {Api.FailureGroup} group */
function selectionOf({ queue, state, filter, type, pattern }) {
  return {
    queue,
    state: words(state),
    filter: {
      group: filter?.error_group,
      bound: filter?.bound,
      failures: String(filter?.min_failures || ''),
    },
    description: errorText({ type, message: pattern }) || NO_ERROR,
  };
}

/** @param {Api.FailureGroup} group */
function countLink(group) {
  const { queue, state, filter } = selectionOf(group);
  return [link(href('queue', { queue, state, ...filter }), number(group.jobs)), note(state)];
}

/** @param {Api.FailureGroup} group */
function actions(group) {
  const taskLink = link(href('tasks'), 'See task');
  if (handled.has(group)) return taskLink;
  const cell = box('row');
  const start = (/** @type {Verb} */ verb) => () =>
    bulk(verb, selectionOf(group), () => {
      handled.add(group);
      show(cell, taskLink);
    });
  show(
    cell,
    group.origin_queue
      ? button('Send back', start('return'), 'primary')
      : button('Retry', start('retry'), 'primary'),
    button('Move', start('move')),
    button('Delete', start('delete'), 'danger'),
  );
  return cell;
}

/** @type {Column<Api.FailureGroup>[]} */
const COLUMNS = [
  {
    title: 'Error',
    kind: 'text',
    cell: ({ type, pattern, example_job_id: id }) => [
      link(href('job', { id }), h('strong', {}, type || pattern || NO_ERROR)),
      type && h('p', {}, pattern),
    ],
  },
  {
    title: 'Queue',
    kind: 'text',
    cell: ({ queue, origin_queue }) => [
      queueLink(queue),
      origin_queue && note('Dead letters from ', queueLink(origin_queue)),
    ],
  },
  { title: 'Jobs', kind: 'number', cell: countLink },
  { title: 'First seen', cell: ({ first_time }) => time(first_time) },
  { title: 'Last seen', cell: ({ last_time }) => time(last_time) },
  { title: 'Actions', kind: 'tight', cell: actions },
];

/**
 * Adds a further page to the result so far. A group keeps its first filter, and so its bound.
 * @param {Api.GroupFailuresResponse} result
 * @param {Api.GroupFailuresResponse} page
 */
function addPage(result, page) {
  const sum = (/** @type {string[]} */ ...counts) =>
    String(counts.reduce((total, count) => total + Number(count), 0));
  for (const group of page.groups) {
    const known = result.groups.find((each) => keyOf(each) === keyOf(group));
    if (known) {
      const times = [known.first_time, known.last_time, group.first_time, group.last_time]
        .filter(Boolean)
        .sort();
      Object.assign(known, {
        jobs: sum(known.jobs, group.jobs),
        first_time: times[0],
        last_time: times.at(-1),
      });
    } else {
      result.groups.push(group);
    }
  }
  const dropped = result.groups.sort((a, b) => Number(b.jobs) - Number(a.jobs)).splice(GROUPS_MAX);
  result.ungrouped_jobs = sum(
    result.ungrouped_jobs,
    page.ungrouped_jobs,
    ...dropped.map(({ jobs }) => jobs),
  );
  result.scanned_jobs = sum(result.scanned_jobs, page.scanned_jobs);
  result.next_page_token = page.next_page_token;
}

/** @param {Api.GroupFailuresResponse} result */
function coverage({
  groups,
  scanned_jobs,
  total_jobs,
  ungrouped_jobs,
  omitted_queues,
  next_page_token,
}) {
  return h(
    'p',
    { class: 'muted' },
    `${plural(groups.length, 'error')} in ${plural(scanned_jobs, 'job')} examined`,
    next_page_token ? `, out of ${number(total_jobs)}. ` : '. ',
    Number(ungrouped_jobs) > 0 && `Rarer errors account for ${plural(ungrouped_jobs, 'job')}. `,
    Number(omitted_queues) > 0 &&
      link(
        href('queues', { order: 'buried' }),
        `${plural(omitted_queues, 'more queue')} with failures`,
      ),
  );
}

/** @param {string} [queue] */
async function drawGroups(queue) {
  const result = await call('Manage/GroupFailures', { queue });
  const element = box('stack');
  async function examineMore() {
    addPage(
      result,
      await call('Manage/GroupFailures', {
        queue,
        page_token: result.next_page_token,
        scan_limit: FURTHER_SCAN_LIMIT,
      }),
    );
    draw();
  }
  function draw() {
    show(
      element,
      warningBanners(result),
      box(
        'spread',
        coverage(result),
        result.next_page_token && button('Examine more', examineMore),
      ),
      table(COLUMNS, result.groups, { key: keyOf, empty: 'No failed jobs found.' }),
    );
  }
  draw();
  return element;
}

/** @param {Params} params */
export function failuresView({ queue }) {
  return [
    scopedHeading('Failures', queue, button('Refresh', reload)),
    once(() => drawGroups(queue)),
  ];
}
