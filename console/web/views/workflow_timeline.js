// Draws the lines of a workflow on one axis of time.

import { box, h, svg } from '../lib/dom.js';
import { fineSpan } from '../lib/format.js';
import { spansOf } from '../lib/spans.js';
import { now, time } from '../lib/time.js';
import { note } from '../parts/elements.js';

/** @import { Span } from '../lib/spans.js' */
/** @import { Line } from './workflow_tree.js' */

/** @type {Record<Span['kind'], string>} */
const LABELS = {
  open: 'From start to end',
  queued: 'Before the first attempt',
  run: 'Last attempt',
  wait: 'Sleep, timer or wait for a message',
  gap: 'Since the previous event',
  stored: 'Stored',
  failure: 'Failure',
};
const TICKS_MAX = 7;
const TICK_SECONDS = [0.01, 0.1, 0.2, 0.5, 1, 2, 5, 15, 30].concat(
  [1, 2, 5, 15, 30, 60, 180, 360, 720].map((minutes) => minutes * 60),
  [1, 2, 7, 30, 100, 365, 3650].map((days) => days * 86_400),
);

/**
 * @param {Span['kind']} kind
 * @param {number} left From 0 to 1.
 * @param {number} right
 */
function shape(kind, left, right, title = LABELS[kind]) {
  // A shape without a width would not be drawn.
  const width = `${(100 * Math.max(right - left, 1e-4)).toFixed(2)}%`;
  const x = `${(100 * left).toFixed(2)}%`;
  return svg('rect', { class: kind, x, width }, svg('title', {}, title));
}

/** @param {Span} span */
const describe = ({ kind, from, to }) =>
  LABELS[kind] + (to > from ? `: ${fineSpan((to - from) / 1000)}` : '');

/**
 * The columns of the timeline, and its legend.
 * @param {Line[]} lines The first is the root.
 */
export function timelineOf(lines) {
  const present = now();
  const spans = new Map(lines.map((line) => [line, spansOf(line.node, line.owner, present)]));
  const all = [...spans.values()].flat();
  const { start, list } = lines[0].node;
  const restart = list?.all.get('\nrestart')?.row?.time;
  const origin = Date.parse(restart ?? start ?? '');
  const length = Math.max(1, ...all.map(({ to }) => to - origin)) / 1000;
  const place = (/** @type {number} */ moment) => Math.max(0, moment - origin) / 1000 / length;
  const tick = TICK_SECONDS.find((each) => each * TICKS_MAX >= length) ?? length;
  const ticks = Array.from({ length: Math.ceil((0.95 * length) / tick) }, (_, i) => ({
    x: `${((100 * i * tick) / length).toFixed(2)}%`,
    label: fineSpan(i * tick),
  }));

  /** @param {Line} line */
  function duration(line) {
    const [span] = spans.get(line) ?? [];
    if (!span || span.kind === 'stored' || span.kind === 'failure') return undefined;
    const text = fineSpan((span.to - span.from) / 1000);
    return span.kind === 'gap' ? `~${text}` : span.to === present ? `${text}+` : text;
  }
  /** @param {Line} line */
  function track(line) {
    const shown = (spans.get(line) ?? []).filter(({ to }) => to >= origin);
    return svg(
      'svg',
      { class: 'spans', role: 'img', 'aria-label': shown.map(describe).join('. ') },
      ticks.map(({ x }) => svg('line', { x1: x, x2: x, y2: '100%' })),
      shown.map((span) => shape(span.kind, place(span.from), place(span.to), describe(span))),
    );
  }
  const labels = ticks.map(({ x, label }) => svg('text', { x, y: '70%' }, label));
  const head = svg('svg', { class: 'spans', role: 'img', 'aria-label': 'Timeline' }, labels);
  /** @type {import('../parts/table.js').Column<Line>[]} */
  const columns = [
    { title: 'Time', kind: 'number', cell: duration },
    { title: 'Timeline', head, kind: 'text track', cell: track },
  ];
  const keys = [...new Set(all.map(({ kind }) => kind))].map((kind) => {
    const [left, right] = kind === 'stored' || kind === 'failure' ? [0.5, 0.5] : [0, 1];
    const key = svg('svg', { class: 'spans', 'aria-hidden': 'true' }, shape(kind, left, right));
    return h('span', { class: 'row' }, key, LABELS[kind]);
  });
  const legend = [
    box('row legend', keys),
    note(
      `The axis covers ${fineSpan(length)} from the ${restart ? 'last restart' : 'enqueue'}, `,
      time(restart ?? start),
      '. Only the end of a step is stored, so "~" marks the time since the previous event. That can include waiting, and parallel steps share it. A finished job shows its attempts only if it has a record.',
    ),
  ];
  return { columns, legend };
}
