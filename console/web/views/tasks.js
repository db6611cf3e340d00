import { call } from '../lib/api.js';
import { bodyText, decodeBody } from '../lib/body.js';
import { number, plural, words } from '../lib/format.js';
import { live } from '../lib/live.js';
import { href } from '../lib/route.js';
import { time } from '../lib/time.js';
import { badge, groupName, heading, link, note } from '../parts/elements.js';
import { missingShards } from '../parts/missing_shards.js';
import { table } from '../parts/table.js';
import { cancelButton, taskProgress, taskTitle } from '../parts/task_progress.js';

/** @import { Tone } from '../parts/elements.js' */
/** @import { Column } from '../parts/table.js' */

const INTERVAL_MS = 2_000;
/** @type {Record<string, Tone>} */
const TONES = { TASK_STATE_DONE: 'good', TASK_STATE_CANCELLED: 'muted', TASK_STATE_FAILED: 'bad' };

/** @param {Api.TaskSpec} spec */
function conditions({ filter, job_ids, jobs_per_second }) {
  const text = (/** @type {string} */ base64) => bodyText(decodeBody(base64)) ?? 'binary data';
  return [
    job_ids.length > 0 && plural(job_ids.length, 'selected job'),
    filter?.group && ['group ', groupName(filter.group)],
    filter?.batch && ['batch ', groupName(filter.batch)],
    filter?.follows && 'the follow-ups of one job',
    filter?.error_group && 'one failure group',
    filter?.error_contains && `error contains ${filter.error_contains}`,
    filter?.body_contains && `body contains ${text(filter.body_contains)}`,
    filter?.body_prefix && `body starts with ${text(filter.body_prefix)}`,
    filter && filter.min_failures > 0 && `at least ${plural(filter.min_failures, 'failure')}`,
    ...Object.entries(filter?.attributes ?? {})
      .sort()
      .map((pair) => pair.join('=')),
    `up to ${number(jobs_per_second)}/s`,
  ].filter(Boolean);
}

/** @param {Api.Task} task */
function description(task) {
  const { id, spec } = task;
  return (
    spec && [
      link(
        href('queue', {
          queue: spec.queue,
          state: words(spec.state),
          job_group: spec.filter?.group,
          batch: spec.filter?.batch,
          suspended: spec.filter?.suspended ? '1' : '',
        }),
        taskTitle(task),
      ),
      note(
        id,
        conditions(spec).map((condition) => [' · ', condition]),
      ),
    ]
  );
}

/** @type {Column<Api.Task>[]} */
const COLUMNS = [
  { title: 'Task', kind: 'text', cell: description },
  { title: 'State', cell: ({ state }) => badge(words(state), TONES[state] ?? 'accent') },
  { title: 'Progress', kind: 'text', cell: taskProgress },
  {
    title: 'Started',
    kind: 'text',
    cell: ({ create_time, creator }) => [time(create_time), note(`by ${creator}`)],
  },
  { title: 'Ended', kind: 'tight', cell: (task) => time(task.end_time) ?? cancelButton(task) },
];

export function tasksView() {
  const empty = 'No tasks yet. Retrying, moving or deleting many jobs starts one.';
  async function draw() {
    const { tasks, missing_shards } = await call('Manage/ListTasks', {
      stale: true,
      allow_partial: true,
    });
    return [missingShards(missing_shards), table(COLUMNS, tasks, { key: ({ id }) => id, empty })];
  }
  return [heading('Tasks'), live(draw, INTERVAL_MS)];
}
