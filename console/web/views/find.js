// Searches ids, the names of groups and queues, and attributes or bodies, in bounded rounds.

import { call, ignoring } from '../lib/api.js';
import { box, show } from '../lib/dom.js';
import { apiState, jobFilter, STATES } from '../lib/filter.js';
import { plural, words } from '../lib/format.js';
import { live, once } from '../lib/live.js';
import { href } from '../lib/route.js';
import { time } from '../lib/time.js';
import { button } from '../parts/buttons.js';
import {
  groupLink,
  jobLink,
  link,
  note,
  queueLink,
  scopedHeading,
  subheading,
} from '../parts/elements.js';
import { stateBadge } from '../parts/job_state.js';
import { missingShards } from '../parts/missing_shards.js';
import { table } from '../parts/table.js';
import { groupMatch } from './group.js';
import { bodyCell, PREVIEWS } from './job_list.js';
import { keyHint } from './key.js';
import { queueTable } from './queues.js';

/** @import { Params } from '../lib/route.js' */
/** @import { Column } from '../parts/table.js' */

export const JOB_ID = /^[1-9]\d{0,15}$/;
const ROUND_CALLS_MAX = 100;
const ROUND_JOBS_MAX = 30_000;
const RESULTS_MAX = 500;
const QUEUES_SHOWN = 5;

/** @type {Column<Api.Job>[]} */
const COLUMNS = [
  { title: 'Job', kind: 'tight', cell: ({ id }) => jobLink(id) },
  { title: 'Body', kind: 'text body', cell: bodyCell },
  { title: 'Queue', kind: 'text', cell: ({ queue }) => queueLink(queue) },
  { title: 'State', cell: stateBadge },
  { title: 'Enqueued', cell: ({ create_time }) => time(create_time) },
];
/** @type {Column<Api.Job>} */
const GROUP_COLUMN = {
  title: 'Group',
  kind: 'text',
  cell: ({ queue, state, group }) => groupLink(queue, words(state), group),
};

/** @type {(jobs: Api.Job[], empty: string) => Element} */
function jobTable(jobs, empty) {
  const columns = jobs.some(({ group }) => group) ? [...COLUMNS, GROUP_COLUMN] : COLUMNS;
  return table(columns, jobs, { key: ({ id }) => id, empty });
}

/** @typedef {{queue: string, state: Api.JobState, page_token?: string}} List */

/**
 * Walks the queues by name, and then their records, which can be many more. A step that fails
 * changes nothing, so it can be repeated.
 */
export class JobSearch {
  /** @type {Api.Job[]} */
  jobs = [];
  scanned = 0;
  lastQueue = '';
  /** @type {Set<number>} */
  missingShards = new Set();
  /** @type {List[]} */
  #lists = [];
  /** @type {List[]} */
  #records = [];
  /**
   * Undefined after the last page of queues.
   * @type {string | undefined}
   */
  #queuePage = '';
  #filter;
  #wanted;

  /**
   * @param {Api.Request<Api.JobFilter>} filter
   * @param {string} [queue]
   * @param {number} wanted The search ends when it has this many jobs.
   */
  constructor(filter, queue, wanted = Infinity) {
    this.#filter = filter;
    this.#wanted = wanted;
    if (!queue) return;
    this.#lists = [...STATES, 'finished'].map((state) => ({ queue, state: apiState(state) }));
    this.#queuePage = undefined;
  }

  get done() {
    if (this.jobs.length >= this.#wanted) return true;
    return this.#lists.length === 0 && this.#queuePage === undefined;
  }

  async round() {
    const {
      scanned,
      jobs: { length: found },
    } = this;
    for (let calls = 0; calls < ROUND_CALLS_MAX && !this.done; ++calls) {
      await (this.#lists.length > 0 ? this.#readJobs() : this.#readQueues());
      if (
        this.scanned - scanned >= ROUND_JOBS_MAX ||
        this.jobs.length - found >= PREVIEWS.page_size
      )
        break;
    }
    this.jobs = this.jobs.slice(-RESULTS_MAX);
  }

  async #readQueues() {
    const { queues, next_page_token, missing_shards } = await call('Holdfast/ListQueues', {
      allow_partial: true,
      page_token: this.#queuePage,
    });
    for (const shard of missing_shards) this.missingShards.add(shard);
    this.#queuePage = next_page_token || undefined;
    this.#lists = queues.flatMap(({ name, counts }) =>
      STATES.filter((state) => Number(counts?.[state])).map((state) => ({
        queue: name,
        state: apiState(state),
      })),
    );
    for (const { name, counts } of queues) {
      if (Number(counts?.finished))
        this.#records.push({ queue: name, state: apiState('finished') });
    }
    if (!next_page_token) this.#lists = this.#lists.concat(this.#records);
  }

  async #readJobs() {
    const list = this.#lists[0];
    const page = await call('Holdfast/ListJobs', {
      ...PREVIEWS,
      ...list,
      filter: this.#filter,
      newest_first: true,
    }).catch(ignoring(404));
    // A job that has changed its state can be in two lists.
    const known = new Set(this.jobs.map(({ id }) => id));
    this.jobs.push(...(page?.jobs ?? []).filter(({ id }) => !known.has(id)));
    this.scanned += page?.scanned_jobs ?? 0;
    this.lastQueue = list.queue;
    list.page_token = page?.next_page_token;
    if (!list.page_token) this.#lists.shift();
  }
}

/**
 * @param {JobSearch} search
 * @param {() => void} [afterRound]
 */
export async function drawResults(search, afterRound) {
  const element = box('stack');
  async function advance() {
    await search.round();
    afterRound?.();
    const progress = search.done
      ? '. The search is complete.'
      : `, up to queue ${search.lastQueue}.`;
    show(
      element,
      missingShards([...search.missingShards]),
      box(
        'spread',
        note(`Examined ${plural(search.scanned, 'job')}${progress}`),
        !search.done && button('Search further', advance),
      ),
      jobTable(search.jobs, search.done ? 'No job matches.' : 'No match so far.'),
    );
  }
  await advance();
  return element;
}

/** @param {string} id */
function jobMatch(id) {
  const request = { job_id: id, with_finished: true, body_bytes_max: PREVIEWS.body_bytes_max };
  return [
    subheading(['Job ', jobLink(id)]),
    once(async () => {
      const job = (await call('Holdfast/Peek', request).catch(ignoring(404)))?.job;
      return jobTable(job ? [job] : [], 'No queue that you may inspect has a job with this id.');
    }),
  ];
}

/** @param {Params} params */
export function findView({ text = '', queue }) {
  const isAttribute = /^[\w.-]+=/.test(text);
  return [
    scopedHeading(`Find "${text}"`, queue),
    keyHint(text, queue),
    JOB_ID.test(text) && jobMatch(text),
    groupMatch(text),
    !isAttribute && [
      subheading('Queues', link(href('queues', { search: text }), 'All matches')),
      live(async () => {
        const list = await call('Holdfast/ListQueues', { search: text, page_size: QUEUES_SHOWN });
        return queueTable(list.queues, list.stopped_shards, text);
      }),
    ],
    subheading(isAttribute ? 'Jobs with this attribute' : 'Jobs with this text in their body'),
    once(async () =>
      drawResults(
        new JobSearch(jobFilter(isAttribute ? { attribute: text } : { body: text }), queue),
      ),
    ),
  ];
}
