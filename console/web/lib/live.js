// Parts of the page that load themselves and stay current. One that fails does not affect others.

import { messageOf } from './api.js';
import { box, h, revealCurrentTabs, show } from './dom.js';
import { patch } from './patch.js';

/** @import { Child } from './dom.js' */
/** @import { Rows } from './patch.js' */

const INTERVAL_MS = 5_000;
const INTERVAL_MS_MAX = 30_000;
// A region rests this many times as long as its load took, so a busy node gets fewer requests.
const REST_FACTOR = 10;

/** @type {Set<Region>} */
const regions = new Set();
let view = new AbortController();
let visible = new AbortController();
let actions = 0;

/** @returns {Rows} */
export function rowsNow() {
  const inUse = document.querySelector('.list:hover, .list :focus-visible, dialog[open]');
  return inUse || getSelection()?.type === 'Range' ? 'hold' : 'rearrange';
}

class Region {
  element = box('live stack');
  #content = box('stack');
  #error = h('p', { class: 'banner bad', role: 'alert' });
  #title = h('h1', {}, 'Could not load this page');
  #loads = 0;
  #timer = 0;
  #draw;
  #intervalMs;

  /**
   * @param {() => Promise<Child>} draw
   * @param {number} intervalMs
   */
  constructor(draw, intervalMs) {
    this.#draw = draw;
    this.#intervalMs = intervalMs;
  }

  /** Also discards the result of a load in flight. */
  stop() {
    clearTimeout(this.#timer);
    ++this.#loads;
  }

  /** @param {Rows} [rows] */
  async load(rows) {
    this.stop();
    const load = this.#loads;
    const start = performance.now();
    const result = await this.#draw().then((content) => box('stack', content), messageOf);
    if (load !== this.#loads) return;

    const failed = typeof result === 'string';
    this.element.classList.toggle('stale', failed);
    if (failed) {
      show(this.#error, result);
      this.element.prepend(this.#error);
      // A region that begins the page draws its heading.
      if (!this.#content.parentNode && this.element.matches('main > :first-child'))
        this.element.prepend(this.#title);
    } else {
      this.#title.remove();
      this.#error.remove();
      patch(this.#content, result, rows ?? rowsNow());
      if (!this.#content.parentNode) {
        this.element.append(this.#content);
        revealCurrentTabs(this.element);
      }
    }
    const rest = Math.max(
      failed ? INTERVAL_MS : this.#intervalMs,
      REST_FACTOR * (performance.now() - start),
    );
    this.#timer = window.setTimeout(
      () => {
        if (!document.hidden) void this.load();
      },
      Math.min(rest, INTERVAL_MS_MAX),
    );
  }
}

/**
 * Returns an element that shows the result of `draw`, and repeats it while the tab is visible.
 * @param {() => Promise<Child>} draw
 */
export function live(draw, intervalMs = INTERVAL_MS) {
  const region = new Region(draw, intervalMs);
  regions.add(region);
  void region.load();
  return region.element;
}

/**
 * Like `live`, but draws only once: for scans, and for lists that bound a bulk action.
 * @param {() => Promise<Child>} draw
 */
export function once(draw) {
  const element = box('live stack');
  draw().then(
    (content) => show(element, content),
    (error) => show(element, h('p', { class: 'banner bad', role: 'alert' }, messageOf(error))),
  );
  return element;
}

/**
 * Reloads every region now.
 * @param {Rows} [rows] By default, rows hold still while they are in use.
 */
export function refresh(rows) {
  for (const region of regions) void region.load(rows);
}

/** Reloads every region after the user has changed something. */
export function refreshAfterAction() {
  ++actions;
  refresh('rearrange');
}

/** Rises with each such change, so that a cached answer knows when it is out of date. */
export function actionCount() {
  return actions;
}

/** Aborts when the user leaves the current view. */
export function viewSignal() {
  return view.signal;
}

/** Aborts when the tab is next hidden. */
export function visibleSignal() {
  return visible.signal;
}

export function stopRegions() {
  view.abort();
  view = new AbortController();
  for (const region of regions) region.stop();
  regions.clear();
}

document.addEventListener('visibilitychange', () => {
  if (!document.hidden) return refresh();
  visible.abort();
  visible = new AbortController();
});
