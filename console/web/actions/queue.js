// Pauses, resumes, purges and deletes a queue.

import { call } from '../lib/api.js';
import { box, h } from '../lib/dom.js';
import { STATES } from '../lib/filter.js';
import { parseDuration, plural } from '../lib/format.js';
import { refresh } from '../lib/live.js';
import { go, href, reload } from '../lib/route.js';
import { button } from '../parts/buttons.js';
import { ask } from '../parts/dialog.js';
import { field } from '../parts/forms.js';
import { notify } from '../parts/notices.js';

/**
 * @param {string} queue
 * @param {boolean} pushes
 */
function pause(queue, pushes) {
  ask({
    title: `Pause ${queue}`,
    content: [
      h(
        'p',
        {},
        `${pushes ? 'Subscribers' : 'Workers'} get no more jobs from this queue. Current leases continue, and producers can still enqueue.`,
      ),
      box(
        'fields',
        field('Reason', 'reason', { maxlength: 255 }),
        field('Duration', 'duration', { hint: 'Such as 30m. Empty: until you resume it.' }),
      ),
    ],
    confirm: `Pause ${queue}`,
    command: ({ reason, duration }) => [
      'pause',
      queue,
      ...(reason ? [`--reason=${reason}`] : []),
      ...(duration.trim() ? [`--for=${parseDuration(duration)}`] : []),
    ],
    async action({ reason, duration }) {
      await call('Holdfast/PauseQueue', { queue, reason, duration: parseDuration(duration) });
      notify(`Paused ${queue}.`);
    },
  });
}

/** @param {string} queue */
async function resume(queue) {
  await call('Holdfast/ResumeQueue', { queue });
  notify(`Resumed ${queue}.`);
  refresh();
}

/**
 * Leaves a pause. Below feature level 10, only a resume ends holds, so the queue must have none.
 * @param {string} queue
 */
async function endOnlyHolds(queue) {
  await call('Holdfast/ResumeQueue', { queue, only_holds: true }).catch(async (error) => {
    if (error.reason !== 'FEATURE_LEVEL_TOO_LOW') throw error;
    if ((await call('Holdfast/GetQueue', { name: queue })).paused)
      throw new Error('Below feature level 10, this would end the pause too. Resume the queue.');
    await call('Holdfast/ResumeQueue', { queue });
  });
  notify(`Ended the holds in ${queue}.`);
  refresh();
}

/**
 * Asks first, because the only call that ends the hold of a group or a subscriber ends all.
 * @param {string} queue
 */
export function endHolds(queue) {
  ask({
    title: `End the holds in ${queue}`,
    content: h('p', {}, 'This ends the holds of the queue and all its groups and subscribers.'),
    confirm: `End the holds in ${queue}`,
    command: () => ['resume', queue, '--only-holds'],
    action: () => endOnlyHolds(queue),
  });
}

/** @param {Api.Queue} queue */
export function pauseButtons({ name, paused, hold_end_time, pushes }) {
  if (paused) return button('Resume', () => resume(name));
  return [
    hold_end_time && button('End hold', () => endOnlyHolds(name)),
    button('Pause', () => pause(name, pushes)),
  ];
}

/**
 * Asks for the queue's name before an action that deletes all its jobs.
 * @param {string} name
 * @param {{title: string, effect: string, command: string[], action: (requestId: string) =>
 *   Promise<void>}} question
 */
async function askByName(name, { title, effect, command, action }) {
  const { counts } = await call('Holdfast/GetQueue', { name });
  const jobs = STATES.reduce((sum, state) => sum + Number(counts?.[state]), 0);
  ask({
    title,
    content: [
      h(
        'p',
        {},
        `This deletes every job, including those that workers hold and those that arrive before you confirm. ${effect} You cannot undo this.`,
        Number(counts?.suspended) > 0 &&
          ` The children of ${plural(counts?.suspended ?? 0, 'suspended job')} are cancelled.`,
      ),
    ],
    confirm: `${title} (${plural(jobs, 'job')})`,
    danger: true,
    command: () => command,
    queueToType: name,
    action: (_, requestId) => action(requestId),
  });
}

/** @param {string} queue */
export function purgeQueue(queue) {
  return askByName(queue, {
    title: `Purge ${queue}`,
    effect: 'The queue keeps its options, its schedules and the records of finished jobs.',
    command: ['purge', queue],
    async action(request_id) {
      const { deleted_jobs } = await call('Holdfast/PurgeQueue', { queue, request_id });
      notify(`Purged ${plural(deleted_jobs, 'job')} from ${queue}.`);
      reload();
    },
  });
}

/** @param {string} name */
export function deleteQueue(name) {
  return askByName(name, {
    title: `Delete queue ${name}`,
    effect: 'It also deletes its options, schedules, subscribers, batches and finished jobs.',
    command: ['queue', 'delete', name],
    async action(request_id) {
      const { deleted_jobs } = await call('Holdfast/DeleteQueue', { name, request_id });
      notify(`Deleted queue ${name} and ${plural(deleted_jobs, 'job')}.`);
      go(href('queues'));
    },
  });
}
