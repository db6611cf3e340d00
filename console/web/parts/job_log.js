// The tail of a handler's log, which the libraries append to the stack of a failure.

import { h } from '../lib/dom.js';
import { splitStack } from '../lib/format.js';
import { card, note, subheading } from './elements.js';

/** @param {{progress?: string, log?: string}} parts */
function logBlock({ progress, log }) {
  return [
    progress && note('Last progress: ', h('bdi', {}, progress)),
    h('pre', { class: 'log' }, log),
  ];
}

/**
 * A failure's stack and log, both collapsed.
 * @param {{stack: string}} record
 */
export function stackAndLog(record) {
  const parts = splitStack(record.stack);
  return [
    parts.stack && h('details', {}, h('summary', {}, 'Stack'), h('pre', {}, parts.stack)),
    parts.log !== undefined && h('details', {}, h('summary', {}, 'Log'), logBlock(parts)),
  ];
}

/**
 * The newest log of a job's failures. Undefined if none has one.
 * @param {Api.Job} job
 */
export function logCard({ failure_records }) {
  const newest = failure_records
    .map(({ attempt, stack }) => ({ attempt, ...splitStack(stack) }))
    .filter(({ log }) => log !== undefined)
    .at(-1);
  return (
    newest && card(subheading('Log', note(`Of failed attempt ${newest.attempt}`)), logBlock(newest))
  );
}
