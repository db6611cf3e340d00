// Where a job stands: its state, its progress, or how it ended.

import { box, h } from '../lib/dom.js';
import { capitalize, number, visibleText, words } from '../lib/format.js';
import { badge, jobLink, queueLink } from './elements.js';

/** @import { Tone } from './elements.js' */

/** The outcomes that leave a record, as they appear in the URL. */
const OUTCOMES = ['done', 'failed', 'cancelled', 'expired', 'dead_letter', 'moved', 'replaced'];

/** @type {Record<string, Tone>} By state or outcome. The others are muted. */
const TONES = {
  ready: 'accent',
  reserved: 'good',
  running: 'good',
  buried: 'bad',
  failed: 'bad',
  done: 'good',
  expired: 'warning',
  cancelling: 'warning',
  'dead letter': 'bad',
};

/**
 * The outcome of a finished job, or the state of any other.
 * @param {Api.Job} job
 */
export function stateWord({ state, end, cancel_requested, suspend_time, ...job }) {
  if (job.pending_until) return 'pending';
  if (job.set_aside) return 'set aside';
  if (cancel_requested) return 'cancelling';
  if (suspend_time && !end) return 'suspended';
  return words(end && end.outcome !== 'JOB_OUTCOME_UNKNOWN' ? end.outcome : state);
}

/** @param {Api.Job} job */
export function stateTone(job) {
  return TONES[stateWord(job)] ?? 'muted';
}

/** @param {string} word */
export function wordBadge(word, count = 0) {
  return badge(count ? `${number(count)} ${word}` : word, TONES[word] ?? 'muted');
}

/** @param {Api.Job} job */
export function stateBadge(job) {
  return wordBadge(stateWord(job));
}

/**
 * How a job ended, with a link to where its work went on. Undefined if it went on nowhere.
 * @param {Api.JobEnd} end
 */
export function sequel({ outcome, target_queue, successor_job_id }) {
  if (Number(successor_job_id)) return ['Replaced by job ', jobLink(successor_job_id)];
  if (!target_queue) return undefined;
  const verb = outcome === 'JOB_OUTCOME_MOVED' ? 'Moved to ' : 'Became a dead letter in ';
  return [verb, queueLink(target_queue)];
}

/** The options of a filter by outcome. */
export function outcomeChoices() {
  const labels = OUTCOMES.map((outcome) => [outcome, capitalize(outcome.replace('_', ' '))]);
  return { '': 'Any', ...Object.fromEntries(labels) };
}

/**
 * Undefined without progress. Progress that has only a text has no bar.
 * @param {Api.Job} job
 */
export function jobProgress({ id, progress }) {
  if (!progress) return undefined;
  const { fraction, text } = progress;
  if (fraction === undefined) return h('p', {}, text);
  // Rounds down, so that only a whole job shows 100%.
  const percent = Math.floor(Math.round(fraction * 1e6) / 1e4);
  return box(
    'job-progress',
    h('progress', {
      max: 100,
      value: percent,
      'aria-label': `Progress of job ${id}`,
      'aria-valuetext': visibleText(text ? `${percent}%, ${text}` : `${percent}%`),
    }),
    h('p', {}, h('strong', {}, `${percent}%`), text && [' · ', h('bdi', {}, text)]),
  );
}
