// Chooses the lines of a workflow's page, and reads only the children that have a line.

import { ApiError, call, messageOf } from '../lib/api.js';
import { StepList, UNDECIDED } from '../lib/steps.js';
import { stateWord } from '../parts/job_state.js';

/**
 * A step, and what the page remembers about it.
 * @typedef {import('../lib/steps.js').Step & {job?: Api.Job, note?: string, settled?: boolean,
 *   list?: StepList, open?: boolean, page?: number, whole?: Api.Step}} Node
 */
/**
 * The owner has the step. With a total, the line turns the pages of the node's steps.
 * @typedef {{node: Node, owner?: Api.Job, depth: number, total?: number}} Line
 */

export const PAGE_SIZE = 25;
export const LINES_MAX = 200;

/** @param {Node} step */
function rank({ kind, state }) {
  if (UNDECIDED.test(state) || state === 'sleeping') return 1;
  return state === 'done' || /timer|message|abort/.test(kind) ? 2 : 0;
}

/** @param {Node} step */
function settleMap(step) {
  if (!step.items) return;
  const ranks = new Set([...step.items.values()].map(rank));
  step.state = ranks.has(1) ? 'open' : ranks.has(0) ? 'failed' : 'done';
}

/**
 * @param {Node} node
 * @param {string} parent_id
 * @param {Map<string, Promise<unknown>>} queues Whether the user can see each.
 */
async function findChild(node, parent_id, queues) {
  const { kind, name: step, queue = '', row } = node;
  if (kind !== 'call' || node.settled || row?.child_id === '0') return;
  const target = row
    ? { job_id: row.child_id, with_finished: true }
    : { key: { queue, parent_id, step } };
  const found = await call('Holdfast/Peek', { ...target, view: 'JOB_VIEW_BASIC' }).catch((e) => e);
  const status = found instanceof ApiError ? found.status : 200;
  node.job = found.job;
  node.settled = row && [200, 403, 404].includes(status);
  node.note = status === 403 ? 'No permission to inspect the queue' : '';
  if (![200, 403, 404].includes(status)) node.note = messageOf(found);
  if (status !== 404 || node.state !== 'open') return;
  // Without any permission for a queue, neither it nor its jobs exist.
  if (!queues.has(queue))
    queues.set(
      queue,
      call('Holdfast/GetQueue', { name: queue }).catch(() => false),
    );
  node.note = (await queues.get(queue)) ? 'in transit' : 'No details';
}

/** @param {Node} node */
export function stateOf({ state, job, row, note }) {
  if (row) return state;
  return job ? stateWord(job) : note === 'in transit' ? note : state;
}

/**
 * @param {Node} root
 * @param {string} [search] Selects among the root's steps.
 */
export async function readLines(root, search) {
  /** @type {Line[]} */
  const lines = [];
  const queues = new Map();
  /**
   * @param {Node} node
   * @param {number} depth
   * @param {Api.Job} [owner]
   */
  async function add(node, depth, owner) {
    if (lines.length >= LINES_MAX) return;
    lines.push({ node, owner, depth });
    const { job, items } = node;
    // The failed items of a buried job have the button to run them again.
    if (items && node.state === 'failed' && owner?.bury_time) node.open ??= true;
    if (!node.open) return;
    // A child that was sent again has a new id.
    if (job && node.list?.id !== job.id) node.list = new StepList(job.id);
    if (job) node.list = await node.list?.read(job);
    const list = job && node.list;
    const all =
      search && list && node === root
        ? [...list.all.values()].filter(({ name }) => name.includes(search))
        : [...((items ?? list?.collapsed)?.values() ?? [])];
    all.forEach(settleMap);
    const total = all.length;
    if (total > PAGE_SIZE) lines.push({ node, owner, depth: depth + 1, total });
    node.page = Math.max(0, Math.min(node.page ?? 0, Math.ceil(total / PAGE_SIZE) - 1));
    const first = node.page * PAGE_SIZE;
    const chosen = new Set([...all].sort((a, b) => rank(a) - rank(b)).splice(first, PAGE_SIZE));
    const steps = all.filter((step) => chosen.has(step));
    const id = (job ?? owner)?.id ?? '';
    await Promise.all(steps.map((step) => findChild(step, id, queues)));
    for (const step of steps) await add(step, depth + 1, job ?? owner);
  }
  await add(root, 0);
  return lines;
}
