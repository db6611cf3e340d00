// The cluster's tokens. No call returns their secrets.

import { call } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { plural } from '../lib/format.js';
import { once } from '../lib/live.js';
import { time } from '../lib/time.js';
import { heading } from '../parts/elements.js';
import { pager, table } from '../parts/table.js';

/** @import { Params } from '../lib/route.js' */
/** @import { Column } from '../parts/table.js' */

/** @type {Column<Api.Token>[]} */
const COLUMNS = [
  { title: 'Token', kind: 'text', cell: ({ name }) => name },
  { title: 'Permissions', kind: 'text named', cell: ({ allow }) => allow.join(', ') },
  {
    title: 'SQS key id',
    kind: 'text named',
    cell: ({ sqs_access_key_id: id }) => id && h('code', {}, id),
  },
  { title: 'Last used', cell: ({ last_use_time }) => time(last_use_time) ?? 'never' },
  { title: 'Expires', cell: ({ expire_time }) => time(expire_time) ?? 'never' },
];

/** @param {Params} params */
export function tokensView({ page }) {
  const empty = 'No tokens yet. Create one with "holdfast token create".';
  // Not live, because the audit log records these calls.
  const list = once(async () => {
    const { tokens, next_page_token } = await call('Tokens/ListTokens', { page_token: page });
    return [
      table(COLUMNS, tokens, { key: ({ name }) => name, empty }),
      pager(plural(tokens.length, 'token'), next_page_token),
    ];
  });
  return [heading('Tokens'), list];
}
