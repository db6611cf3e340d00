// Shows and edits the options of a queue (docs/queue-options.md).

import { call } from '../lib/api.js';
import { box } from '../lib/dom.js';
import { exactSpan, parseCount, parseDuration, parseRate, rate, words } from '../lib/format.js';
import { ask } from '../parts/dialog.js';
import { facts, note } from '../parts/elements.js';
import { choice, field } from '../parts/forms.js';
import { notify } from '../parts/notices.js';

/** @import { Values } from '../parts/forms.js' */

/** @type {Record<string, string>} */
const LABELS = {
  rate: 'Rate limit',
  burst: 'Burst',
  max_reserved: 'Max reserved jobs',
  max_jobs: 'Max jobs',
  max_bytes: 'Max bytes',
  alert_age: 'Alert age',
  default_lease: 'Lease',
  dedup_window: 'Dedup window',
  ttl: 'Time to live',
  expiry_action: 'On expiry',
  max_attempts: 'Max attempts',
  backoff_min: 'First backoff',
  backoff_max: 'Longest backoff',
  multiplier: 'Backoff multiplier (%)',
};

/** @param {number | string} [count] */
const unlessZero = (count) => (Number(count) ? String(count) : '');

/**
 * @param {Api.Queue} queue
 * @returns {Values}
 */
function toValues({ max_rate, retry_policy, ...queue }) {
  return {
    rate: rate(max_rate),
    burst: unlessZero(max_rate?.burst),
    max_reserved: unlessZero(queue.max_reserved),
    max_jobs: unlessZero(queue.max_jobs),
    max_bytes: unlessZero(queue.max_bytes),
    alert_age: exactSpan(queue.alert_age),
    default_lease: exactSpan(queue.default_lease),
    dedup_window: exactSpan(queue.dedup_window),
    ttl: exactSpan(queue.ttl),
    expiry_action: words(queue.expiry_action),
    max_attempts: unlessZero(retry_policy?.max_attempts),
    backoff_min: exactSpan(retry_policy?.backoff_min),
    backoff_max: exactSpan(retry_policy?.backoff_max),
    multiplier: unlessZero(retry_policy?.multiplier_percent),
  };
}

/**
 * @param {Values} values
 * @returns {Api.Request<Api.Queue>}
 */
function toOptions(values) {
  const limit = parseRate(values.rate);
  const retries = {
    max_attempts: Number(parseCount(values.max_attempts)),
    backoff_min: parseDuration(values.backoff_min),
    backoff_max: parseDuration(values.backoff_max),
    multiplier_percent: Number(parseCount(values.multiplier)),
  };
  return {
    max_rate: limit && { ...limit, burst: Number(parseCount(values.burst)) },
    max_reserved: parseCount(values.max_reserved),
    max_jobs: parseCount(values.max_jobs),
    max_bytes: parseCount(values.max_bytes),
    alert_age: parseDuration(values.alert_age),
    default_lease: parseDuration(values.default_lease),
    dedup_window: parseDuration(values.dedup_window),
    ttl: parseDuration(values.ttl),
    expiry_action:
      values.expiry_action === 'delete' ? 'EXPIRY_ACTION_DELETE' : 'EXPIRY_ACTION_BURY',
    retry_policy: Object.values(retries).some(Boolean) ? retries : undefined,
  };
}

/**
 * The field mask of the options that differ, so that saving keeps other people's changes.
 * @param {Record<string, unknown>} before
 * @param {Record<string, unknown>} after
 */
function changedPaths(before, after) {
  return Object.keys(after)
    .filter((name) => JSON.stringify(before[name]) !== JSON.stringify(after[name]))
    .map((name) => name.replace(/_(.)/g, (_, letter) => letter.toUpperCase()))
    .join(',');
}

/** @param {Api.Queue} queue */
export function optionFacts(queue) {
  const entries = Object.entries(toValues(queue)).map(([name, value]) => [
    LABELS[name],
    value || 'not set',
  ]);
  return [
    facts(Object.fromEntries(entries)),
    queue.retry_policy_is_default && note("Attempts and backoff follow the cluster's default."),
  ];
}

/** @param {string} name */
export async function editOptions(name) {
  const before = toValues(await call('Holdfast/GetQueue', { name }));
  const fields = Object.entries(before).map(([option, value]) =>
    option === 'expiry_action'
      ? choice(LABELS[option], option, { bury: 'Bury', delete: 'Delete' }, value)
      : field(LABELS[option], option, { value }),
  );
  ask({
    title: `Options of ${name}`,
    content: [
      box('fields', fields),
      note(
        "Write rates like 100/s and durations like 5m. Empty means the default. Clear the last four fields to use the cluster's retry policy.",
      ),
    ],
    confirm: 'Save options',
    async action(values) {
      const options = toOptions(values);
      const update_mask = changedPaths(toOptions(before), options);
      if (!update_mask) return;
      await call('Holdfast/UpdateQueue', { queue: { name, ...options }, update_mask });
      notify(`Saved the options of ${name}.`);
    },
  });
}
