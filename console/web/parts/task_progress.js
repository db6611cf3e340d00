import { call, messageOf } from '../lib/api.js';
import { box, byId, h } from '../lib/dom.js';
import { capitalize, number, plural, words } from '../lib/format.js';
import { refresh } from '../lib/live.js';
import { patch } from '../lib/patch.js';
import { href } from '../lib/route.js';
import { button } from './buttons.js';
import { link, note } from './elements.js';
import { notify } from './notices.js';

const POLL_MS_MIN = 200;
const POLL_MS_MAX = 2_000;
/** @type {Record<string, string>} */
const PAST = {
  TASK_ACTION_RETRY: 'Retried',
  TASK_ACTION_MOVE: 'Moved',
  TASK_ACTION_DELETE: 'Deleted',
};

/** @param {Api.Task} task */
export function taskTitle({ spec }) {
  if (!spec) return '';
  const target = spec.to_origin
    ? ' to their origins'
    : spec.target_queue && ` to ${spec.target_queue}`;
  const state = spec.filter?.suspended ? 'suspended' : words(spec.state);
  return `${capitalize(words(spec.action))} ${state} jobs of ${spec.queue}${target}`;
}

/** @param {Api.Task} task */
function taskResult({ spec, changed_jobs, skipped_jobs }) {
  const skipped = Number(skipped_jobs) ? `, skipped ${number(skipped_jobs)}` : '';
  return `${PAST[spec?.action ?? '']} ${plural(changed_jobs, 'job')}${skipped}`;
}

/** @param {Api.Task} task */
export function taskProgress(task) {
  const value =
    task.state === 'TASK_STATE_DONE'
      ? 1
      : Number(task.scanned_jobs) / Math.max(1, Number(task.total_jobs));
  return [
    h('progress', { value, 'aria-label': 'Jobs examined' }),
    note(taskResult(task)),
    task.error &&
      (task.end_time
        ? h('small', { class: 'bad' }, task.error)
        : h('small', { class: 'warning' }, `Waiting: ${task.error}`)),
    task.warning && h('small', { class: 'warning' }, task.warning),
  ];
}

/** @param {Api.Task} task */
export function cancelButton({ id }) {
  return button('Cancel task', async () => {
    await call('Manage/CancelTask', { id });
    refresh();
  });
}

/**
 * Shows a task's progress over every view until the task ends or the user hides it.
 * @param {Api.Task} task
 */
export async function followTask(task) {
  const notice = byId('notices').appendChild(box(''));
  try {
    for (let wait = POLL_MS_MIN; !task.end_time; wait = Math.min(1.5 * wait, POLL_MS_MAX)) {
      const content = box('', h('p', {}, link(href('tasks'), taskTitle(task))), taskProgress(task));
      patch(
        notice,
        box(
          'banner spread accent',
          content,
          cancelButton(task),
          button('Hide', () => notice.remove()),
        ),
        'rearrange',
      );
      await new Promise((resolve) => setTimeout(resolve, wait));
      if (!notice.isConnected) return;
      if (!document.hidden) task = await call('Manage/GetTask', { id: task.id });
    }
    notify(
      `Task ${words(task.state)}. ${taskResult(task)}. ${task.error} ${task.warning}`,
      task.state === 'TASK_STATE_FAILED' ? 'bad' : task.warning ? 'warning' : 'good',
    );
    refresh();
  } catch (error) {
    notify(`The task continues, but its progress is unknown. ${messageOf(error)}`, 'bad');
  } finally {
    notice.remove();
  }
}
