// The jobs of one queue in one state, or its records. The list never reloads by itself, because the
// moment when it was drawn is the bound of its bulk actions.

import { bulk, verbLabel } from '../actions/bulk.js';
import { editButton } from '../actions/edit_job.js';
import { historyOffBanner, purgeRecords } from '../actions/history.js';
import { canRetry, rerunJob, retryJob } from '../actions/job.js';
import { call } from '../lib/api.js';
import { box, h, show } from '../lib/dom.js';
import { apiState, jobFilter, matches } from '../lib/filter.js';
import { errorText, number, plural, shorten, typedName } from '../lib/format.js';
import { live, once } from '../lib/live.js';
import { go, href, hrefWith } from '../lib/route.js';
import { now, time } from '../lib/time.js';
import { batchLink } from '../parts/batch_progress.js';
import { button } from '../parts/buttons.js';
import {
  badge,
  banner,
  groupLink,
  groupName,
  jobLink,
  link,
  note,
  queueLink,
} from '../parts/elements.js';
import { choice, field, form } from '../parts/forms.js';
import { attributesPreview, bodyPreview, resultPreview } from '../parts/job_body.js';
import { jobProgress, outcomeChoices, stateBadge } from '../parts/job_state.js';
import { pager, table } from '../parts/table.js';
import { groupWaitBanner } from './groups.js';
import { holderLink } from './job.js';

/** @import { Selection, Verb } from '../actions/bulk.js' */
/** @import { Child } from '../lib/dom.js' */
/** @import { Params } from '../lib/route.js' */
/** @import { Column } from '../parts/table.js' */
/** @typedef {{job: Api.Job, checkbox: HTMLInputElement, action: HTMLElement}} Row */

const ERROR_LENGTH_MAX = 140;
const FILTERS = {
  error: 'Error contains',
  body: 'Body contains',
  attribute: 'Attribute (NAME=VALUE)',
};
const RARE_FILTERS = {
  batch: 'In batch',
  prefix: 'Body starts with',
  failures: 'Failures, at least',
};

/** The part of a ListJobs request that fetches one screen of previews. */
export const PREVIEWS = /** @type {const} */ ({
  view: 'JOB_VIEW_FULL',
  page_size: 50,
  body_bytes_max: 200,
});

/**
 * The attributes share the body's cell, because each further column makes the body narrower.
 * @param {Api.Job} job
 */
export const bodyCell = (job) => [bodyPreview(job), attributesPreview(job)];

/** @type {Column<Row>} */
const PRIORITY_COLUMN = {
  title: 'Priority',
  kind: 'number',
  cell: ({ job }) => String(job.priority),
};
/** @type {Record<string, Column<Row>>} */
const TIME_COLUMNS = {
  ready: { title: 'Enqueued', cell: ({ job }) => time(job.create_time) },
  delayed: {
    title: 'Ready',
    cell: ({ job }) => {
      if (job.pending_until) return 'Pending';
      return job.suspend_time ? ['Suspended ', time(job.suspend_time)] : time(job.ready_time);
    },
  },
  reserved: { title: 'Lease ends', cell: ({ job }) => time(job.lease_expire_time) },
  buried: { title: 'Buried', cell: ({ job }) => time(job.bury_time) },
  finished: { title: 'Finished', cell: ({ job }) => time(job.end?.time) },
};

/** @param {string} state */
const hasBulkActions = (state) => state !== 'reserved' && state !== 'finished';

/**
 * @param {string} state
 * @param {Api.Job[]} jobs
 * @returns {Column<Row>[]}
 */
function columns(state, jobs) {
  /**
   * The columns for which a job has something to show.
   * @param {Record<string, (job: Api.Job) => Child>} cells
   * @returns {Column<Row>[]}
   */
  const used = (cells) =>
    Object.entries(cells)
      .filter(([, cell]) => jobs.some(cell))
      .map(([title, cell]) => ({ title, kind: 'text named', cell: ({ job }) => cell(job) }));
  return [
    {
      title: 'Job',
      kind: 'tight',
      cell: ({ job, checkbox }) =>
        box(
          'row',
          hasBulkActions(state) && checkbox,
          jobLink(job.id),
          (job.end || job.cancel_requested) && stateBadge(job),
        ),
    },
    ...used({
      Group: (job) => groupLink(job.queue, state, job.group),
      Batch: (job) => batchLink(job.queue, job.batch),
      Parent: (job) => job.step && [jobLink(job.parent_id), note(groupName(job.step))],
      Origin: (job) => job.origin && queueLink(job.origin.queue),
    }),
    { title: 'Body', kind: 'text body', cell: ({ job }) => bodyCell(job) },
    ...used({
      Progress: (job) => state === 'reserved' && jobProgress(job),
      Result: resultPreview,
      'Latest error': (job) => shorten(errorText(job.failure_records.at(-1)), ERROR_LENGTH_MAX),
    }),
    ...(state === 'finished' ? [] : [PRIORITY_COLUMN]),
    { title: 'Attempts', kind: 'number', cell: ({ job }) => number(job.attempts) },
    TIME_COLUMNS[state],
    state === 'reserved'
      ? { title: 'Worker', kind: 'text', cell: ({ job }) => holderLink(job) }
      : { title: 'Actions', kind: 'tight', cell: ({ action }) => action },
  ];
}

/**
 * Shows the result of an action in the row's place.
 * @param {Row} row
 * @param {Element} result
 */
function settle({ checkbox, action }, result) {
  checkbox.checked = false;
  checkbox.disabled = true;
  checkbox.dispatchEvent(new Event('change'));
  show(action, result);
}

/**
 * @param {Api.Job} job
 * @param {string} state
 */
function toRow(job, state) {
  const row = {
    job,
    checkbox: h('input', { type: 'checkbox', 'aria-label': `Select job ${job.id}` }),
    action: box('row'),
  };
  const retry = () => retryJob(job.id).then(() => settle(row, badge('retried', 'good')));
  const showCopy = (/** @type {string} */ id) => settle(row, h('span', {}, 'Copy: ', jobLink(id)));
  show(
    row.action,
    canRetry(state) && !job.suspend_time && !job.pending_until && button('Retry', retry),
    editButton(job, showCopy),
    state === 'finished' && button('Run again', () => rerunJob(job, showCopy)),
  );
  return row;
}

/**
 * Offers actions either for the selected jobs or for all, so that nobody confuses the two.
 * @param {Selection} all
 * @param {Row[]} rows
 */
function bulkBar(all, rows) {
  /** @type {Verb[]} */
  const verbs = canRetry(all.state) ? ['retry', 'move', 'delete'] : ['move', 'delete'];
  if (all.filter.suspended) verbs.splice(1, 1); // a move would skip them
  if (rows.some(({ job }) => job.origin)) verbs.unshift('return');
  const buttons = box('row');
  const everything = h('input', { type: 'checkbox' });
  function update() {
    const selected = rows.filter(({ checkbox }) => checkbox.checked);
    const ids = selected.length > 0 ? selected.map(({ job }) => job.id) : undefined;
    const scope = ids
      ? `${ids.length} selected`
      : `all ${matches(all.filter).length > 0 || all.filter.suspended ? 'matching' : all.state}`;
    const onStart = () =>
      (ids ? selected : rows).forEach((row) => settle(row, link(href('tasks'), 'See task')));
    everything.checked =
      Boolean(ids) && rows.every(({ checkbox }) => checkbox.checked || checkbox.disabled);
    show(
      buttons,
      verbs.map((verb) =>
        button(
          `${verbLabel(verb)} ${scope}`,
          () => bulk(verb, { ...all, ids }, onStart),
          verb === 'delete' ? 'danger' : undefined,
        ),
      ),
    );
  }
  everything.onchange = () => {
    for (const { checkbox } of rows) checkbox.checked = everything.checked && !checkbox.disabled;
    update();
  };
  for (const { checkbox } of rows) checkbox.onchange = update;
  update();
  return box('spread', h('label', { class: 'row' }, everything, 'Select this page'), buttons);
}

/**
 * @param {string} queue
 * @param {string} state
 * @param {Params} params
 */
async function drawJobs(queue, state, params) {
  const { jobs, bound, scanned_jobs, next_page_token } = await call('Holdfast/ListJobs', {
    ...PREVIEWS,
    queue,
    state: apiState(state),
    filter: jobFilter(params),
    page_token: params.page,
    newest_first: state === 'buried' || state === 'finished',
    with_worker: state === 'reserved',
  });
  const rows = jobs.map((job) => toRow(job, state));
  const empty = next_page_token
    ? 'No match among the jobs examined so far.'
    : `No ${params.suspended ? 'suspended' : state} jobs found.`;
  const listed = time(new Date(now()).toISOString());
  return [
    hasBulkActions(state) &&
      rows.length > 0 &&
      bulkBar({ queue, state, filter: { ...params, bound } }, rows),
    state === 'finished' &&
      rows.length > 0 &&
      box(
        'spread',
        note('Newest first'),
        button('Purge all records', () => purgeRecords(queue), 'danger'),
      ),
    table(columns(state, jobs), rows, { key: ({ job }) => job.id, empty }),
    pager(
      [`${plural(jobs.length, 'job')} of ${number(scanned_jobs)} examined. Listed `, listed],
      next_page_token,
      { label: jobs.length < PREVIEWS.page_size ? 'Search further' : undefined, bound },
    ),
  ];
}

/**
 * The filter's field for a group. It is hidden until it has a value or the caller shows it.
 * @param {Params} params
 */
export function groupFilter({ job_group }) {
  const element = field('In group', 'job_group', { value: job_group });
  element.hidden = !job_group;
  return element;
}

/**
 * @param {string} queue
 * @param {string} state
 * @param {Params} params
 * @param {Element} groupField From `groupFilter`.
 */
export function jobList(queue, state, params, groupField) {
  const { job_group, batch } = params;
  const fields = (/** @type {Record<string, string>} */ labels) =>
    Object.entries(labels).map(([name, label]) => field(label, name, { value: params[name] }));
  const apply = (/** @type {Params} */ changes) => go(hrefWith({ ...changes, bound: undefined }));
  return [
    state === 'finished' && live(() => historyOffBanner(queue)),
    form(
      [
        box(
          'fields',
          state === 'finished' && choice('Outcome', 'outcome', outcomeChoices(), params.outcome),
          groupField,
          fields(FILTERS),
          box(
            'row',
            h('button', {}, 'Filter'),
            button('Refresh', () => apply({})),
          ),
        ),
        h(
          'details',
          { open: Object.keys(RARE_FILTERS).some((name) => params[name]) },
          h('summary', {}, 'More filters'),
          box('fields', fields(RARE_FILTERS)),
        ),
      ],
      (values) =>
        apply({
          ...values,
          job_group: typedName(values.job_group, job_group),
          batch: typedName(values.batch, batch),
        }),
    ),
    job_group &&
      live(async () => [
        banner(
          'accent',
          'These are the jobs of group ',
          groupName(job_group),
          '. ',
          link(hrefWith({ job_group: undefined, bound: undefined }), 'Show all groups'),
        ),
        await groupWaitBanner(queue, job_group),
      ]),
    batch &&
      banner(
        'accent',
        'These are the jobs of batch ',
        batchLink(queue, batch),
        '. ',
        link(
          hrefWith({ batch: undefined, bound: undefined }),
          `Show the ${state} jobs of any batch`,
        ),
      ),
    params.group &&
      banner(
        'accent',
        'These jobs failed with the same error. ',
        link(href('queue', { queue, state }), `Show all ${state} jobs`),
      ),
    once(() => drawJobs(queue, state, params)),
  ];
}
