// Says why a job, or the jobs of a queue, are not running (Manage.Why).

import { groupPauseButton } from '../actions/group.js';
import { call, ignoring, messageOf } from '../lib/api.js';
import { box, h, show } from '../lib/dom.js';
import { capitalize, plural, visibleName } from '../lib/format.js';
import { actionCount, viewSignal } from '../lib/live.js';
import { patch } from '../lib/patch.js';
import { href } from '../lib/route.js';
import { now, time } from '../lib/time.js';
import { batchLink } from '../parts/batch_progress.js';
import { copyButton } from '../parts/buttons.js';
import { badge, groupLink, jobLink, link, note, queueLink, subheading } from '../parts/elements.js';

/** @import { Child } from '../lib/dom.js' */

const ID = 'why';
// A call asks every node, so it repeats less often than its page does.
const REST_MS = 15_000;
const PATIENCE_MS = 300;
const TRANSIT_KINDS = ['in_transit', 'target_full', 'too_large', 'target_refuses'];
const WORKER_KINDS = ['no_worker', 'workers_busy', 'workers_too_old', 'complete_waits'];

/** @param {Api.WaitCause} cause */
export function isTransit({ kind }) {
  return TRANSIT_KINDS.includes(kind);
}

/**
 * @param {Api.WaitCause} cause
 * @param {string} queue
 * @param {string} [ownJob] The job whose page this is.
 * @param {boolean} [ofChild] The cause is about a child in `other_queue`.
 * @returns {Child[]}
 */
function causeLinks(cause, queue, ownJob, ofChild) {
  const { kind, job_id, group, batch, other_queue } = cause;
  const waitsForOutbox =
    isTransit(cause) || (other_queue && !ofChild) || kind === 'dead_letter_waits';
  return [
    Number(job_id) > 0 && job_id !== ownJob && ['Job ', jobLink(job_id)],
    group && ['Group ', groupLink(queue, 'ready', group)],
    batch && ['Batch ', batchLink(queue, batch)],
    other_queue && ['Queue ', queueLink(other_queue)],
    waitsForOutbox && link(href('transit', { queue }), 'See jobs in transit'),
    WORKER_KINDS.includes(kind) && link(href('workers', { queue }), 'See workers'),
    kind === 'children' &&
      !ownJob &&
      link(href('queue', { queue, state: 'delayed', suspended: '1' }), 'See suspended jobs'),
    kind === 'no_leader' && link(href('cluster'), 'See cluster'),
  ];
}

/**
 * @param {Api.WaitCause} cause
 * @param {string} queue
 * @param {string} [ownJob]
 * @param {boolean} [ofChild]
 */
function causeItem(cause, queue, ownJob, ofChild) {
  const { kind, message, since, until, cost, needs_action, other_queue, group } = cause;
  const command = cause.advised ? cause.command : '';
  // A queue's name must keep its case.
  const text = other_queue && message.startsWith(`${other_queue} `) ? message : capitalize(message);
  const details = [
    since && ['Began ', time(since)],
    // A worker may have renewed a lease since the call.
    until && Date.parse(until) > now() && ['Ends ', time(until)],
    ...causeLinks(cause, queue, ownJob, ofChild),
  ].filter(Boolean);
  // The key keeps a refresh from giving a focused button another command.
  return h(
    'li',
    { 'data-key': `${kind} ${group} ${command}` },
    h('p', {}, `${text}. `, needs_action && badge('needs action', 'warning')),
    details.length > 0 && note(details.map((each, i) => [i > 0 && ' · ', each])),
    command &&
      box(
        'command',
        h('code', {}, visibleName(command)),
        copyButton('Copy', () => command),
      ),
    command && h('p', {}, cost),
    kind === 'group_paused' && group && groupPauseButton(queue, group, 'Resume'),
  );
}

/**
 * A card that loads beside its page, so that a slow or failed call does not hold the page up. The
 * page calls `update` at each of its loads, and then places `card()`.
 */
export class WhyCard {
  /**
   * Undefined before the first answer, after an error, and if there is no such job or queue.
   * @type {Api.WhyResponse | undefined}
   */
  answer;
  /** Whether the server has said that there is no such job or queue. */
  isMissing = false;
  /** Holds the card while the page itself cannot be read. */
  spare = box('stack');
  #error = '';
  #request;
  /** @type {string | undefined} */
  #state;
  #due = 0;
  #actions = 0;
  #call = new AbortController();
  #view = viewSignal();

  /** @param {{job_id?: string, queue?: string}} request */
  constructor(request) {
    this.#request = request;
  }

  /**
   * Asks if the state has changed, the user has acted, or the answer is old.
   * Never throws, and waits only briefly.
   * @param {string} state What the page shows, as far as it affects the causes.
   * @param {{ended?: boolean, patienceMs?: number}} options `ended`: no further wait can begin.
   */
  async update(state, { ended = false, patienceMs = PATIENCE_MS } = {}) {
    const isFresh = performance.now() < this.#due && this.#actions === actionCount();
    if (this.#view.aborted || (state === this.#state && isFresh)) return;
    this.#actions = actionCount();
    // The old causes would contradict the page.
    if (state !== this.#state) this.answer = undefined;
    this.#state = state;
    const patience = new Promise((resolve) => setTimeout(resolve, patienceMs));
    await Promise.race([this.#load(ended), patience]);
  }

  /** @param {boolean} ended */
  async #load(ended) {
    this.#call.abort();
    this.#call = new AbortController();
    this.#due = Infinity;
    const signal = AbortSignal.any([this.#call.signal, this.#view]);
    const result = await call('Manage/Why', this.#request, signal)
      .catch(ignoring(404))
      .catch(messageOf);
    if (signal.aborted) return;
    [this.answer, this.#error] = typeof result === 'string' ? [undefined, result] : [result, ''];
    this.isMissing = result === undefined;
    if (!ended || this.#error || this.answer?.causes.length)
      this.#due = performance.now() + REST_MS;
    const old = document.getElementById(ID);
    if (old) patch(old, this.#draw(), 'rearrange');
  }

  /** For a page that could not load. A shard without a leader fails the page, and is a cause. */
  explainFailure() {
    void this.update('unreadable');
    if (!document.getElementById(ID)) show(this.spare, this.#draw());
  }

  /** Call it after the page's last `await`, so that it has the newest answer. */
  card() {
    show(this.spare);
    return this.#draw();
  }

  #draw() {
    const { answer } = this;
    if (this.#error)
      return h('div', { id: ID }, note(`Could not find out why jobs wait. ${this.#error}`));
    if (!answer?.causes.length) return h('div', { id: ID, hidden: true });
    const { summary, causes, queue, unreachable_node_ids: silent } = answer;
    let childQueue = '';
    const items = causes.map((cause) => {
      if (cause.step) childQueue = cause.other_queue;
      return causeItem(cause, childQueue || queue, this.#request.job_id, Boolean(childQueue));
    });
    return h(
      'div',
      { id: ID, class: 'card stack' },
      subheading(summary),
      h('ul', { class: 'causes' }, items),
      silent.length > 0 &&
        note(
          `${plural(silent.length, 'node')} did not respond (${silent.join(', ')}), so workers and subscribers may be missing.`,
        ),
    );
  }
}
