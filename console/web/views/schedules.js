// Recurring jobs: the list, and one schedule.

import {
  deleteSchedule,
  editSchedule,
  MISSED,
  scheduleButtons,
  tickList,
  timingText,
} from '../actions/schedule.js';
import { call } from '../lib/api.js';
import { box, h } from '../lib/dom.js';
import { number, plural } from '../lib/format.js';
import { live } from '../lib/live.js';
import { href } from '../lib/route.js';
import { time } from '../lib/time.js';
import { exactTime } from '../lib/timestamp.js';
import { button } from '../parts/buttons.js';
import {
  badge,
  card,
  facts,
  groupLink,
  heading,
  link,
  note,
  queueLink,
  scopedHeading,
  subheading,
} from '../parts/elements.js';
import { bodyBlock } from '../parts/job_body.js';
import { missingShards } from '../parts/missing_shards.js';
import { pager, table } from '../parts/table.js';

/** @import { Params } from '../lib/route.js' */
/** @import { Column } from '../parts/table.js' */

/** @type {Column<Api.Schedule>[]} */
const FACTS = [
  { title: 'Queue', kind: 'text', cell: ({ queue }) => queueLink(queue) },
  {
    title: 'When',
    kind: 'text',
    cell: ({ timing }) => [
      h('code', {}, timingText(timing)),
      timing?.cron && note(timing.time_zone || 'UTC'),
      timing?.start_time && note('from ', exactTime(timing.start_time)),
    ],
  },
  {
    title: 'Next run',
    cell: ({ paused, next_time }) => (paused ? badge('paused', 'warning') : time(next_time)),
  },
  {
    title: 'Last run',
    cell: ({ last_time, last_job_id: id }) =>
      last_time ? link(href('job', { id }), time(last_time)) : 'never',
  },
  { title: 'Runs', kind: 'number', cell: ({ run_count }) => number(run_count) },
  { title: 'Missed', kind: 'number', cell: ({ missed_count }) => number(missed_count) },
  { title: 'Skipped', kind: 'number', cell: ({ skipped_count }) => number(skipped_count) },
];

/** @type {Column<Api.Schedule>[]} */
const COLUMNS = [
  {
    title: 'Schedule',
    kind: 'text',
    cell: ({ queue, name }) => link(href('schedule', { queue, name }), name),
  },
  ...FACTS,
  { title: 'Actions', kind: 'tight', cell: (schedule) => box('row', scheduleButtons(schedule)) },
];

/** @param {Params} params */
export function schedulesView({ queue, page }) {
  return [
    scopedHeading(
      'Schedules',
      queue,
      button('New schedule', () => editSchedule({ queue }), 'primary'),
    ),
    live(async () => {
      const { schedules, next_page_token, missing_shards } = await call('Schedules/ListSchedules', {
        allow_partial: true,
        queue,
        page_token: page,
      });
      return [
        missingShards(missing_shards),
        table(COLUMNS, schedules, {
          key: (each) => `${each.queue} ${each.name}`,
          empty: 'No schedules found. A schedule enqueues a job at fixed times.',
        }),
        pager(plural(schedules.length, 'schedule'), next_page_token),
      ];
    }),
  ];
}

/** @param {Params} params */
export function scheduleView({ queue, name }) {
  return live(async () => {
    const { schedule, ticks } = await call('Schedules/GetSchedule', { queue, name });
    if (!schedule) return undefined;
    const inTurn = schedule.missed === 'MISSED_TICKS_ALL' ? '. Missed ticks wait for it' : '';
    const details = facts({
      ...Object.fromEntries(FACTS.map(({ title, cell }) => [title, cell(schedule)])),
      Group: groupLink(schedule.queue, 'ready', schedule.job?.group),
      'Missed ticks': MISSED[schedule.missed],
      Overlap: schedule.no_overlap ? `Skips a tick until the last job is done${inTurn}` : 'Allowed',
    });
    return [
      heading(
        schedule.name,
        scheduleButtons(schedule),
        button('Edit', () => editSchedule(schedule)),
        button('Delete', () => deleteSchedule(schedule), 'danger'),
      ),
      box(
        'columns',
        card(subheading('Details'), details),
        card(
          subheading('Next runs'),
          schedule.paused ? note('None while it is paused.') : tickList(ticks),
        ),
      ),
      schedule.job && card(subheading('Body'), bodyBlock(schedule.job)),
    ];
  });
}
