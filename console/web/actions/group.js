// Gives one group its own limits, and pauses and resumes it (docs/groups.md).

import { call } from '../lib/api.js';
import { box } from '../lib/dom.js';
import { parseCount, parseRate, rate, visibleName } from '../lib/format.js';
import { refreshAfterAction } from '../lib/live.js';
import { button } from '../parts/buttons.js';
import { ask } from '../parts/dialog.js';
import { note } from '../parts/elements.js';
import { changes, choice, field, valuesOf } from '../parts/forms.js';
import { notify } from '../parts/notices.js';

/** @import { Values } from '../parts/forms.js' */

/**
 * A choice among the queue's limit, none and a value. Only the last shows the inputs.
 * @param {string} label
 * @param {string} name
 * @param {{own?: number, ofQueue: string}} limits `own` is undefined without an override.
 * @param {HTMLElement[]} inputs
 */
function limitFields(label, name, { own, ofQueue }, inputs) {
  const options = {
    queue: `As the queue (${ofQueue || 'unlimited'})`,
    none: 'Unlimited',
    own: 'Custom',
  };
  const current = own === undefined ? 'queue' : own ? 'own' : 'none';
  const showFor = (/** @type {string} */ value) =>
    inputs.forEach((input) => (input.hidden = value !== 'own'));
  const select = choice(label, name, options, current);
  select.onchange = ({ target }) => showFor(/** @type {HTMLSelectElement} */ (target).value);
  showFor(current);
  return box('fields', select, inputs);
}

/**
 * @param {Api.Queue} queue
 * @param {Partial<Api.GroupOverrides>} overrides
 */
function overrideFields({ group_max_reserved, group_max_rate, group_max_jobs }, overrides) {
  const { max_reserved, max_rate, max_jobs, paused } = overrides;
  const unlessZero = (count = '0') => (Number(count) ? count : '');
  const own = (count = '') => (count ? Number(count) : undefined);
  return [
    limitFields(
      'Limit on reserved jobs',
      'reserved_limit',
      { own: own(max_reserved), ofQueue: unlessZero(group_max_reserved) },
      [field('Max reserved jobs', 'reserved', { value: unlessZero(max_reserved) })],
    ),
    limitFields(
      'Rate limit',
      'rate_limit',
      { own: max_rate?.jobs, ofQueue: rate(group_max_rate) },
      [
        field('Rate', 'rate', { value: rate(max_rate), hint: 'Such as 50/s or 5/10m.' }),
        field('Burst', 'burst', { value: max_rate?.burst || '', hint: 'Empty: 1.' }),
      ],
    ),
    limitFields(
      'Limit on the backlog',
      'jobs_limit',
      { own: own(max_jobs), ofQueue: unlessZero(group_max_jobs) },
      [field('Max jobs', 'jobs', { value: unlessZero(max_jobs), hint: 'Rejects further jobs.' })],
    ),
    choice('State', 'state', { active: 'Active', paused: 'Paused' }, paused ? 'paused' : 'active'),
    note('During a pause, current leases continue, and producers can still enqueue.'),
  ];
}

/**
 * @param {Values} values
 * @returns {Api.Request<Api.GroupOverrides>}
 */
function toOverrides(values) {
  /** @type {Api.Request<Api.GroupOverrides>} */
  const overrides = {
    max_reserved: values.reserved_limit === 'none' ? '0' : undefined,
    max_rate: values.rate_limit === 'none' ? {} : undefined,
    max_jobs: values.jobs_limit === 'none' ? '0' : undefined,
    paused: values.state === 'paused',
  };
  // The API reads 0 as no limit, which is the opposite of what someone who types it wants.
  const tooLow = (/** @type {string} */ label) =>
    new Error(`${label} must be above 0. To stop the group, pause it.`);
  if (values.reserved_limit === 'own') {
    overrides.max_reserved = parseCount(values.reserved);
    if (!Number(overrides.max_reserved)) throw tooLow('Max reserved jobs');
  }
  if (values.jobs_limit === 'own') {
    overrides.max_jobs = parseCount(values.jobs);
    if (!Number(overrides.max_jobs)) throw tooLow('Max jobs');
  }
  if (values.rate_limit === 'own') {
    overrides.max_rate = { ...parseRate(values.rate), burst: Number(parseCount(values.burst)) };
    if (!overrides.max_rate.jobs) throw tooLow('The rate');
  }
  return overrides;
}

/**
 * @param {string} queue
 * @param {string} group It need not exist.
 */
export async function editGroup(queue, group) {
  const [options, { groups }] = await Promise.all([
    call('Holdfast/GetQueue', { name: queue }),
    call('Holdfast/ListGroups', { queue, name: group }),
  ]);
  const form = ask({
    title: `Group ${visibleName(group)} of ${queue}`,
    content: [
      groups.length === 0 && note('This group has no jobs yet.'),
      overrideFields(options, groups[0]?.overrides ?? {}),
    ],
    confirm: 'Save group',
    async action(values) {
      const { changed: overrides, update_mask } = changes(before, toOverrides(values));
      if (!update_mask) return;
      await call('Holdfast/UpdateGroup', { queue, group, overrides, update_mask });
      notify(`Saved group ${visibleName(group)}.`);
    },
  });
  const before = toOverrides(valuesOf(form));
}

/**
 * Asks for a name first, because a group without jobs is in no list.
 * @param {string} queue
 */
export function chooseGroup(queue) {
  ask({
    title: `Limit or pause a group of ${queue}`,
    content: field('Group', 'group', {
      required: true,
      pattern: '.*\\S.*',
      hint: 'It need not have jobs yet.',
    }),
    confirm: 'Continue',
    action: ({ group }) => editGroup(queue, group.trim()),
  });
}

/**
 * @param {string} queue
 * @param {string} group
 * @param {'Pause' | 'Resume'} verb
 */
export function groupPauseButton(queue, group, verb) {
  return button(`${verb} group`, async () => {
    const overrides = { paused: verb === 'Pause' };
    await call('Holdfast/UpdateGroup', { queue, group, overrides, update_mask: 'paused' });
    notify(`${verb}d group ${visibleName(group)}.`);
    refreshAfterAction();
  });
}
