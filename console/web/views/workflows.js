// The list of workflows, in one queue or in all.

import { retryJob, sendMessage } from '../actions/job.js';
import { call } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { capitalize, errorText, plural, shorten, words } from '../lib/format.js';
import { live } from '../lib/live.js';
import { href, hrefWith } from '../lib/route.js';
import { StepList } from '../lib/steps.js';
import { time } from '../lib/time.js';
import { button } from '../parts/buttons.js';
import { banner, groupName, link, note, queueLink, scopedHeading, tab } from '../parts/elements.js';
import { bodyPreview } from '../parts/job_body.js';
import { sequel, stateWord, wordBadge } from '../parts/job_state.js';
import { pager, table } from '../parts/table.js';
import { PREVIEWS } from './job_list.js';

/** @import { Params } from '../lib/route.js' */

const PAGE_SIZE = 50;
const ERROR_LENGTH_MAX = 140;

/** @param {Api.Job} job */
function stateOf(job) {
  const { state } = job;
  if (job.end) return stateWord(job);
  if (state === 'JOB_STATE_DELAYED') return 'waiting';
  return state === 'JOB_STATE_BURIED' ? 'failed' : 'running';
}

/** @param {Api.Job} job */
function details(job) {
  const { state, open_children, suspend_time, wake_after, wake_time } = job;
  const error = shorten(errorText(job.failure_records.at(-1)), ERROR_LENGTH_MAX);
  if (stateOf(job) === 'failed')
    return [
      h('p', { class: 'bad' }, error || capitalize(words(job.buried_reason))),
      note('Failed ', time(job.end?.time ?? job.bury_time)),
    ];
  if (job.end) return [sequel(job.end), note('Finished ', time(job.end.time))];
  if (state === 'JOB_STATE_READY') return 'Ready for a worker';
  if (state === 'JOB_STATE_RESERVED') return job.progress?.text || 'A worker has it';
  if (job.set_aside) return 'Waits for a newer worker';
  if (!suspend_time)
    return [
      job.failures ? 'Retries ' : 'Wakes ',
      time(job.ready_time),
      job.failures > 0 && note(error),
    ];
  const other = [wake_after > 0 && 'a message', wake_time && 'a timer'].filter(Boolean);
  return [
    open_children || other.length === 0
      ? plural(open_children, 'open child', 'open children')
      : `Waits for ${other.join(' or ')}`,
    note('Suspended ', time(suspend_time), wake_time && [' · Next timer ', time(wake_time)]),
  ];
}

/** @param {Api.Job} job */
function actions(job) {
  const { id, state, suspend_time, wake_after } = job;
  if (state === 'JOB_STATE_BURIED') return button('Retry', () => retryJob(id));
  const send = async () => {
    const awaited = (await new StepList(id).read(job)).collapsed.get('');
    await sendMessage(id, awaited?.name.split(' or ')[0]);
  };
  return suspend_time && wake_after > 0 && button('Send message', send);
}

/** @type {import('../parts/table.js').Column<Api.Job>[]} */
const COLUMNS = [
  { title: 'Workflow', kind: 'tight', cell: ({ id }) => link(href('workflow', { id }), id) },
  { title: 'State', kind: 'tight', cell: (job) => wordBadge(stateOf(job)) },
  {
    title: 'Queue',
    kind: 'text',
    cell: ({ queue, group }) => [queueLink(queue), group && note('Group ', groupName(group))],
  },
  {
    title: 'Key and first input',
    kind: 'text body',
    cell: (job) => [job.dedup_key && h('p', {}, groupName(job.dedup_key)), bodyPreview(job)],
  },
  { title: 'Details', kind: 'text', cell: details },
  { title: 'Started', cell: ({ create_time }) => time(create_time) },
  { title: 'Actions', kind: 'tight', cell: actions },
];

/** @param {Api.ListWorkflowsResponse} response */
function partBanner({ incomplete_queues: queues, omits_queues }) {
  const links = queues.map((queue, i) => [i > 0 && ', ', link(hrefWith({ queue }), queue)]);
  return (
    (queues.length > 0 || omits_queues) &&
    banner(
      'accent',
      'This is only a part. ',
      queues.length > 0 && ['There may be more workflows in ', links, '. '],
      omits_queues &&
        'Some queues were not examined, because there are too many or a shard is unavailable. Each queue has its own Workflows tab.',
    )
  );
}

/**
 * Adds the keys and bodies, which the list lacks. They never change, so each is read once.
 * @param {Api.Job[]} jobs
 * @param {Map<string, Partial<Api.Job>>} known By id.
 */
function withInputs(jobs, known) {
  for (const id of known.keys()) if (!jobs.some((job) => job.id === id)) known.delete(id);
  const { body_bytes_max } = PREVIEWS;
  return Promise.all(
    jobs.map(async (job) => {
      const { id } = job;
      const request = { job_id: id, with_finished: true, body_bytes_max };
      // The row is useful without them, and the next refresh tries again.
      const found = known.has(id)
        ? undefined
        : await call('Holdfast/Peek', request).catch(() => undefined);
      if (found?.job) {
        const { dedup_key, body, omitted_body_bytes } = found.job;
        known.set(id, { dedup_key, body, omitted_body_bytes });
      }
      return { ...job, ...known.get(id) };
    }),
  );
}

/**
 * @param {Params} params
 * @param {Map<string, Partial<Api.Job>>} inputs
 */
async function drawWorkflows({ queue, state, page }, inputs) {
  const response = await call('Manage/ListWorkflows', {
    queue,
    state: /** @type {Api.WorkflowState} */ (
      `WORKFLOW_STATE_${state?.toUpperCase() ?? 'UNSPECIFIED'}`
    ),
    page_size: PAGE_SIZE,
    page_token: page,
  });
  const { jobs, next_page_token, scanned_jobs } = response;
  const part = partBanner(response);
  const empty =
    part || next_page_token
      ? 'No match among the jobs examined so far.'
      : state === 'finished'
        ? "No finished workflows found. One appears here only if it keeps a record. You can turn on history on its queue's Finished tab."
        : `No ${state ?? ''} workflows found. A job appears here once it has a step.`;
  return [
    part,
    table(COLUMNS, await withInputs(jobs, inputs), { key: ({ id }) => id, empty }),
    pager(
      `${plural(jobs.length, 'workflow')} in ${plural(scanned_jobs, 'job')} examined`,
      next_page_token,
      { label: jobs.length < PAGE_SIZE ? 'Search further' : undefined },
    ),
  ];
}

/** @param {Params} params */
export function workflowsView(params) {
  const inputs = new Map();
  return [
    scopedHeading('Workflows', params.queue),
    h(
      'nav',
      { 'aria-label': 'States' },
      [undefined, 'running', 'waiting', 'failed', 'finished'].map((state) =>
        tab(hrefWith({ state }), capitalize(state ?? 'current'), state === params.state),
      ),
    ),
    live(() => drawWorkflows(params, inputs)),
  ];
}
