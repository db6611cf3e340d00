// A job's life as a list of steps, from its enqueue to its end or its current state.

import { box, h } from '../lib/dom.js';
import { capitalize, errorText, fineSpan, plural, words } from '../lib/format.js';
import { time } from '../lib/time.js';
import { milliseconds } from '../lib/timestamp.js';
import { note, queueLink } from './elements.js';
import { stackAndLog } from './job_log.js';
import { sequel, stateTone, stateWord } from './job_state.js';

/** @import { Child, Children } from '../lib/dom.js' */
/** @import { Tone } from './elements.js' */
/**
 * @typedef {object} Step
 * @property {string | undefined} time
 * @property {Tone} tone
 * @property {Child} title
 * @property {string} [worker]
 * @property {Child} [details]
 * @property {number} [dropped] How many failures before it were not kept.
 */

/**
 * @param {Tone} tone
 * @param {Children} children
 */
function item(tone, ...children) {
  return h('li', { class: tone }, box('', children));
}

/**
 * A job knows the times of only its first and its latest hand-out.
 * @param {Api.Job} job
 * @returns {Step[]}
 */
function handOuts({ first_start_time: first, start_time: latest, counters }) {
  const count = counters?.reserves ?? 0;
  const again = count > 1 ? `Handed out again (${count} times in all)` : 'Handed out';
  return [
    { time: first, tone: 'accent', title: 'Handed out' },
    { time: latest === first ? undefined : latest, tone: 'accent', title: again },
  ];
}

/**
 * @param {Api.Job} job
 * @returns {Step[]}
 */
function failures({ failure_records: records }) {
  return records.map((record, i) => ({
    time: record.time,
    tone: 'bad',
    title: h('strong', {}, `Attempt ${record.attempt}: ${words(record.cause)}`),
    worker: record.worker,
    details: [h('p', {}, errorText(record)), stackAndLog(record)],
    dropped: record.number - (records[i - 1]?.number ?? 0) - 1,
  }));
}

/**
 * A dead letter's steps begin in the queue that it came from.
 * @param {Api.Job} job
 * @returns {Step[]}
 */
function pastSteps(job) {
  const { origin, end } = job;
  const [first, latest] = handOuts(job);
  // Steps with the same time stay in this order.
  /** @type {Step[]} */
  const middle = [
    first,
    ...failures(job),
    {
      time: origin?.leave_time,
      tone: 'warning',
      title: origin && `Became a dead letter: ${words(origin.reason)}`,
    },
    latest,
  ];
  /** @type {Step[]} */
  const steps = [
    {
      time: (origin ?? job).create_time,
      tone: 'muted',
      title: ['Enqueued', origin && [' in ', queueLink(origin.queue)]],
    },
    ...middle
      .filter((step) => step.time)
      .sort((a, b) => milliseconds(a.time) - milliseconds(b.time)),
  ];
  if (!end) return steps;
  const title = h('strong', {}, sequel(end) ?? capitalize(stateWord(job)));
  return [...steps, { time: end.time, tone: stateTone(job), title, worker: end.worker }];
}

/**
 * @param {Api.Job} job
 * @param {boolean} pushes
 */
function present(job, pushes) {
  switch (job.state) {
    case 'JOB_STATE_FINISHED':
      return undefined;
    case 'JOB_STATE_BURIED':
      return item('bad', `Buried: ${words(job.buried_reason)}`, note(time(job.bury_time)));
    case 'JOB_STATE_DELAYED':
      if (job.suspend_time)
        return item('muted', 'Suspended', note('Since ', time(job.suspend_time)));
      if (job.pending_until)
        return item('muted', 'Pending', note('Times out ', time(job.pending_until)));
      if (job.set_aside) return item('muted', 'Set aside');
      return item('muted', 'Delayed', note('Ready ', time(job.ready_time)));
    case 'JOB_STATE_RESERVED':
      return item(
        'good',
        `Attempt ${job.attempts} is running`,
        note('The lease ends ', time(job.lease_expire_time)),
      );
    default:
      return item('accent', pushes ? 'Waiting to be pushed' : 'Waiting for a worker');
  }
}

/**
 * @param {Api.Job} job
 * @param {boolean} pushes Whether its queue does.
 */
export function timeline(job, pushes) {
  const past = pastSteps(job).map((step, i, steps) => {
    const gap = (milliseconds(step.time) - milliseconds(steps[i - 1]?.time)) / 1000;
    return [
      Boolean(step.dropped) &&
        item('muted', note(`${plural(step.dropped ?? 0, 'failure')} not kept`)),
      item(
        step.tone,
        step.title,
        note(
          time(step.time),
          gap >= 0 && !step.dropped && ` · ${fineSpan(gap)} after the previous step`,
          step.worker && [' · ', h('bdi', {}, step.worker)],
        ),
        step.details,
      ),
    ];
  });
  return h('ol', { class: 'timeline' }, past, present(job, pushes));
}
