// The tail of a handler's log. The libraries send it while the job runs, and append it to the stack
// of a failure.

import { h } from '../lib/dom.js';
import { splitStack } from '../lib/format.js';
import { time } from '../lib/time.js';
import { card, note, subheading } from './elements.js';

/** @param {{progress?: string, log?: string}} parts */
function logBlock({ progress, log }) {
  return [
    progress && note('Last progress: ', h('bdi', {}, progress)),
    h('pre', { class: 'log', tabindex: 0 }, log),
  ];
}

/**
 * A failure's stack and log, both collapsed.
 * @param {{stack: string}} record
 */
export function stackAndLog(record) {
  const parts = splitStack(record.stack);
  return [
    parts.stack &&
      h('details', {}, h('summary', {}, 'Stack'), h('pre', { tabindex: 0 }, parts.stack)),
    parts.log !== undefined && h('details', {}, h('summary', {}, 'Log'), logBlock(parts)),
  ];
}

/**
 * The log of the running attempt, or else the newest log of a failure.
 * @param {Api.Job} job
 */
export function logCard({ state, attempts, log, failure_records }) {
  if (log) {
    const source = note(`Of running attempt ${attempts}, sent `, time(log.time));
    return card(
      subheading('Log', source),
      logBlock({ log: log.text }),
      note('At most the last 8 KiB are kept.'),
    );
  }
  const newest = failure_records
    .map(({ attempt, stack }) => ({ attempt, ...splitStack(stack) }))
    .filter(({ log }) => log !== undefined)
    .at(-1);
  const missing =
    state === 'JOB_STATE_RESERVED' &&
    note(
      'The running attempt has no log here. Its handler has not called job.log, or the node that had the log is down or has restarted.',
    );
  const source = newest && note(`Of failed attempt ${newest.attempt}`);
  return (
    (newest || missing) && card(subheading('Log', source), newest && logBlock(newest), missing)
  );
}
