// Creates, edits, runs, pauses and deletes a schedule (docs/schedules.md).

import { call, ignoring, messageOf, newRequestId, outcomeUnknown } from '../lib/api.js';
import { bodyText, decodeBody, encodeBody } from '../lib/body.js';
import { box, h, show } from '../lib/dom.js';
import { exactSpan, parseDuration, typedName } from '../lib/format.js';
import { refresh } from '../lib/live.js';
import { go, href } from '../lib/route.js';
import { time } from '../lib/time.js';
import { exactTime, parseTime } from '../lib/timestamp.js';
import { button } from '../parts/buttons.js';
import { ask } from '../parts/dialog.js';
import { note } from '../parts/elements.js';
import { afterTyping, choice, field, textArea, valuesOf } from '../parts/forms.js';
import { notify, warningBanners } from '../parts/notices.js';

/** @import { Values } from '../parts/forms.js' */

/** @type {Record<string, string>} */
export const MISSED = {
  MISSED_TICKS_ONE: 'Run the latest',
  MISSED_TICKS_ALL: 'Run all',
  MISSED_TICKS_NONE: 'Run none',
};

/** @param {Api.Timing} [timing] */
export function timingText(timing) {
  return timing && (timing.cron || `every ${exactSpan(timing.every)}`);
}

/** @param {Values} values */
function toTiming({ when, zone, start }) {
  const [, interval] =
    /^(?:@?every\s*)?((?:\d+(?:\.\d+)?\s*(?:ms|[smhd])\s*)+)$/i.exec(when.trim()) ?? [];
  if (interval)
    return { every: parseDuration(interval), start_time: parseTime(start, zone.trim() || 'UTC') };
  if (start.trim() && when.trim())
    throw new Error('Only an interval, such as every 90s, can have a start.');
  // The server fills in UTC for a schedule without a zone, so it must not contradict CRON_TZ.
  const isOverridden = /^\s*(CRON_)?TZ\s*=/i.test(when) && zone.trim() === 'UTC';
  return { cron: when.trim(), time_zone: isOverridden ? '' : zone.trim() };
}

/** @param {Api.Tick[]} ticks */
export function tickList(ticks) {
  return box(
    '',
    ticks.map((tick) => box('spread', h('code', {}, tick.local_time), note(time(tick.time)))),
  );
}

/** @param {Values} values */
async function nextRuns(values) {
  const timing = toTiming(values);
  if (timing.cron === '') return note('Enter a timing to see the next runs.');
  const preview = await call('Schedules/PreviewSchedule', { timing });
  return [warningBanners(preview), tickList(preview.ticks)];
}

/**
 * @param {HTMLFormElement} form
 * @param {Element} preview
 */
function previewWhileTyping(form, preview) {
  let shown = '';
  async function update() {
    const { when, zone, start } = valuesOf(form);
    const key = JSON.stringify([when, zone, start]);
    if (key === shown) return;
    shown = key;
    const content = await nextRuns({ when, zone, start }).catch((error) =>
      box('bad', messageOf(error)),
    );
    if (key === shown) show(preview, content);
  }
  form.oninput = afterTyping(update);
  void update();
}

/** @param {Partial<Api.Schedule>} schedule */
function fields({ queue, name, timing, job, missed, no_overlap }) {
  const identity = { required: true, readonly: Boolean(name) };
  const body = bodyText(decodeBody(job?.body ?? ''));
  return [
    box(
      'fields',
      field('Name', 'name', { value: name, ...identity }),
      field('Queue', 'queue', { value: queue, ...identity }),
    ),
    box(
      'fields',
      field('When', 'when', {
        value: timingText(timing),
        required: true,
        hint: '0 3 * * *, @daily or every 90s',
      }),
      field('Time zone', 'zone', {
        value: timing?.time_zone,
        hint: 'Such as Europe/Berlin. Empty: UTC.',
      }),
      field('Start', 'start', {
        value: exactTime(timing?.start_time),
        hint: 'The first run of an interval, such as 2030-01-31 09:00.',
      }),
    ),
    box(
      'fields',
      choice('Missed ticks', 'missed', MISSED, missed),
      choice(
        'If the last job is not done',
        'overlap',
        { run: 'Run anyway', skip: 'Skip the tick' },
        no_overlap ? 'skip' : 'run',
      ),
    ),
    field('Group', 'group', { value: job?.group, hint: 'Such as a tenant. Empty: none.' }),
    body === undefined
      ? note('The body is binary, and stays as it is.')
      : textArea('Body', 'body', body),
  ];
}

/**
 * Creates a schedule if the argument has no name.
 * @param {Partial<Api.Schedule>} schedule
 */
export function editSchedule(schedule) {
  const preview = box('preview');
  const form = ask({
    title: schedule.name ? `Edit ${schedule.name}` : 'New schedule',
    content: [fields(schedule), h('h3', {}, 'Next runs'), preview],
    confirm: 'Save schedule',
    async action(values) {
      const id = { queue: values.queue.trim(), name: values.name.trim() };
      if (!schedule.name && (await call('Schedules/GetSchedule', id).catch(ignoring(403, 404)))) {
        throw new Error(`${id.queue} already has a schedule named ${id.name}.`);
      }
      // A text area changes line endings, so an untouched body keeps its original bytes.
      const job =
        values.body === shownBody
          ? schedule.job
          : { ...schedule.job, body: encodeBody(values.body) };
      await call('Schedules/PutSchedule', {
        ...id,
        job: { ...job, group: typedName(values.group, schedule.job?.group) },
        timing: toTiming(values),
        grace: schedule.grace,
        missed: /** @type {Api.MissedTicks} */ (values.missed),
        no_overlap: values.overlap === 'skip',
      });
      notify(`Saved ${id.name}.`);
      go(href('schedule', id));
    },
  });
  const shownBody = valuesOf(form).body;
  previewWhileTyping(form, preview);
}

/**
 * The last run whose answer was lost. Another click repeats it instead of adding a second job.
 * @type {{queue: string, name: string, request_id: string} | undefined}
 */
let unanswered;

/**
 * @param {string} queue
 * @param {string} name
 */
async function runNow(queue, name) {
  const request =
    unanswered?.queue === queue && unanswered.name === name
      ? unanswered
      : { queue, name, request_id: newRequestId() };
  unanswered = undefined;
  const { job_id, skipped } = await call('Schedules/RunSchedule', request).catch((error) => {
    if (outcomeUnknown(error)) unanswered = request;
    throw error;
  });
  notify(skipped ? `Skipped, because job ${job_id} already exists.` : `Enqueued job ${job_id}.`);
}

/** @param {Api.Schedule} schedule */
export function scheduleButtons({ queue, name, paused }) {
  return [
    button('Run now', () => runNow(queue, name)),
    button(paused ? 'Resume' : 'Pause', async () => {
      await call(paused ? 'Schedules/ResumeSchedule' : 'Schedules/PauseSchedule', { queue, name });
      refresh();
    }),
  ];
}

/** @param {Api.Schedule} schedule */
export function deleteSchedule({ queue, name }) {
  ask({
    title: `Delete ${name}`,
    content: h('p', {}, `The schedule stops for good. Its jobs stay in ${queue}.`),
    confirm: `Delete schedule ${name}`,
    danger: true,
    command: () => ['schedule', 'delete', name, '--queue', queue],
    async action() {
      await call('Schedules/DeleteSchedule', { queue, name });
      notify(`Deleted schedule ${name}.`);
      go(href('schedules'));
    },
  });
}
