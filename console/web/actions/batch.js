// Cancels a batch.

import { call } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { number, visibleName } from '../lib/format.js';
import { button } from '../parts/buttons.js';
import { ask } from '../parts/dialog.js';
import { facts, groupName } from '../parts/elements.js';
import { notify } from '../parts/notices.js';

/** @param {Api.Batch} batch */
function cancelBatch({ queue, name, pending, strict }) {
  ask({
    title: 'Cancel this batch?',
    content: [
      facts({ Batch: groupName(name), Queue: queue, 'Pending jobs': number(pending) }),
      h(
        'p',
        {},
        'This closes the batch and deletes its pending jobs, including those that workers hold. ',
        strict && 'If its producer asked for strict, its buried jobs are deleted too. ',
        'Its on_end follow-up is still enqueued. You cannot undo this.',
      ),
    ],
    confirm: 'Cancel batch and delete its jobs',
    dismiss: 'Keep batch',
    danger: true,
    // A name may begin with a dash.
    command: () => ['batch', 'cancel', ...(name.startsWith('-') ? ['--'] : []), queue, name],
    async action() {
      const { cancel_requested } = await call('Holdfast/CancelBatch', { queue, name });
      const shown = visibleName(name);
      notify(cancel_requested ? `Cancelled batch ${shown}.` : `Batch ${shown} had already ended.`);
    },
  });
}

/**
 * Undefined if nothing is left to cancel.
 * @param {Api.Batch} batch
 */
export function cancelBatchButton(batch) {
  if (batch.state === 'BATCH_STATE_ENDED' || batch.cancel_requested) return undefined;
  return button('Cancel batch', () => cancelBatch(batch), 'danger');
}
