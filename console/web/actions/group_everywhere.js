// Pauses or resumes one group in all queues. Each queue needs its own call, so some may fail.

import { call, messageOf, outcomeUnknown } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { plural, shorten, visibleName } from '../lib/format.js';
import { ask } from '../parts/dialog.js';
import { banner } from '../parts/elements.js';
import { missingShards } from '../parts/missing_shards.js';
import { notify } from '../parts/notices.js';

/** @import { Child } from '../lib/dom.js' */

const CALLS_MAX = 100;
const GROUPS_MAX = 1_000;
const PAGE_MAX = 1_000;
const LISTED_MAX = 32; // of one worker's queues
const PARALLEL_CALLS = 4;
const NAMES_LENGTH_MAX = 600;

/**
 * Finds a group in the queues that the user may inspect. `gaps` says what may be missing.
 * @param {string} name
 */
export async function findGroup(name) {
  /** @type {Api.JobGroup[]} */
  const groups = [];
  const shards = new Set();
  let page_token = '';
  for (let calls = 0; calls < CALLS_MAX && groups.length < GROUPS_MAX; ++calls) {
    const request = { name, page_token, page_size: GROUPS_MAX, allow_partial: true };
    const page = await call('Holdfast/ListGroups', request);
    groups.push(...page.groups);
    for (const shard of page.missing_shards) shards.add(shard);
    page_token = page.next_page_token;
    if (!page_token) break;
  }
  const gaps = () => [
    missingShards([...shards]),
    page_token && banner('warning', 'This list is incomplete, because there are too many queues.'),
  ];
  return { groups, gaps, isComplete: !page_token && shards.size === 0 };
}

/**
 * Finds the queues that may get a group's next job. One without options disappears soon after it is
 * drained, so the workers' queues count too.
 */
async function findQueues() {
  /** @type {Set<string>} */
  const names = new Set();
  let [page_token, isComplete] = ['', true];
  for (let calls = 0; calls < CALLS_MAX; ++calls) {
    const request = { page_token, page_size: PAGE_MAX, allow_partial: true };
    const page = await call('Holdfast/ListQueues', request);
    for (const { name } of page.queues) names.add(name);
    isComplete &&= page.missing_shards.length === 0;
    page_token = page.next_page_token;
    if (!page_token) break;
  }
  // A worker's queue in an unavailable shard would only hold up the others.
  if (page_token || !isComplete) return { names, isComplete: false };
  const list = await call('Manage/ListWorkers', { limit: PAGE_MAX }).catch(() => undefined);
  if (!list) return { names, isComplete: false };
  for (const name of list.workers.flatMap(({ queues }) => queues)) names.add(name);
  const isCut = list.truncated || list.workers.some(({ queues }) => queues.length >= LISTED_MAX);
  return { names, isComplete: !isCut && list.unreachable_node_ids.length === 0 };
}

/**
 * Returns the queues by their error. The key of those that were changed is empty.
 * @param {string[]} queues
 * @param {string} group
 * @param {boolean} paused
 */
async function updateAll(queues, group, paused) {
  /** @type {Map<string, string[]>} */
  const outcomes = new Map();
  const left = queues.values();
  async function work() {
    for (const queue of left) {
      const request = { queue, group, overrides: { paused }, update_mask: 'paused' };
      const error = await call('Holdfast/UpdateGroup', request).then(
        () => '',
        (error) => `${outcomeUnknown(error) ? 'Perhaps not' : 'Not'} changed\n${messageOf(error)}`,
      );
      if (!outcomes.has(error)) outcomes.set(error, []);
      outcomes.get(error)?.push(queue);
    }
  }
  await Promise.all(Array.from({ length: PARALLEL_CALLS }, work));
  for (const names of outcomes.values()) names.sort();
  return outcomes;
}

/**
 * @param {string} name
 * @param {'Pause' | 'Resume'} verb
 * @param {(report: Child) => void} onDone
 */
export async function pauseEverywhere(name, verb, onDone) {
  const paused = verb === 'Pause';
  const { groups, gaps, isComplete } = await findGroup(name);
  const already = groups.filter(({ overrides }) => overrides?.paused).map(({ queue }) => queue);
  const all = paused ? await findQueues() : { names: new Set(), isComplete: true };
  for (const queue of already) all.names.delete(queue);
  const queues = paused ? [...all.names].sort() : already;
  const shown = visibleName(name);
  const scope = paused
    ? 'This does not cover queues that are created later, or that you may not inspect.'
    : 'This does not cover queues that you may not inspect.';
  ask({
    title: `${verb} group ${shown} in all queues`,
    content: [
      gaps(),
      h('p', {}, shorten(`Queues to change: ${queues.join(', ') || 'none'}`, NAMES_LENGTH_MAX)),
      paused && h('p', {}, 'Current leases continue, and producers can still enqueue.'),
      banner('muted', scope),
    ],
    confirm: `${verb} in ${plural(queues.length, 'queue')}`,
    async action() {
      const outcomes = await updateAll(queues, name, paused);
      const changed = outcomes.get('') ?? [];
      outcomes.delete('');
      onDone([
        [...outcomes].map(([error, names]) =>
          banner(
            'bad',
            error.replace('\n', () => ` in ${names.join(', ')}: `),
          ),
        ),
        changed.length > 0 &&
          banner('good', shorten(`${verb}d in ${changed.join(', ')}.`, NAMES_LENGTH_MAX)),
        banner(
          'muted',
          paused && already.length > 0 && `It was already paused in ${already.join(', ')}. `,
          scope,
        ),
        !(isComplete && all.isComplete) &&
          banner('warning', 'Not all queues could be examined, so repeat this later.'),
      ]);
      // The user may have left the page.
      const count = `${changed.length} of ${plural(queues.length, 'queue')}`;
      notify(`${verb}d group ${shown} in ${count}.`, outcomes.size > 0 ? 'bad' : 'good');
    },
  });
}
