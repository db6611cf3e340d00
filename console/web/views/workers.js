import { call, ignoring } from '../lib/api.js';
import { box } from '../lib/dom.js';
import { number, plural, words } from '../lib/format.js';
import { live } from '../lib/live.js';
import { href, route } from '../lib/route.js';
import { time } from '../lib/time.js';
import { badge, banner, link, note, queueLink, scopedHeading } from '../parts/elements.js';
import { searchBox } from '../parts/forms.js';
import { table } from '../parts/table.js';

/** @import { Params } from '../lib/route.js' */
/** @import { Tone } from '../parts/elements.js' */
/** @import { Column } from '../parts/table.js' */

/** @type {Record<string, Tone>} */
const TONES = { WORKER_STATE_ACTIVE: 'good', WORKER_STATE_STOPPED: 'muted' };

/** @param {Api.Worker} worker */
function stateBadge({ state, stuck_time, silent_time, lacks_call, stopping }) {
  if (stuck_time) return badge('stuck', 'bad');
  if (silent_time) return badge('silent', 'bad');
  if (lacks_call || stopping) return badge(lacks_call ? 'no call' : 'stopping', 'muted');
  return badge(words(state), TONES[state] ?? 'bad');
}

/** @type {Column<Api.Worker>[]} */
const COLUMNS = [
  {
    title: 'Worker',
    kind: 'text',
    cell: ({ identity, address, protocol, node_id }) => [
      identity?.name || 'Unnamed',
      note(`${address} · ${protocol} · node ${node_id}`),
    ],
  },
  {
    title: 'State',
    cell: (worker) => [
      stateBadge(worker),
      worker.abandoned_handlers > 0 && note(plural(worker.abandoned_handlers, 'abandoned handler')),
    ],
  },
  { title: 'Version', kind: 'text', cell: ({ identity }) => identity?.version },
  {
    title: 'Queues',
    kind: 'text',
    cell: ({ queues }) =>
      box(
        'row',
        queues.map((queue) => link(href('queue', { queue, state: 'reserved' }), queue)),
      ),
  },
  {
    title: 'Jobs held',
    kind: 'number',
    cell: ({ held_jobs }) => held_jobs !== undefined && number(held_jobs),
  },
  { title: 'Busy since', cell: ({ busy_time }) => time(busy_time) },
  {
    title: 'Started',
    cell: ({ identity, connect_time }) => time(identity?.start_time ?? connect_time),
  },
  { title: 'Last heard', cell: ({ last_heard_time }) => time(last_heard_time) },
];

/** @param {Params} params */
export function workersView({ queue }) {
  return [
    scopedHeading('Workers', queue, searchBox('Filter by name or address')),
    live(async () => {
      const { workers, truncated, unreachable_node_ids } = await call('Manage/ListWorkers', {
        queue,
        search: route().params.search,
      });
      const pushes =
        queue &&
        (await call('Holdfast/GetQueue', { name: queue }).catch(ignoring(400, 403, 404)))?.pushes;
      return [
        pushes &&
          banner(
            'accent',
            queueLink(queue),
            ' pushes its jobs, so it needs no workers. Its page lists the subscribers.',
          ),
        table(COLUMNS, workers, {
          key: ({ node_id, identity, address, protocol, queues }) =>
            JSON.stringify([node_id, identity?.name, protocol !== 'reserve' && address, queues]),
          empty: 'No workers found.',
        }),
        note(
          plural(workers.length, 'worker'),
          truncated && ' shown. Filter to see others',
          '. A worker stays listed for an hour after it leaves.',
        ),
        unreachable_node_ids.map((id) =>
          banner('warning', `Node ${id} did not answer, so its workers are missing.`),
        ),
      ];
    }),
  ];
}
