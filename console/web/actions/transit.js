// Deletes jobs in transit.

import { call } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { plural } from '../lib/format.js';
import { ask } from '../parts/dialog.js';
import { facts } from '../parts/elements.js';
import { notify } from '../parts/notices.js';

/** @typedef {{source_queue: string, target_queue: string, kind?: string, parent_shard?: number}} Pair */

/**
 * @param {Pair} pair
 * @param {string} [id] Without one, it deletes all jobs between the two queues.
 */
export function deleteInTransit({ source_queue, target_queue }, id) {
  const what = id ? `job ${id}` : 'all jobs';
  ask({
    title: `Delete ${what} in transit`,
    content: [
      facts({ From: source_queue, To: target_queue }),
      h(
        'p',
        {},
        'A deleted job never arrives, and does not return to the queue that it left. You cannot undo this.',
        !id && ' This includes jobs that have left since the list was drawn.',
      ),
    ],
    confirm: `Delete ${what}`,
    danger: true,
    queueToType: id ? undefined : target_queue,
    command: () => ['transit', 'delete', source_queue, target_queue, id ?? '--all'],
    async action() {
      const { deleted_jobs, missing_job_ids, more } = await call('Manage/DeleteTransitJobs', {
        source_queue,
        target_queue,
        job_ids: id ? [id] : [],
        all: !id,
      });
      const done = `Deleted ${plural(deleted_jobs, 'job')} in transit.`;
      if (missing_job_ids.length > 0)
        notify(`Job ${id} is no longer in transit. It may have arrived.`, 'warning');
      else if (more) notify(`${done} More are left, so repeat the action.`, 'warning');
      else notify(done);
    },
  });
}
