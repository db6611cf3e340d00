import { call } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { bytes, fineSpan, number, seconds, span, words } from '../lib/format.js';
import { live } from '../lib/live.js';
import { href } from '../lib/route.js';
import { time } from '../lib/time.js';
import { badge, banner, heading, link, note, subheading } from '../parts/elements.js';
import { table } from '../parts/table.js';

/** @import { Tone } from '../parts/elements.js' */
/** @import { Column } from '../parts/table.js' */

/** @type {Record<string, Tone>} */
const TONES = { SHARD_HEALTH_OK: 'good', SHARD_HEALTH_DEGRADED: 'warning' };

/** @param {{disk_bytes: string, disk_free_bytes: string}} node */
export function disk({ disk_bytes, disk_free_bytes }) {
  const used = 1 - Number(disk_free_bytes) / Math.max(1, Number(disk_bytes));
  return [
    h('meter', { value: used, low: 0.8, high: 0.9, optimum: 0, 'aria-label': 'Disk used' }),
    note(`${bytes(disk_free_bytes)} free of ${bytes(disk_bytes)}`),
  ];
}

/** @param {Api.NodeStatus} status */
function healthBadge({ damage, disk_sick, broken_links }) {
  if (damage) return badge('damaged', 'bad');
  if (disk_sick) return badge('sick disk', 'bad');
  return broken_links.length > 0 ? badge('broken link', 'warning') : badge('up', 'good');
}

/** @param {Api.StandbyStatus} standby */
function protection({ is_protected, lag }) {
  return [
    is_protected ? badge('protected', 'good') : badge('not protected', 'warning'),
    note(lag ? `${fineSpan(Math.ceil(seconds(lag) * 10) / 10)} behind` : 'lag unknown'),
  ];
}

/** @type {Column<Api.Member>} */
const PROTECTION = { title: 'Protection', cell: ({ standby }) => standby && protection(standby) };

/** @type {Column<Api.Member>[]} */
const MEMBER_COLUMNS = [
  {
    title: 'Node',
    kind: 'text',
    cell: ({ node_id, address, state, status, standby }) => [
      `Node ${node_id}`,
      note(
        standby ? 'standby' : words(state),
        address && ` · ${address}`,
        status?.zone && ` · ${status.zone}`,
      ),
    ],
  },
  {
    title: 'Status',
    kind: 'text',
    cell: ({ status, problem, since }) =>
      status ? healthBadge(status) : [badge('unreachable', 'bad'), ' ', time(since), note(problem)],
  },
  {
    title: 'Shards led',
    kind: 'number',
    cell: ({ status }) => status && number(status.replicas.filter(({ leading }) => leading).length),
  },
  {
    title: 'Lag (entries)',
    kind: 'number',
    cell: ({ status }) =>
      status && number(status.replicas.reduce((sum, { lag }) => sum + Number(lag), 0)),
  },
  { title: 'Disk', cell: ({ status }) => status && disk(status) },
  {
    title: 'Clock offset',
    kind: 'number',
    cell: ({ clock_offset }) =>
      clock_offset && `${number(Math.round(seconds(clock_offset) * 1000) || 0)}ms`,
  },
  { title: 'Uptime', kind: 'number', cell: ({ status }) => status && span(seconds(status.uptime)) },
  { title: 'Version', cell: ({ status }) => status?.version },
];

/** @type {Column<Api.ShardStatus>[]} */
const SHARD_COLUMNS = [
  { title: 'Shard', cell: ({ shard }) => String(shard) },
  { title: 'Health', cell: ({ health }) => badge(words(health), TONES[health] ?? 'bad') },
  { title: 'Leader', cell: ({ leader }) => (Number(leader) ? `Node ${leader}` : 'None') },
  { title: 'Commit index', kind: 'number', cell: ({ commit_index }) => number(commit_index) },
];

export function clusterView() {
  return live(async () => {
    const cluster = await call('Cluster/GetCluster', {});
    const columns = [...MEMBER_COLUMNS];
    if (cluster.members.some(({ standby }) => standby)) columns.splice(2, 0, PROTECTION);
    return [
      heading(
        'Cluster',
        note(
          `${cluster.cluster_id} · feature level ${cluster.feature_level} · as node ${cluster.node_id} sees it`,
        ),
        link(href('placement'), 'Placement'),
        link(href('tokens'), 'Tokens'),
      ),
      table(columns, cluster.members, {
        key: ({ node_id }) => node_id,
        empty: 'No members.',
      }),
      cluster.warnings.map((warning) => banner('warning', warning)),
      subheading('Shards'),
      table(SHARD_COLUMNS, cluster.shards, {
        key: ({ shard }) => String(shard),
        empty: 'No shards.',
      }),
    ];
  });
}
