// Shows and edits the options of a queue (docs/queue-options.md).

import { call, overridesGuard } from '../lib/api.js';
import { box } from '../lib/dom.js';
import {
  bytes,
  capitalize,
  exactSpan,
  parseCount,
  parseDuration,
  parseRate,
  rate,
} from '../lib/format.js';
import { OPTIONS } from '../lib/option_table.js';
import { ask } from '../parts/dialog.js';
import { banner, facts, note, queueLink } from '../parts/elements.js';
import { changes, choice, field, maskOf, valuesOf } from '../parts/forms.js';
import { notify } from '../parts/notices.js';

/** @import { Option } from '../lib/option_table.js' */
/** @import { Values } from '../parts/forms.js' */

/** @type {Record<string, string>} By form field. */
const HINTS = {
  back_after_attempts: 'Keeps a failing job from blocking the others.',
  cancel_mode: 'Wait: when its handler has stopped. Auto: the same if order or a limit needs it.',
  dead_letter_queue: 'Gets the jobs that run out of attempts or time.',
  group_balance: '1 shares the workers evenly. Empty: groups take turns.',
  group_max_jobs: 'Keeps one tenant from filling the queue.',
  keep_finished: 'Such as 7d. Empty: no history.',
  keep_finished_max_jobs: 'The oldest records go first.',
  max_attempts: 'A number, or unlimited.',
};
/** The form fields in which 0 means unlimited. */
const LIMITS = [
  'max_attempts',
  'max_bytes',
  'max_jobs',
  'max_rate',
  'max_reserved',
  'group_max_jobs',
  'group_max_rate',
  'group_max_reserved',
];

/** @param {number | string} [count] */
const unlessZero = (count) => (Number(count) ? String(count) : '');

/** @param {string} name Of an option or a form field. */
const isGroupOption = (name) => name.startsWith('group_');

/**
 * For each kind of option: `show` makes the texts of its form fields from its value in the API, and
 * `read` is the inverse. A struct has several fields, with `labels`.
 * @type {Record<Option['kind'], {
 *   labels?: (option: Option) => Record<string, string>,
 *   show: (value: any, option: Option) => Values,
 *   read: (values: Values, option: Option) => unknown,
 * }>}
 */
const KINDS = {
  duration: {
    show: (value, { name }) => ({ [name]: exactSpan(value) }),
    read: (values, { name }) => parseDuration(values[name]),
  },
  count: {
    show: (value, { name }) => ({ [name]: unlessZero(value) }),
    read: (values, { name }) => parseCount(values[name]),
  },
  bool: {
    show: (value, { name }) => ({ [name]: value ? 'on' : 'off' }),
    read: (values, { name }) => values[name] === 'on',
  },
  choice: {
    // An unspecified option has its default: auto if that is a word, and otherwise the first.
    show: (value, { name, prefix, words = [] }) => ({
      [name]:
        words.find((word) => prefix + word.toUpperCase() === value) ??
        (words.includes('auto') ? 'auto' : words[0]),
    }),
    read: (values, { name, prefix }) => prefix + values[name].toUpperCase(),
  },
  text: {
    show: (value, { name }) => ({ [name]: value ?? '' }),
    read: (values, { name }) => values[name].trim(),
  },
  rate: {
    labels({ name }) {
      const scope = isGroupOption(name) ? ' per group' : '';
      return { [name]: `Rate limit${scope}`, [`${name}_burst`]: `Burst${scope}` };
    },
    show: (limit, { name }) => ({
      [name]: rate(limit),
      [`${name}_burst`]: unlessZero(limit?.burst),
    }),
    read(values, { name }) {
      const limit = parseRate(values[name]);
      return limit && { ...limit, burst: Number(parseCount(values[`${name}_burst`])) };
    },
  },
  retry: {
    labels: () => ({
      max_attempts: 'Max attempts',
      backoff_min: 'First backoff',
      backoff_max: 'Longest backoff',
      multiplier: 'Backoff multiplier (%)',
    }),
    show: (policy) => ({
      max_attempts: policy ? unlessZero(policy.max_attempts) || 'unlimited' : '',
      // An empty field would inherit the cluster's backoff.
      backoff_min: policy ? exactSpan(policy.backoff_min) || '0s' : '',
      backoff_max: exactSpan(policy?.backoff_max),
      multiplier: unlessZero(policy?.multiplier_percent),
    }),
    read(values) {
      const policy = {
        max_attempts: Number(parseCount(values.max_attempts)),
        backoff_min: parseDuration(values.backoff_min),
        backoff_max: parseDuration(values.backoff_max),
        multiplier_percent: Number(parseCount(values.multiplier)),
      };
      return values.max_attempts.trim() || Object.values(policy).some(Boolean) ? policy : undefined;
    },
  },
};

/** @type {Record<string, string>} By form field. */
const LABELS = Object.assign(
  {},
  ...OPTIONS.map(
    (option) => KINDS[option.kind].labels?.(option) ?? { [option.name]: option.label },
  ),
);

/**
 * @param {Record<string, unknown>} queue
 * @returns {Values}
 */
function toValues(queue) {
  const parts = OPTIONS.map((option) => KINDS[option.kind].show(queue[option.name], option));
  return Object.assign({}, ...parts);
}

/** @param {Values} values */
function toOptions({ ...values }) {
  for (const name of LIMITS.filter((each) => /^\s*unlimited\s*$/i.test(values[each])))
    values[name] = name.endsWith('rate') ? '' : '0';
  return Object.fromEntries(
    OPTIONS.map((option) => [option.name, KINDS[option.kind].read(values, option)]),
  );
}

/**
 * @param {string} name
 * @param {string} value
 */
function formField(name, value) {
  const option = OPTIONS.find((each) => each.name === name);
  const words = option?.kind === 'bool' ? ['off', 'on'] : option?.words;
  if (!words) return field(LABELS[name], name, { value, hint: HINTS[name] });
  const texts = words.map((word) => [word, capitalize(word.replaceAll('_', ' '))]);
  return choice(LABELS[name], name, Object.fromEntries(texts), value, HINTS[name]);
}

/**
 * @param {string} name
 * @param {string} value
 */
function optionValue(name, value) {
  if (!value) return LIMITS.includes(name) ? 'unlimited' : 'not set';
  if (name.endsWith('max_bytes')) return bytes(value);
  return name === 'dead_letter_queue' ? queueLink(value) : value;
}

/**
 * The text that names the limits of 0, and whether one of them replaces a real limit.
 * @param {Values} before
 * @param {Values} values
 */
function zeroLimits(before, values) {
  const isSet = (/** @type {string} */ name) => before[name] && before[name] !== 'unlimited';
  const zeros = LIMITS.filter((name) => /^\s*0+\s*(\/|$)/.test(values[name]));
  const text = `${zeros.map((name) => LABELS[name]).join(', ')}: 0 means unlimited, so it stops nothing.`;
  return { text: zeros.length > 0 ? text : '', removesLimit: zeros.some(isSet) };
}

/**
 * A queue without groups shows only the group options that are set.
 * @param {Api.Queue} queue
 */
export function optionFacts(queue) {
  const defaults = toValues({});
  const hasGroups = Number(queue.counts?.groups) > 0;
  const values = toValues({ ...queue });
  const entries = Object.entries(values)
    .filter(([name, value]) => hasGroups || !isGroupOption(name) || value !== defaults[name])
    .map(([name, value]) => [LABELS[name], optionValue(name, value)]);
  return [
    facts(Object.fromEntries(entries)),
    queue.retry_policy_is_default && note("Attempts and backoff follow the cluster's default."),
  ];
}

/** @param {string} name */
export async function editOptions(name) {
  const before = toValues({ ...(await call('Holdfast/GetQueue', { name })) });
  const fields = Object.entries(before).map(([option, value]) => [
    formField(option, value),
    option === 'ttl' &&
      choice(
        'Apply a shorter time to live to',
        'retroactive',
        { '': 'Later jobs', on: 'Existing jobs too' },
        '',
        'Existing jobs may then expire at once. A longer time always extends them.',
      ),
  ]);
  const zeros = banner('warning');
  const dialog = ask({
    title: `Options of ${name}`,
    content: [
      box('fields', fields),
      zeros,
      note(
        "Write rates like 100/s and durations like 5m. Empty means the default. Clear the last four fields to use the cluster's retry policy.",
      ),
    ],
    confirm: 'Save options',
    async action(values) {
      const after = toOptions(values);
      const { changed } = changes(toOptions(before), after);
      const retroactive_ttl = values.retroactive === 'on';
      if (retroactive_ttl) changed.ttl = after.ttl;
      const update_mask = maskOf(changed);
      if (!update_mask) return;
      const { text, removesLimit } = zeroLimits(before, values);
      if (removesLimit && !(await overridesGuard(text))) throw new Error('Nothing was saved.');
      await call('Holdfast/UpdateQueue', {
        queue: { name, ...changed },
        update_mask,
        retroactive_ttl,
      });
      notify(`Saved the options of ${name}.`);
    },
  });
  function showWarning() {
    zeros.textContent = zeroLimits(before, valuesOf(dialog)).text;
    zeros.hidden = !zeros.textContent;
  }
  dialog.addEventListener('input', showWarning);
  showWarning();
}
