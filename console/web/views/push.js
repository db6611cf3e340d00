// Where a queue pushes its jobs, and how far each subscriber is with one job.

import {
  ACKS,
  ATTRIBUTES,
  editPush,
  MODES,
  PACES,
  showSecrets,
  SIGNERS,
  turnOffPush,
} from '../actions/push.js';
import { endHolds } from '../actions/queue.js';
import { defaultName, editSubscriber, removeSubscriber } from '../actions/subscriber.js';
import { call, ignoring } from '../lib/api.js';
import { box, h } from '../lib/dom.js';
import { exactSpan, number, plural, seconds, span, words } from '../lib/format.js';
import { matchLines } from '../lib/match.js';
import { time } from '../lib/time.js';
import { button } from '../parts/buttons.js';
import { badge, card, facts, note, queueLink, subheading } from '../parts/elements.js';
import { table } from '../parts/table.js';

/** @import { Tone } from '../parts/elements.js' */
/** @import { Column } from '../parts/table.js' */

/** @type {Record<string, Tone>} */
const TONES = { PUSH_STATE_ACCEPTED: 'accent', PUSH_STATE_DONE: 'good', PUSH_STATE_FAILED: 'bad' };

/** @type {Column<Api.Subscriber>[]} */
const SUBSCRIBER_COLUMNS = [
  {
    title: 'Subscriber',
    kind: 'text',
    cell: (subscriber) => [
      subscriber.queue ? ['The queue ', queueLink(subscriber.queue)] : subscriber.url,
      subscriber.name !== defaultName(subscriber) && note(subscriber.name),
    ],
  },
  {
    title: 'Filter',
    kind: 'text named',
    cell: ({ match }) => matchLines(match).map((line) => h('p', {}, h('code', {}, line))),
  },
  {
    title: 'Headers',
    kind: 'text named',
    cell: ({ headers }) => Object.keys(headers).sort().join(', '),
  },
];

/**
 * A subscriber's trouble, if it is on hold, down or failing.
 * @param {string} queue
 * @param {Api.SubscriberActivity} activity
 */
function standstill(queue, { hold_end_time, down_time, reason }) {
  return [
    hold_end_time && note(badge('on hold', 'warning'), ' Ends ', time(hold_end_time)),
    down_time && note(badge('down', 'bad'), ' Began ', time(down_time)),
    reason && !hold_end_time && !down_time && note(badge('failing', 'bad')),
    reason && note(h('bdi', {}, reason)),
    hold_end_time && button('End hold', () => endHolds(queue)),
  ];
}

/**
 * @param {Api.PushProgress} [progress]
 * @returns {Column<Api.Subscriber>}
 */
function backlogColumn(progress) {
  const [about, atLeast] = progress?.estimated ? ['About ', 'at least '] : ['', ''];
  return {
    title: 'Backlog',
    kind: 'text named',
    cell({ name }) {
      const backlog = progress?.backlogs.find(({ subscriber }) => subscriber === name);
      if (!backlog) return undefined;
      const lag = seconds(backlog.lag);
      return [
        about + plural(backlog.jobs, 'job'),
        lag >= 1 && note(`Lag ${atLeast}${span(lag)}`),
        Number(backlog.missed_jobs) > 0 && [
          note(badge('missed', 'bad'), ` ${about}${plural(backlog.missed_jobs, 'job')}`),
          note(h('bdi', {}, backlog.missed_reason)),
        ],
      ];
    },
  };
}

/**
 * @param {string} queue
 * @param {Api.SubscriberActivity[]} activities
 * @returns {Column<Api.Subscriber>}
 */
function paceColumn(queue, activities) {
  return {
    title: 'Pace',
    kind: 'text named',
    cell({ name }) {
      const activity = activities.find(({ subscriber }) => subscriber === name);
      if (!activity) return undefined;
      const { in_flight, limit, paced, unfinished_responses } = activity;
      return [
        `${number(in_flight)} in flight, limit ${number(limit)}`,
        paced && note('A fixed pace would allow more'),
        Number(unfinished_responses) > 0 &&
          note(plural(unfinished_responses, 'unfinished response')),
        standstill(queue, activity),
      ];
    },
  };
}

/**
 * @param {string} queue
 * @param {Api.PushSettings} settings
 * @returns {Column<Api.Subscriber>}
 */
function actionColumn(queue, { secret_per_subscriber }) {
  return {
    title: 'Actions',
    kind: 'tight',
    cell: ({ name, url }) =>
      box(
        'row',
        button('Edit', () => editSubscriber(queue, name)),
        secret_per_subscriber && url && button('Show secret', () => showSecrets(queue, name)),
        button('Remove', () => removeSubscriber(queue, name), 'danger'),
      ),
  };
}

/**
 * @param {string} queue
 * @returns {Column<Api.PushStatus>[]}
 */
const statusColumns = (queue) => [
  { title: 'Subscriber', kind: 'text', cell: ({ subscriber }) => subscriber },
  {
    title: 'Status',
    cell: ({ state, due_time, activity }) => [
      badge(words(state), TONES[state] ?? 'muted'),
      state === 'PUSH_STATE_SKIPPED' && note('The job does not match its filter'),
      due_time && note(state === 'PUSH_STATE_ACCEPTED' ? 'Deadline ' : 'Next try ', time(due_time)),
      activity && standstill(queue, activity),
    ],
  },
  { title: 'Tries', kind: 'number', cell: ({ tries }) => number(tries) },
  {
    title: 'Last try',
    kind: 'text named',
    cell: ({ status_code, message, last_try_time }) => [
      status_code > 0 && `HTTP ${status_code}${message && ': '}`,
      message && h('bdi', {}, message),
      last_try_time && note(time(last_try_time)),
    ],
  },
];

/**
 * Never asks for secrets. Undefined if the queue does not push.
 * @param {Api.Queue} queue
 */
export async function pushCard({ name: queue, pushes }) {
  if (!pushes) return undefined;
  const request = { queue, show_activity: true };
  const { settings, activities, progress } = await call('Push/GetPush', request);
  if (!settings) return undefined;
  const { subscribers, mode, timeout, concurrency, ack_later, ack_time, error_queue } = settings;
  const { send_attributes, no_retry_statuses, secret_per_subscriber, ironmq } = settings;
  const unmatched = Number(progress?.unmatched_jobs ?? 0);
  const columns = [
    ...SUBSCRIBER_COLUMNS,
    backlogColumn(progress),
    paceColumn(queue, activities),
    actionColumn(queue, settings),
  ];
  return card(
    subheading(
      'Push',
      button('Add subscriber', () => editSubscriber(queue)),
      button('Edit push', () => editPush(queue)),
      !secret_per_subscriber && button('Show secret', () => showSecrets(queue)),
      button('Turn off', () => turnOffPush(queue), 'danger'),
    ),
    table(columns, subscribers, {
      key: ({ name }) => name,
      empty: 'There are no subscribers, so the jobs wait.',
    }),
    facts({
      'Matched no filter': unmatched > 0 && plural(unmatched, 'job'),
      'Each job goes to': MODES[mode],
      Timeout: exactSpan(timeout),
      'Requests at once': number(concurrency),
      Pace: settings.pace === 'PUSH_PACE_FIXED' && PACES.fixed,
      '202 means': ack_later ? ACKS.later : ACKS.now,
      'Time to acknowledge': ack_later && (exactSpan(ack_time) || "The job's lease length"),
      'Do not retry': no_retry_statuses.length > 0 && no_retry_statuses.join(', '),
      Attributes: send_attributes && ATTRIBUTES.on,
      Secret: secret_per_subscriber && SIGNERS.subscriber,
      IronMQ: ironmq && `${ironmq.name} in the project ${ironmq.project}`,
      'Error queue': error_queue ? queueLink(error_queue) : undefined,
    }),
  );
}

/** @param {Api.Queue} queue */
export function pushOffCard({ name, pushes }) {
  return (
    !pushes &&
    card(
      subheading(
        'Send jobs to URLs or other queues',
        button('Turn on push', () => editSubscriber(name)),
      ),
    )
  );
}

/**
 * Undefined if the job has no statuses.
 * @param {Api.Job} job
 */
export async function statusList({ id }) {
  const answer = await call('Push/GetPushStatus', { job_id: id }).catch(ignoring(404));
  if (!answer?.statuses.length) return undefined;
  return table(statusColumns(answer.queue), answer.statuses, {
    key: ({ subscriber }) => subscriber,
    empty: '',
  });
}
