// Retries, deletes, cancels or finishes one job, runs it again, or sends it a message.

import { call } from '../lib/api.js';
import { encodeBody } from '../lib/body.js';
import { h } from '../lib/dom.js';
import { words } from '../lib/format.js';
import { refresh } from '../lib/live.js';
import { go, href } from '../lib/route.js';
import { ask } from '../parts/dialog.js';
import { choice, field, textArea } from '../parts/forms.js';
import { readInput } from '../parts/job_input.js';
import { notify } from '../parts/notices.js';

// A cancelled job leaves a record even if history is off.
const KEEP_CANCELLED = '300s';
const CHILDREN_TOO = ' Its open children are cancelled.';
/** @type {Record<string, string>} What a cancel does to a reserved job, by its queue's mode. */
const CANCELS = {
  CANCEL_MODE_NOW: 'The job ends as cancelled, and its worker loses the lease.',
  CANCEL_MODE_WAIT:
    'The worker is asked to stop. The job ends as cancelled when its handler has stopped or its lease ends.',
  auto: 'The worker is asked to stop, and the job ends as cancelled. If the queue is ordered or limits its reserved jobs, the job keeps its place until its handler has stopped.',
};

/** @param {string} state */
export function canRetry(state) {
  return state === 'buried' || state === 'delayed';
}

/** @param {string} id */
const endsLater = (id) => `Job ${id} is cancelled, and ends when its handler has stopped.`;

/** @type {(id: string, steps?: string[]) => Promise<void>} */
export async function retryJob(id, steps) {
  await call('Holdfast/KickJobs', { job_ids: [id], steps });
  notify(`Job ${id} is ready.`);
  refresh();
}

/**
 * @param {Pick<Api.Job, 'id' | 'queue' | 'state'> & Partial<Api.Job>} job
 * @param {'leave' | 'stay'} afterward Whether to leave the page for the job's list.
 */
export function deleteJob({ id, queue, state, open_children }, afterward = 'leave') {
  const reserved = state === 'JOB_STATE_RESERVED';
  const warning = reserved
    ? 'A worker holds this job, and is asked to stop.'
    : 'To keep the job, move it to a queue without workers instead.';
  ask({
    title: `Delete job ${id}`,
    content: h('p', {}, `You cannot undo this. ${warning}`, Boolean(open_children) && CHILDREN_TOO),
    confirm: `Delete job ${id} of ${queue}`,
    danger: true,
    command: () => ['jobs', 'delete', id, ...(reserved ? ['--cancel-reserved'] : [])],
    async action(_, request_id) {
      const request = { job_ids: [id], cancel_reserved: reserved, request_id };
      const { results } = await call('Holdfast/DeleteJobs', request);
      notify(results[0].lease_continues ? endsLater(id) : `Deleted job ${id}.`);
      if (afterward === 'leave') go(href('queue', { queue, state: words(state) }));
    },
  });
}

/**
 * @param {Api.Job} job
 * @param {Api.CancelMode} [mode] Of its queue.
 */
export function cancelJob({ id, queue, state, open_children }, mode) {
  const reserved = state === 'JOB_STATE_RESERVED';
  ask({
    title: `Cancel job ${id}`,
    content: h(
      'p',
      {},
      reserved ? (CANCELS[mode ?? ''] ?? CANCELS.auto) : 'The job ends as cancelled.',
      open_children > 0 && CHILDREN_TOO,
      ' This does not undo what the worker has done so far.',
    ),
    confirm: `Cancel job ${id} of ${queue}`,
    dismiss: 'Keep running',
    danger: true,
    command: () => ['jobs', 'cancel', id],
    async action(_, request_id) {
      const request = { job_ids: [id], cancel_reserved: true, keep_finished: KEEP_CANCELLED };
      const { results } = await call('Holdfast/DeleteJobs', { ...request, request_id });
      notify(results[0].lease_continues ? endsLater(id) : `Cancelled job ${id}.`);
    },
  });
}

/** @type {(text: string, as: string) => Api.Request<Api.WorkResult> | undefined} */
function resultOf(text, as) {
  if (!text) return undefined;
  if (as === 'json') JSON.parse(text);
  const format = as === 'json' ? 'RESULT_FORMAT_JSON' : 'RESULT_FORMAT_TEXT';
  return { value: encodeBody(text), format };
}

/** @param {string} id */
export async function sendMessage(id, awaited = '') {
  const drawInput = await readInput(id);
  ask({
    title: `Send a message to job ${id}`,
    content: [
      drawInput(),
      field('Name', 'name', { value: awaited, required: true, autofocus: !awaited }),
      textArea('Data', 'text', '', undefined, { autofocus: Boolean(awaited) }),
      choice('Format', 'as', { json: 'JSON', text: 'Text' }),
    ],
    confirm: 'Send',
    command: ({ name, text, as }) => [
      'jobs',
      'send',
      id,
      `--name=${name}`,
      ...(text ? [`--data=${text}`, `--data-format=${as}`] : []),
    ],
    async action({ name, text, as }, request_id) {
      const data = resultOf(text, as);
      await call('Holdfast/SendMessage', { job_id: id, name, data, request_id });
      notify(`Job ${id} has the message.`);
    },
  });
}

/** @type {(id: string, step: string) => void} */
export function retryStep(id, step) {
  ask({
    title: `Run ${step} again`,
    content: h('p', {}, 'Steps that the handler undid after this failure do not run again.'),
    confirm: `Retry job ${id}`,
    danger: true,
    command: () => ['jobs', 'kick', id, `--step=${step}`],
    action: () => retryJob(id, [step]),
  });
}

/** @param {Api.Job} job */
export async function finishJob({ id, queue }) {
  const drawInput = await readInput(id);
  ask({
    title: `Finish job ${id}`,
    content: [
      drawInput(),
      h('p', {}, 'The job ends as done, and its parent gets this result. You cannot undo this.'),
      textArea('Result', 'text', '', undefined, { autofocus: true }),
      choice('Format', 'as', { text: 'Text', json: 'JSON' }),
    ],
    confirm: `Finish job ${id} of ${queue}`,
    command: ({ text, as }) => [
      'jobs',
      'finish',
      id,
      ...(text ? [`--result=${text}`, `--result-format=${as}`] : []),
    ],
    async action({ text, as }, request_id) {
      await call('Holdfast/FinishJob', { job_id: id, result: resultOf(text, as), request_id });
      notify(`Finished job ${id}.`);
    },
  });
}

/**
 * @param {Api.Job} job A finished job.
 * @param {(id: string) => void} onEnqueued Gets the id of the copy.
 */
export function rerunJob({ id, queue }, onEnqueued) {
  ask({
    title: `Run job ${id} again`,
    content: h('p', {}, 'This enqueues a copy of the job under a new id. The record stays.'),
    confirm: `Enqueue a copy in ${queue}`,
    command: () => ['jobs', 'rerun', id],
    async action(_, request_id) {
      const { job_id } = await call('Holdfast/RerunJob', { job_id: id, request_id });
      notify(`Enqueued job ${job_id}, a copy of job ${id}.`);
      onEnqueued(job_id);
    },
  });
}
