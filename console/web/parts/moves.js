// The columns of a table of shards that move.

import { bytes, words } from '../lib/format.js';

/** @import { Column } from './table.js' */

/** @type {Column<Api.ShardMove>[]} */
export const MOVE_COLUMNS = [
  { title: 'Shard', cell: ({ shard }) => String(shard) },
  { title: 'Cause', cell: ({ cause }) => words(cause) },
  { title: 'From nodes', kind: 'text named', cell: ({ from_nodes }) => from_nodes.join(', ') },
  { title: 'To nodes', kind: 'text named', cell: ({ to_nodes }) => to_nodes.join(', ') },
  { title: 'To copy', kind: 'number', cell: (move) => bytes(move.bytes) },
];
