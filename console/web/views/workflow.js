// A job's steps and children as a tree, in the words of `holdfast jobs tree`, or on a timeline.

import { cancelJob, finishJob, retryJob, retryStep, sendMessage } from '../actions/job.js';
import { call, ignoring } from '../lib/api.js';
import { box, h } from '../lib/dom.js';
import { errorText, fineSpan, number, seconds, shorten } from '../lib/format.js';
import { live, refresh } from '../lib/live.js';
import { href, hrefWith, route } from '../lib/route.js';
import { RESULT_BYTES } from '../lib/steps.js';
import { now } from '../lib/time.js';
import { button } from '../parts/buttons.js';
import {
  banner,
  card,
  groupName,
  heading,
  jobLink,
  link,
  note,
  queueLink,
  tab,
} from '../parts/elements.js';
import { searchBox } from '../parts/forms.js';
import { resultBlock, resultPreview } from '../parts/job_body.js';
import { readInput } from '../parts/job_input.js';
import { stackAndLog } from '../parts/job_log.js';
import { wordBadge } from '../parts/job_state.js';
import { table } from '../parts/table.js';
import { timelineOf } from './workflow_timeline.js';
import { LINES_MAX, PAGE_SIZE, readLines, stateOf } from './workflow_tree.js';

/** @import { Line, Node } from './workflow_tree.js' */

const INTERVAL_MS = 2_000;

/**
 * @param {string} label
 * @param {() => unknown} change
 * @param {boolean} [expanded]
 */
function control(label, change, expanded) {
  const element = button(label, async () => {
    await change();
    refresh('rearrange');
  });
  if (expanded !== undefined) element.ariaExpanded = String(expanded);
  return element;
}

/** @param {Line} line */
function stepCell({ node, depth, total }) {
  const { name, page = 0, open = false } = node;
  const range = `${number(page * PAGE_SIZE + 1)} to ${number(Math.min(total ?? 0, (page + 1) * PAGE_SIZE))}`;
  return box(
    'step',
    h('span', { role: 'img', 'aria-label': `Level ${depth + 1}` }, '│  '.repeat(depth)),
    total
      ? box(
          'row',
          control('Previous', () => (node.page = page - 1)),
          control('Next', () => (node.page = page + 1)),
          note(`${range} of ${number(total)}, failed and open first`),
        )
      : depth > 0 && (node.items || node.job?.step_count)
        ? control(name, () => (node.open = !open), open)
        : groupName(name),
  );
}

/** @param {Node} node */
function timeTaken({ kind, state, start = '', row, job, items }) {
  if (kind === 'sleep' || kind === 'timer') return fineSpan(seconds(row?.delay));
  const rows = items ? [...items.values()].map((item) => item.row) : [row ?? job?.end];
  const end = Math.max(...rows.map((each) => Date.parse(each?.time ?? '')));
  const since = (/** @type {number} */ to) => fineSpan(Math.max(0, to - Date.parse(start)) / 1000);
  return /job|call|map/.test(kind) && (end ? since(end) : state === 'open' && `${since(now())}+`);
}

/** @param {Line} line */
function resultCell({ node, owner }) {
  const { row, job, items, whole, offset } = node;
  if (items) {
    const states = [...items.values()].map(({ state }) => state);
    const count = (/** @type {string} */ state) => states.filter((each) => each === state).length;
    return box(
      'row',
      [...new Set(states)].sort().map((state) => wordBadge(state, count(state))),
    );
  }
  const result = row?.failure ? undefined : (row ?? job?.end)?.result;
  const isFine = stateOf(node) === 'done' || job?.suspend_time;
  const error = errorText(row ? row.failure : isFine ? undefined : job?.failure_records.at(-1));
  const request = { job_id: owner?.id, offset };
  const toggle = async () =>
    (node.whole = whole ? undefined : (await call('Holdfast/ListSteps', request)).steps[0]);
  const isCut = error || result?.omitted_bytes || result?.format === 'RESULT_FORMAT_LOST';
  return [
    box(
      '',
      result && whole?.result ? resultBlock(whole.result) : resultPreview({ end: { result } }),
      error && h('p', { class: 'bad' }, whole ? error : shorten(error, RESULT_BYTES)),
      whole?.failure && stackAndLog(whole.failure),
    ),
    row && Boolean(isCut) && control('Show all', toggle, Boolean(whole)),
    row?.steps_dropped && note('A repeat starts without its steps'),
    node.reset && note('Runs again after a retry'),
    node.note && node.note !== stateOf(node) && note(node.note),
  ];
}

/** @param {Line} line */
function actionsCell({ node: { job, row, kind, name, state, reset }, owner }) {
  const parent = owner?.id ?? '';
  if (kind === 'receive')
    return button('Send message', () => sendMessage(parent, name.split(' or ')[0]));
  if (owner?.state === 'JOB_STATE_BURIED' && row && state === 'failed' && !reset)
    return button('Run again', () => retryStep(parent, name));
  if (!job || row || job.end || job.cancel_requested) return undefined;
  const isChild = job.parent_id !== '0';
  const isIdle = job.state !== 'JOB_STATE_RESERVED' && !job.suspend_time;
  const cancel = async () =>
    cancelJob(job, (await call('Holdfast/GetQueue', { name: job.queue })).cancel_mode);
  return box(
    'row',
    job.state === 'JOB_STATE_BURIED' && button('Retry', () => retryJob(job.id)),
    isChild && isIdle && button('Finish', () => finishJob(job)),
    button(isChild ? 'Cancel' : 'Cancel workflow', cancel, 'danger'),
  );
}

/** @type {import('../parts/table.js').Column<Line>} */
const STATE = { title: 'State', cell: ({ node }) => wordBadge(stateOf(node)) };
/** @type {(typeof STATE)[]} */
const DETAILS = [
  { title: 'Kind', cell: ({ node }) => node.kind },
  STATE,
  {
    title: 'Job',
    cell: ({ node: { job, row } }) => (job ? jobLink(job.id) : row?.child_id.replace(/^0$/, '')),
  },
  { title: 'Queue', kind: 'text named', cell: ({ node: { queue } }) => queue && queueLink(queue) },
  { title: 'Time', kind: 'number', cell: ({ node }) => timeTaken(node) },
  { title: 'Result', kind: 'text', cell: resultCell },
  { title: 'Actions', kind: 'tight', cell: actionsCell },
];

/** @type {(details: typeof DETAILS) => typeof DETAILS} */
const columns = (details) => [
  { title: 'Step', kind: 'text', cell: stepCell },
  ...details.map((each) => ({
    ...each,
    cell: (/** @type {Line} */ line) => !line.total && each.cell(line),
  })),
];

/** @param {import('../lib/route.js').Params} params */
export function workflowView({ id = '', tab: current }) {
  /** @type {Node} */
  const root = { name: '', kind: 'job', state: 'open', open: true };
  const request = { job_id: id, with_finished: true, body_bytes_max: RESULT_BYTES };
  /** @type {{restart?: string, draw: () => Element} | undefined} */
  let input;
  async function draw() {
    const job = (await call('Holdfast/Peek', request).catch(ignoring(404)))?.job;
    if (!job) return banner('muted', 'There is no such job, and no record of it.');
    Object.assign(root, { job, name: job.queue, queue: job.queue, start: job.create_time });
    const lines = await readLines(root, route().params.search);
    const restart = root.list?.all.get('\nrestart')?.row?.log_micros;
    if (!input || input.restart !== restart) input = { restart, draw: await readInput(id) };
    const parent = link(href('workflow', { id: job.parent_id }), `job ${job.parent_id}`);
    const timeline = current === 'timeline' ? timelineOf(lines) : undefined;
    return [
      job.step && banner('accent', 'This is the step ', groupName(job.step), ' of ', parent, '.'),
      card(input.draw()),
      table(columns(timeline ? [STATE, ...timeline.columns] : DETAILS), lines, {
        key: ({ node, owner, total }) =>
          [owner?.id, node.kind, !total, node.name, node.kind === 'message' && node.offset].join(),
        empty: '',
      }),
      lines.length >= LINES_MAX && note('The table is full. Close some steps to see others.'),
      timeline?.legend,
    ];
  }
  return [
    heading(['Workflow of job ', jobLink(id)], searchBox('Find a step')),
    h(
      'nav',
      { 'aria-label': 'Parts of the workflow' },
      tab(hrefWith({ tab: undefined }), 'Steps', !current),
      tab(hrefWith({ tab: 'timeline' }), 'Timeline', Boolean(current)),
    ),
    live(draw, INTERVAL_MS),
  ];
}
