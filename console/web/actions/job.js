// Retries or deletes one job.

import { call } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { words } from '../lib/format.js';
import { refresh } from '../lib/live.js';
import { go, href } from '../lib/route.js';
import { ask } from '../parts/dialog.js';
import { notify } from '../parts/notices.js';

/** @param {string} state */
export function canRetry(state) {
  return state === 'buried' || state === 'delayed';
}

/** @param {{results: Api.JobResult[]}} answer */
function throwIfRefused({ results: [{ error }] }) {
  if (error) throw new Error(error.message);
}

/** @param {string} id */
export async function retryJob(id) {
  throwIfRefused(await call('Holdfast/KickJobs', { job_ids: [id] }));
  notify(`Job ${id} is ready.`);
  refresh();
}

/**
 * @param {Pick<Api.Job, 'id' | 'queue' | 'state'>} job
 * @param {'leave' | 'stay'} afterward Whether to leave the page for the job's list.
 */
export function deleteJob({ id, queue, state }, afterward = 'leave') {
  const reserved = state === 'JOB_STATE_RESERVED';
  const warning = reserved
    ? 'A worker holds this job, and will lose its lease.'
    : 'To keep the job, move it to a queue without workers instead.';
  ask({
    title: `Delete job ${id}`,
    content: h('p', {}, `You cannot undo this. ${warning}`),
    confirm: `Delete job ${id} of ${queue}`,
    danger: true,
    command: () => ['jobs', 'delete', id, ...(reserved ? ['--cancel-reserved'] : [])],
    async action(_, request_id) {
      throwIfRefused(
        await call('Holdfast/DeleteJobs', { job_ids: [id], cancel_reserved: reserved, request_id }),
      );
      notify(`Deleted job ${id}.`);
      if (afterward === 'leave') go(href('queue', { queue, state: words(state) }));
    },
  });
}
