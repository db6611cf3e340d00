// The jobs on their way between queues: the pairs of queues, the jobs of one pair, and one job.

import { deleteInTransit } from '../actions/transit.js';
import { call } from '../lib/api.js';
import { decodeBody } from '../lib/body.js';
import { box } from '../lib/dom.js';
import { bytes, number, plural } from '../lib/format.js';
import { live } from '../lib/live.js';
import { href } from '../lib/route.js';
import { time } from '../lib/time.js';
import { button } from '../parts/buttons.js';
import {
  badge,
  banner,
  card,
  facts,
  groupName,
  heading,
  link,
  note,
  queueLink,
  subheading,
} from '../parts/elements.js';
import { bodyBlock, bodyPreview } from '../parts/job_body.js';
import { pager, table } from '../parts/table.js';
import { isTransit } from './why.js';

/** @import { Pair } from '../actions/transit.js' */
/** @import { Params } from '../lib/route.js' */
/** @import { Column } from '../parts/table.js' */
/** @import { WhyCard } from './why.js' */

const PAGE_SIZE = 50;
const PREVIEW_BASE64_LENGTH = 132;

/**
 * Empty if the user may not inspect that queue.
 * @param {string} queue
 */
const endLink = (queue) => (queue ? queueLink(queue) : 'another queue');

/** @param {Pair} pair */
function ends({ source_queue, target_queue, kind, parent_shard }) {
  const parents = `parents in shard ${parent_shard}`;
  return [
    kind === 'children' ? parents : endLink(source_queue),
    kind === 'results' ? parents : endLink(target_queue),
  ];
}

/**
 * Undefined unless the user may inspect both queues.
 * @param {Pair} pair
 * @param {string} label
 */
function pairLink({ source_queue: from, target_queue: to, kind, parent_shard }, label) {
  const target = href('transit', { from, to, kind, shard: kind && String(parent_shard) });
  return (kind ? from || to : from && to) ? link(target, label) : undefined;
}

/**
 * @param {Pair} pair
 * @param {string} [page_token]
 */
function readPage(pair, page_token) {
  return call('Manage/ListTransitJobs', { ...pair, page_size: PAGE_SIZE, page_token });
}

/**
 * @param {Api.TransitJob} job
 * @param {number} [length] Of the base64 text to keep.
 */
function bodyOf(job, length) {
  const body = job.body.slice(0, length);
  return { body, omitted_body_bytes: job.body_bytes - decodeBody(body).length };
}

/** @param {Api.TransitJob} job */
const kindOf = ({ kind }) => (kind === 'follow_up' ? 'follow-up' : kind.replaceAll('_', ' '));

/** @type {Column<Api.Transit>[]} */
const PAIR_COLUMNS = [
  { title: 'From', kind: 'text named', cell: (pair) => ends(pair)[0] },
  { title: 'To', kind: 'text named', cell: (pair) => ends(pair)[1] },
  { title: 'Jobs', kind: 'number', cell: ({ jobs, kind }) => [number(jobs), kind && note(kind)] },
  { title: 'Size', kind: 'number', cell: (pair) => bytes(pair.bytes) },
  { title: 'Last progress', cell: ({ since }) => time(since) },
  {
    title: 'Rejected with',
    cell: ({ error_reason }) => error_reason && badge(error_reason, 'warning'),
  },
  { title: 'Details', kind: 'tight', cell: (pair) => pairLink(pair, 'See jobs') },
];

/** @param {string} [queue] */
async function drawPairs(queue) {
  const { transits, truncated } = await call('Manage/ListTransit', { queue });
  return [
    table(PAIR_COLUMNS, transits, {
      key: (pair) => `${pair.source_queue} ${pair.target_queue} ${pair.kind} ${pair.parent_shard}`,
      empty: 'No jobs are in transit.',
    }),
    truncated && note('Only the 1,000 pairs of queues that have waited longest were examined.'),
  ];
}

/**
 * @param {Pair} pair
 * @param {string} [page]
 */
async function drawJobs(pair, page) {
  const { jobs, next_page_token } = await readPage(pair, page);
  /** @type {Column<Api.TransitJob>[]} */
  const columns = [
    { title: 'Job', kind: 'tight', cell: ({ id }) => link(href('job', { id, page }), id) },
    { title: 'Kind', cell: kindOf },
    { title: 'Group', kind: 'text named', cell: ({ group }) => group && groupName(group) },
    {
      title: 'Body',
      kind: 'text body',
      cell: (job) => bodyPreview(bodyOf(job, PREVIEW_BASE64_LENGTH)),
    },
    { title: 'Size', kind: 'number', cell: ({ body_bytes }) => bytes(body_bytes) },
    { title: 'Left', cell: ({ leave_time }) => time(leave_time) },
    {
      title: 'Actions',
      kind: 'tight',
      cell: ({ id }) => !pair.kind && button('Delete', () => deleteInTransit(pair, id), 'danger'),
    },
  ];
  const shown = columns.filter(({ title }) => title !== 'Group' || jobs.some((job) => job.group));
  return [
    table(shown, jobs, { key: ({ id }) => id, empty: 'No jobs are in transit.' }),
    pager(`${plural(jobs.length, 'job')}, in the order of delivery`, next_page_token),
  ];
}

/** @param {Params} params */
export function transitView({ queue, from = '', to = '', kind, shard, page }) {
  if (!kind && (!from || !to)) {
    return [
      heading(
        ['Jobs in transit', queue && [' from and to ', queueLink(queue)]],
        queue && link(href('transit'), 'All queues'),
      ),
      live(() => drawPairs(queue)),
    ];
  }
  const pair = {
    source_queue: from,
    target_queue: to,
    ...(kind && { kind, parent_shard: Number(shard) }),
  };
  const [source, target] = ends(pair);
  return [
    heading(
      ['Jobs in transit from ', source, ' to ', target],
      !kind && button('Delete all', () => deleteInTransit(pair), 'danger'),
    ),
    live(() => drawJobs(pair, page)),
  ];
}

/** The page of a job that Peek does not find, and that Why finds in transit. */
export class TransitJobPage {
  /** @type {Pair | undefined} */
  #pair;
  /** @type {Api.TransitJob | undefined} */
  #job;
  #id;
  #page;

  /**
   * @param {string} id
   * @param {string} [page] The page of the list that has the job. No call reads a single one.
   */
  constructor(id, page) {
    this.#id = id;
    this.#page = page;
  }

  /**
   * Undefined if the job has not been seen in transit.
   * @param {WhyCard} why
   */
  async draw(why) {
    const id = this.#id;
    const cause = why.answer?.causes.find(isTransit);
    // Only the summary sets children and results apart. They cannot be deleted.
    if (cause && /^Job \d+ (is in transit to |in \S+ has ended)/.test(why.answer?.summary ?? ''))
      return [heading([`Job ${id} `, badge('in transit', 'accent')]), why.card()];
    if (why.answer && cause && !this.#pair) {
      this.#pair = { source_queue: why.answer.queue, target_queue: cause.other_queue };
      const list = await readPage(this.#pair, this.#page).catch(() => undefined);
      this.#job = list?.jobs.find((job) => job.id === id);
    }
    const pair = this.#pair;
    if (!pair) return undefined;
    if (why.isMissing) {
      const text = ['It has arrived in ', endLink(pair.target_queue), ' under a new id'];
      return [
        heading(`Job ${id}`),
        banner('muted', 'This job is no longer in transit. ', text, ', or it was deleted.'),
      ];
    }
    return [
      heading(
        [`Job ${id} `, badge('in transit', 'accent')],
        pairLink(pair, 'All jobs between these queues'),
        pair.target_queue && button('Delete', () => deleteInTransit(pair, id), 'danger'),
      ),
      why.card(),
      box('split', this.#bodyCard(), this.#details(pair)),
    ];
  }

  #bodyCard() {
    const body = this.#job && bodyOf(this.#job);
    return card(
      subheading('Body'),
      body
        ? bodyBlock(body)
        : note(
            'To see the body, open the job from the list of jobs in transit. That list needs the permission to inspect both queues.',
          ),
      Boolean(body?.omitted_body_bytes) && note(`${bytes(body?.omitted_body_bytes)} not shown.`),
    );
  }

  /** @param {Pair} pair */
  #details({ source_queue, target_queue }) {
    const job = this.#job;
    return card(
      subheading('Details'),
      facts({
        From: endLink(source_queue),
        To: endLink(target_queue),
        Kind: job && kindOf(job),
        Group: job?.group ? groupName(job.group) : undefined,
        Left: time(job?.leave_time),
        Size: job && bytes(job.body_bytes),
      }),
      note('The job gets a new id when it arrives.'),
    );
  }
}
