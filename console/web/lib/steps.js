// Folds a job's rows into steps, as cli/jobs/workflow_tree.cc does.

import { call, ignoring } from './api.js';
import { bodyText, decodeBody } from './body.js';
import { seconds, words } from './format.js';

export const RESULT_BYTES = 100;
export const UNDECIDED = /^(open|waiting|retrying)$/;

/** @type {Record<string, string[]>} A step's kind and state after a row of each kind. */
const AFTER = {
  value: ['value', 'done'],
  error: ['value', 'failed'],
  attempt: ['value', 'retrying'],
  sleep: ['sleep', 'done'],
  timer: ['timer', 'waiting'],
  choice: ['choice', 'done'],
};
/** @type {Record<string, string>} The states of rows whose names may repeat. */
const EVENTS = { message: 'arrived', restart: 'done', 'on abort': 'registered' };

/**
 * @typedef {object} Step
 * @property {string} name
 * @property {string} kind
 * @property {string} state
 * @property {string} [queue]
 * @property {string} [start]
 * @property {number} [since] When the row before its first one took effect, in ms since 1970.
 * @property {string} [stop] When its timer was cancelled.
 * @property {Api.Step} [row] The row that decided it.
 * @property {number} [offset] Of that row.
 * @property {boolean} [reset]
 * @property {Map<string, Step>} [items] Of a map.
 */

export class StepList {
  /** @type {Map<string, Step>} */
  all = new Map();
  /** @type {Map<string, Step>} The same, with one step for all items of a map. */
  collapsed = new Map();
  /** @type {Step | undefined} */
  #last;
  #rows = 0;
  #lastMicros = '';
  #lastTime = 0;
  #sleepEnd = 0;
  #messageIds = new Set();
  #receives = '';

  /** @param {string} id Of the job. */
  constructor(id) {
    this.id = id;
  }

  /**
   * Reads only the rows that are new. Returns a new list if the job has restarted.
   * @param {Api.Job} job
   * @returns {Promise<StepList>}
   */
  async read(job) {
    const { id, step_count, state, attempts, suspend_time, end } = job;
    let now = 0;
    // Such a job can restart, so read the last row again.
    let again = job.needs_waits && this.#rows > 0 ? 1 : 0;
    for (; again || this.#rows < step_count; again = 0) {
      const known = this.#rows;
      const request = { job_id: id, offset: known - again, result_bytes_max: RESULT_BYTES };
      const page = await call('Holdfast/ListSteps', request).catch(ignoring(404));
      if (!page) break;
      now = Number(page.log_micros);
      // An overlapping refresh may have added them.
      if (known !== this.#rows) continue;
      if (again && page.steps.shift()?.log_micros !== this.#lastMicros)
        return new StepList(id).read(job);
      if (!again && !page.steps.length) break;
      for (const row of page.steps) this.#add(row, this.#rows++);
    }
    this.collapsed.delete('');
    if (job.wake_after && this.#receives)
      this.collapsed.set('', { name: this.#receives, kind: 'receive', state: 'waiting' });
    for (const step of this.all.values()) {
      if (UNDECIDED.test(step.state) && end) step.state = 'cancelled';
      if (step.state === 'waiting' && Number(step.row?.due_micros) <= now) step.state = 'done';
      if (step.kind !== 'sleep') continue;
      // A sleep sets the attempts to 0, and is over at the next one.
      step.state = 'done';
      if (step !== this.#last || attempts > 0 || suspend_time || job.set_aside) continue;
      if (end) step.state = 'cancelled';
      else if (state === 'JOB_STATE_DELAYED') step.state = 'sleeping';
    }
    return this;
  }

  /**
   * @param {Api.Step} row
   * @param {number} offset
   */
  #add(row, offset) {
    const { name, queue, time, message_id, result } = row;
    const kind = words(String(row.kind));
    this.#lastMicros = row.log_micros;
    const stored = Date.parse(time ?? '');
    const since = Math.max(this.#lastTime, this.#sleepEnd <= stored ? this.#sleepEnd : 0);
    this.#lastTime = stored;
    if (kind === 'sleep') this.#sleepEnd = stored + 1000 * seconds(row.delay);
    if (kind === 'note' && name === 'receives') {
      const names = bodyText(decodeBody(result?.value ?? ''), { cut: true }) ?? '';
      this.#receives = names.replaceAll('\n', ' or ') + (result?.omitted_bytes ? '…' : '');
    }
    if (EVENTS[kind]) {
      const state = message_id && this.#messageIds.has(message_id) ? 'repeat' : EVENTS[kind];
      for (const id of [message_id, ...row.received_ids]) this.#messageIds.add(id);
      const key = `\n${kind === 'message' ? offset : kind}`;
      const event = { name, kind, state, queue, row, offset, since };
      this.all.set(key, event);
      this.collapsed.set(key, event);
    }
    let step = this.all.get(name);
    // A reset step stays until it runs again, because its failure explains the burial.
    if (kind === 'reset' && step) step.reset = true;
    if (kind === 'fired' && step?.state === 'waiting') step.state = 'done';
    if (kind === 'cancel' && step?.state === 'waiting')
      Object.assign(step, { state: 'cancelled', stop: time });
    const after = kind === 'end' ? ['call', words(row.outcome)] : AFTER[kind];
    if (!after && kind !== 'call') return;
    if (!step || step.reset) {
      step = this.#last = { name, kind: 'call', state: 'open', queue, start: time, since };
      this.#place(step);
    }
    if (after && (!step.row || step.state === 'retrying'))
      Object.assign(step, { row, offset, kind: after[0], state: after[1] });
  }

  /** @param {Step} step */
  #place(step) {
    const { name } = step;
    this.all.set(name, step);
    const mapName = name.replace(/\[\d+\](@\d+)?$/, '[]');
    if (mapName === name) return this.collapsed.set(name, step);
    // No step's name has a newline.
    const key = `\n${mapName}`;
    const map = this.collapsed.get(key) ?? {
      ...step,
      name: mapName,
      kind: 'map',
      items: new Map(),
    };
    if (map.queue !== step.queue) map.queue = '';
    map.items?.set(name, step);
    this.collapsed.set(key, map);
  }
}
