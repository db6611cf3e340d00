// Folds a job's rows into steps, as cli/jobs/workflow_tree.cc does.

import { call, ignoring } from './api.js';
import { words } from './format.js';

export const RESULT_BYTES = 100;

/**
 * @typedef {object} Step
 * @property {string} name
 * @property {string} kind
 * @property {string} state
 * @property {string} [queue]
 * @property {string} [start]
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

  /** @param {string} id Of the job. */
  constructor(id) {
    this.id = id;
  }

  /**
   * Reads only the rows that are new.
   * @param {Api.Job} job
   */
  async read({ id, step_count, state, attempts, suspend_time, end }) {
    while (this.#rows < step_count) {
      const offset = this.#rows;
      const request = { job_id: id, offset, result_bytes_max: RESULT_BYTES };
      const page = await call('Holdfast/ListSteps', request).catch(ignoring(404));
      if (!page?.steps.length) break;
      // An overlapping refresh may have added them.
      if (offset === this.#rows) for (const row of page.steps) this.#add(row, this.#rows++);
    }
    for (const step of this.all.values()) {
      if (step.state === 'open' && end) step.state = 'cancelled';
      if (step.kind !== 'sleep') continue;
      // A sleep sets the attempts to 0, and is over at the next one.
      step.state = 'done';
      if (step !== this.#last || attempts > 0 || suspend_time) continue;
      if (end) step.state = 'cancelled';
      else if (state === 'JOB_STATE_DELAYED') step.state = 'sleeping';
    }
  }

  /**
   * @param {Api.Step} row
   * @param {number} offset
   */
  #add(row, offset) {
    const { name, queue, time } = row;
    const kind = words(String(row.kind));
    let step = this.all.get(name);
    // A reset step stays until it runs again, because its failure explains the burial.
    if (kind === 'reset' && step) step.reset = true;
    if (!['value', 'call', 'end', 'sleep'].includes(kind)) return;
    if (!step || step.reset) {
      step = this.#last = { name, kind: 'call', state: 'open', queue, start: time };
      this.#place(step);
    }
    if (step.row || kind === 'call') return;
    Object.assign(step, { row, offset }, kind === 'end' ? { state: words(row.outcome) } : { kind });
    if (kind !== 'end') step.state = 'done';
  }

  /** @param {Step} step */
  #place(step) {
    const { name } = step;
    this.all.set(name, step);
    const mapName = name.replace(/\[\d+\]$/, '[]');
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
