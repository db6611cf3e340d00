// Where the shards are: the nodes by zone, the moves, and the shards that need attention.

import { drainButton, editPlacementButton, pinButton } from '../actions/placement.js';
import { call } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { bytes, exactSpan, number, plural, words } from '../lib/format.js';
import { live } from '../lib/live.js';
import { href, hrefWith } from '../lib/route.js';
import { badge, banner, heading, link, note, subheading } from '../parts/elements.js';
import { MOVE_COLUMNS } from '../parts/moves.js';
import { table } from '../parts/table.js';
import { disk } from './cluster.js';

/** @import { Params } from '../lib/route.js' */
/** @import { Tone } from '../parts/elements.js' */
/** @import { Column } from '../parts/table.js' */

const INTERVAL_MS = 3_000;
const SHARDS_LISTED_MAX = 16;

/** @type {Record<string, Tone>} */
const TONES = { SAFETY_SAFE: 'good', SAFETY_DEGRADED: 'warning' };
const WORST_FIRST = ['SAFETY_UNREACHABLE', 'SAFETY_ENDANGERED', 'SAFETY_DEGRADED'];

/** @param {Api.NodePlacement} node */
function status({ joined, up, draining, replicas, copies, disk_sick }) {
  return [
    up ? badge('up', 'good') : joined ? badge('down', 'bad') : badge('invited', 'muted'),
    disk_sick && [' ', badge('sick disk', 'bad')],
    draining && [' ', badge(replicas + copies > 0 ? 'draining' : 'drained', 'accent')],
  ];
}

/** @type {Column<Api.NodePlacement>[]} */
const NODE_COLUMNS = [
  { title: 'Node', cell: ({ node_id, state }) => [`Node ${node_id}`, note(words(state))] },
  { title: 'Status', cell: status },
  { title: 'Replicas', kind: 'number', cell: ({ replicas }) => number(replicas) },
  { title: 'Leaders', kind: 'number', cell: ({ leaders }) => number(leaders) },
  { title: 'Job bytes', kind: 'number', cell: (node) => node.up && bytes(node.bytes) },
  {
    title: 'Commands/s',
    kind: 'number',
    cell: (node) => node.up && number(node.commands_per_second),
  },
  { title: 'Disk', cell: (node) => Number(node.disk_bytes) > 0 && disk(node) },
  {
    title: 'Can stop',
    kind: 'text named',
    cell: ({ can_stop, stop_obstacle }) =>
      can_stop ? badge('yes', 'good') : [badge('no', 'warning'), note(stop_obstacle)],
  },
];

/** @type {Column<Api.ShardPlacement>[]} */
const SHARD_COLUMNS = [
  { title: 'Shard', cell: ({ shard }) => `Shard ${shard}` },
  {
    title: 'Safety',
    cell: ({ safety }) =>
      badge(safety.replace('SAFETY_', '').toLowerCase(), TONES[safety] ?? 'bad'),
  },
  {
    title: 'Nodes',
    kind: 'text named',
    cell: ({ voters, pinned }) => [
      voters.join(', '),
      pinned.length > 0 && note(`pinned to ${pinned.join(', ')}`),
    ],
  },
  { title: 'Leader', cell: ({ leader }) => (Number(leader) ? `Node ${leader}` : 'None') },
  { title: 'Job bytes', kind: 'number', cell: (shard) => bytes(shard.bytes) },
  { title: 'Commands/s', kind: 'number', cell: (shard) => number(shard.commands_per_second) },
];

/** @type {Column<Api.ShardPlacement>[]} */
const PROGRESS_COLUMNS = [
  SHARD_COLUMNS[0],
  ...MOVE_COLUMNS.slice(1).map((column) => ({
    ...column,
    cell: (/** @type {Api.ShardPlacement} */ { move }) => move && column.cell(move),
  })),
  {
    title: 'Waits for',
    kind: 'text named',
    cell: ({ stalled, wait }) => [stalled && [badge('stalled', 'bad'), ' '], wait],
  },
];

/** @param {Api.PlacementView} view */
function zones({ nodes, placed }) {
  const names = [...new Set(nodes.map(({ zone }) => zone))].sort();
  /** @type {Column<Api.NodePlacement>} */
  const actions = {
    title: 'Actions',
    kind: 'tight',
    cell: (node) => node.joined && node.state === 'MEMBER_STATE_VOTER' && drainButton(node),
  };
  return names.map((name) => {
    const members = nodes.filter(({ zone }) => zone === name);
    const title = name ? ['Zone ', h('bdi', {}, name)] : names.length > 1 ? 'No zone' : 'Nodes';
    return [
      subheading(title, note(plural(members.length, 'node'))),
      table(placed ? [...NODE_COLUMNS, actions] : NODE_COLUMNS, members, {
        key: ({ node_id }) => node_id,
        empty: 'No nodes.',
      }),
    ];
  });
}

/**
 * Nothing without shards.
 * @param {string} title
 * @param {Column<Api.ShardPlacement>[]} columns
 * @param {Api.ShardPlacement[]} shards
 * @param {Params} params
 */
function shardList(title, columns, shards, { all }) {
  const listed = all ? shards : shards.slice(0, SHARDS_LISTED_MAX);
  const more = listed.length < shards.length;
  return (
    shards.length > 0 && [
      subheading(title, more && link(hrefWith({ all: '1' }), `Show all ${number(shards.length)}`)),
      table(columns, listed, { key: ({ shard }) => String(shard), empty: 'No shards.' }),
    ]
  );
}

/**
 * @param {Api.PlacementView} view
 * @param {Params} params
 */
function shardLists({ shards, placed }, params) {
  const moving = [
    ...shards.filter(({ move }) => move),
    ...shards.filter(({ move, wait }) => wait && !move),
  ];
  const unsafe = shards
    .filter(({ safety }) => safety !== 'SAFETY_SAFE')
    .sort((a, b) => WORST_FIRST.indexOf(a.safety) - WORST_FIRST.indexOf(b.safety));
  const busiest = [...shards].sort(
    (a, b) =>
      Number(b.commands_per_second) - Number(a.commands_per_second) ||
      Number(b.bytes) - Number(a.bytes),
  );
  /** @type {Column<Api.ShardPlacement>} */
  const actions = { title: 'Actions', kind: 'tight', cell: pinButton };
  return [
    shardList('Shards at risk', SHARD_COLUMNS, unsafe, params),
    shardList('Moves', PROGRESS_COLUMNS, moving, params),
    shardList(
      'Busiest shards',
      placed ? [...SHARD_COLUMNS, actions] : SHARD_COLUMNS,
      busiest,
      params,
    ),
  ];
}

/** @param {Params} params */
export function placementView(params) {
  return live(async () => {
    const view = await call('Placement/GetPlacement', {});
    const { settings, settled, warnings } = view;
    return [
      heading(
        [link(href('cluster'), 'Cluster'), ' / Placement'],
        settled ? badge('settled', 'good') : badge('not settled', 'warning'),
        settings && [
          note(
            settings.replicas ? `${settings.replicas} replicas` : 'Every node keeps every shard',
            ` · repair after ${exactSpan(settings.repair_after)}`,
            ` · balance ${settings.balance ? 'on' : 'off'}`,
          ),
          editPlacementButton(settings),
        ],
      ),
      warnings.map((warning) => banner('warning', warning)),
      zones(view),
      shardLists(view, params),
    ];
  }, INTERVAL_MS);
}
