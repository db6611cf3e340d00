// Where to look next for each kind of problem.

import { href } from '../lib/route.js';
import { link } from './elements.js';

/**
 * Undefined if the queue's summary is the place.
 * @param {Api.Problem} problem
 */
export function problemLink({ kind, queue }) {
  if (!queue) return link(href('cluster'), 'See cluster');
  if (['queue_failing', 'queue_buried', 'queue_dead_letters'].includes(kind))
    return link(href('failures', { queue }), 'See failures');
  if (['queue_no_workers', 'worker_stuck', 'workers_too_old', 'worker_no_contact'].includes(kind))
    return link(href('workers', { queue }), 'See workers');
  if (kind === 'queue_groups_stopped' || kind === 'group_suspended')
    return link(href('queue', { queue, tab: 'groups', waiting: '1' }), 'See groups');
  if (kind === 'group_full')
    return link(href('queue', { queue, tab: 'groups', order: 'backlog' }), 'See groups');
  if (kind === 'schedule_doubtful') return link(href('schedules', { queue }), 'See schedules');
  if (kind === 'outbox_stuck') return link(href('transit', { queue }), 'See jobs in transit');
  if (kind === 'batch_open')
    return link(href('queue', { queue, tab: 'batches', running: '1' }), 'See batches');
  return undefined;
}
