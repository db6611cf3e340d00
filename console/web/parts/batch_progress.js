// A batch's name, state and progress bar.

import { h, svg } from '../lib/dom.js';
import { number, plural, words } from '../lib/format.js';
import { href } from '../lib/route.js';
import { badge, groupName, link, note } from './elements.js';

/** @import { Tone } from './elements.js' */

/** @type {['done' | 'failed' | 'cancelled', Tone][]} */
const SEGMENTS = [
  ['done', 'good'],
  ['failed', 'bad'],
  ['cancelled', 'muted'],
];
// One failure among a million jobs must still be visible.
const SEGMENT_PERCENT_MIN = 1.5;

/**
 * Undefined without a batch.
 * @param {string} queue
 * @param {string} name
 */
export function batchLink(queue, name) {
  return name ? link(href('batch', { queue, name }), groupName(name)) : undefined;
}

/** @param {Api.Batch} batch */
export function batchState({ state, cancel_requested, failed, done, total }) {
  if (state !== 'BATCH_STATE_ENDED')
    return cancel_requested ? badge('cancelling', 'warning') : badge(words(state), 'accent');
  if (cancel_requested) return badge('cancelled', 'muted');
  if (done === total) return badge('succeeded', 'good');
  return badge('ended', Number(failed) > 0 ? 'bad' : 'muted');
}

/**
 * The security policy forbids inline styles, so the segments are SVG. The track is what is pending.
 * @param {Api.Batch} batch
 */
function segments(batch) {
  const share = (/** @type {string} */ count) =>
    Number(count) && Math.max(SEGMENT_PERCENT_MIN, (100 * Number(count)) / Number(batch.total));
  let x = 0;
  const rects = SEGMENTS.map(([name, tone]) => {
    const width = share(batch[name]);
    x += width;
    return svg('rect', { class: tone, x: x - width, width, height: 1 });
  });
  const viewBox = `0 0 ${x + share(batch.pending) || 1} 1`;
  return svg('svg', { viewBox, preserveAspectRatio: 'none', 'aria-hidden': 'true' }, rects);
}

/** @param {Api.Batch} batch */
export function batchProgress(batch) {
  const { name, total, pending } = batch;
  const counts = [...SEGMENTS, /** @type {const} */ (['pending', undefined])]
    .filter(([part]) => part === 'done' || Number(batch[part]) > 0)
    .map(([part, tone]) => ({ tone, text: `${number(batch[part])} ${part}` }));
  const bar = {
    class: 'bar',
    role: 'progressbar',
    'aria-label': `Progress of ${name}`,
    'aria-valuemax': Math.max(1, Number(total)),
    'aria-valuenow': Number(total) - Number(pending),
    'aria-valuetext': `${plural(total, 'job')}: ${counts.map(({ text }) => text).join(', ')}`,
  };
  return [
    h('div', bar, segments(batch)),
    note(counts.map(({ tone, text }, i) => [i > 0 && ' · ', h('span', { class: tone }, text)])),
  ];
}
