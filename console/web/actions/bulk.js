// Retries, moves, sends back or deletes many jobs: a count first, then a task on the server.

import { call, messageOf } from '../lib/api.js';
import { box, h, show } from '../lib/dom.js';
import { apiState, jobFilter, matches } from '../lib/filter.js';
import { capitalize, number, parseCount, plural } from '../lib/format.js';
import { ask } from '../parts/dialog.js';
import { facts, groupName, note } from '../parts/elements.js';
import { field } from '../parts/forms.js';
import { warningBanners } from '../parts/notices.js';
import { followTask } from '../parts/task_progress.js';

/** @import { Params } from '../lib/route.js' */
/** @typedef {keyof typeof EFFECTS} Verb */
/**
 * @typedef {object} Selection
 * @property {string} queue
 * @property {string} state
 * @property {Params} filter Includes the bound of the list that the user saw.
 * @property {string[]} [ids] Only these jobs.
 * @property {string} [description] The filter in words.
 */

const EFFECTS = {
  retry: 'The jobs become ready at once.',
  move: 'Each job gets a new id and loses its failures. Buried jobs arrive ready.',
  return:
    'Each dead letter goes back to the queue that it came from, with a new id and no failures. The task skips other jobs, and letters from queues where you may not enqueue.',
  delete: 'You cannot undo this. To keep the jobs, move them to a queue without workers instead.',
};
const COUNT_PAGES_MAX = 500;
const COUNT_SCAN_LIMIT = 20_000;

/** @param {Verb} verb */
export function verbLabel(verb) {
  return verb === 'return' ? 'Send back' : capitalize(verb);
}

/**
 * The task's action. A return is a move to each job's origin.
 * @param {Verb} verb
 */
function actionOf(verb) {
  return verb === 'return' ? 'move' : verb;
}

/** @param {Verb} verb */
function apiAction(verb) {
  return /** @type {Api.TaskAction} */ (`TASK_ACTION_${actionOf(verb).toUpperCase()}`);
}

/**
 * Yields the running total after each page.
 * @param {Verb} verb
 * @param {Selection} selection
 */
async function* count(verb, { queue, state, filter, ids }) {
  if (ids) {
    yield { jobs: ids.length, complete: true };
    return;
  }
  const request = {
    action: apiAction(verb),
    queue,
    state: apiState(state),
    filter: jobFilter(filter),
    scan_limit: COUNT_SCAN_LIMIT,
    page_token: '',
  };
  let jobs = 0;
  for (let page = 0; page < COUNT_PAGES_MAX; ++page) {
    const answer = await call('Manage/CountJobs', request);
    jobs += Number(answer.matching_jobs);
    request.page_token = answer.next_page_token;
    yield { jobs, complete: !request.page_token, warnings: answer.warnings };
    if (!request.page_token) return;
  }
}

/**
 * Writes the count into the dialog's button. It stops when the dialog closes.
 * @param {Verb} verb
 * @param {Selection} selection
 * @param {HTMLButtonElement} confirm
 * @param {Element} status
 */
async function showCount(verb, selection, confirm, status) {
  confirm.disabled = true;
  try {
    for await (const { jobs, complete, warnings } of count(verb, selection)) {
      if (!confirm.isConnected) return;
      confirm.parentElement?.before(...warningBanners({ warnings }));
      // The count includes the jobs that are no dead letters.
      const limit = complete ? (verb === 'return' ? 'up to ' : '') : 'at least ';
      const amount =
        verb === 'return' && !complete ? 'the dead letters' : limit + plural(jobs, 'job');
      show(confirm, `${verbLabel(verb)} ${amount} of ${selection.queue}`);
      show(status, number(jobs), !complete && ' counted so far. The task takes all that match.');
      confirm.disabled = jobs === 0;
    }
  } catch (error) {
    show(status, h('span', { class: 'bad' }, messageOf(error)));
  }
}

/**
 * @param {Verb} verb
 * @param {Selection} selection
 * @param {Params} values
 */
function command(verb, { queue, state, filter, ids = [] }, { target, rate = '' }) {
  const perSecond = Number(parseCount(rate));
  const flags = {
    queue,
    state: filter.suspended ? 'suspended' : state,
    to: target?.trim(),
    bound: filter.bound,
    rate: perSecond,
  };
  return [
    'jobs',
    actionOf(verb),
    ...(verb === 'return' ? ['--to-origin'] : []),
    ...Object.entries(flags).flatMap(([name, value]) => (value ? [`--${name}=${value}`] : [])),
    ...matches(filter).map((match) => `--match=${match}`),
    ...ids.map((id) => `--id=${id}`),
  ];
}

/**
 * @param {Verb} verb
 * @param {Selection} selection
 * @param {() => void} [onStart]
 */
export function bulk(verb, selection, onStart) {
  const { queue, state, filter, ids, description } = selection;
  const status = h('span', {}, 'Counting…');
  const { job_group: group, batch, ...others } = filter;
  const conditions = matches(others).map((match) => match.replace(/^group=/, 'failure group '));
  const scope = ids ? 'Only the selected jobs' : (description ?? conditions.join(', '));
  const owner = [group && 'group', batch && 'batch'].filter(Boolean).join(' and ');
  const which = filter.suspended ? 'suspended' : state;
  const waiting =
    filter.suspended || ids
      ? ' The children of suspended jobs are cancelled.'
      : ' Suspended and pending jobs are skipped.';
  const effect = h(
    'p',
    {},
    EFFECTS[verb],
    verb === 'delete' && state === 'delayed' && waiting,
    actionOf(verb) === 'move' &&
      ' Every job arrives exactly once. If its target is full, it waits.',
  );
  const dialog = ask({
    title: `${verbLabel(verb)} ${which} jobs`,
    content: [
      facts({
        Queue: queue,
        Group: group ? groupName(group) : undefined,
        Batch: batch ? groupName(batch) : undefined,
        Filter: scope || `All ${which} jobs${owner && ` of this ${owner}`}`,
        Jobs: status,
      }),
      effect,
      box(
        'fields',
        verb === 'move' && field('Target queue', 'target', { required: true }),
        field('Jobs per second', 'rate', { value: 5000 }),
      ),
      note(
        'Jobs that arrived after the list was drawn are not affected. The task continues if you close this page.',
      ),
    ],
    confirm: verbLabel(verb),
    danger: verb === 'delete',
    queueToType: verb === 'delete' && !scope && !owner ? queue : undefined,
    command: (values) => command(verb, selection, values),
    async action({ target, rate }, request_id) {
      const spec = {
        action: apiAction(verb),
        queue,
        state: apiState(state),
        filter: jobFilter(filter),
        job_ids: ids,
        target_queue: target?.trim(),
        to_origin: verb === 'return',
        jobs_per_second: Number(parseCount(rate)),
      };
      void followTask(await call('Manage/StartTask', { spec, request_id }));
      onStart?.();
    },
  });
  const confirm = /** @type {HTMLButtonElement} */ (dialog.querySelector('footer > :last-child'));
  void showCount(verb, selection, confirm, status);
}
