// Says which queues have stopped, how much this node still knows of them, and what to do.

import { h } from '../lib/dom.js';
import { number, plural } from '../lib/format.js';
import { href } from '../lib/route.js';
import { link, queueLink } from './elements.js';
import { missingShards } from './missing_shards.js';

const SHARDS_NAMED_MAX = 16;
const QUEUES_NAMED_MAX = 8;

/** @param {number[]} shards */
function shardsText(shards) {
  const more = shards.length - SHARDS_NAMED_MAX;
  const named = shards.slice(0, SHARDS_NAMED_MAX).join(', ');
  return `${shards.length === 1 ? 'shard' : 'shards'} ${named}${more > 0 ? ` and ${more} more` : ''}`;
}

/**
 * Undefined if every shard serves.
 * @param {Pick<Api.ListQueuesResponse, 'queues' | 'stopped_shards' | 'stopped_queues' |
 *   'missing_shards'>} list A list with an order and `allow_partial`.
 */
export function stoppedBanner({ queues, stopped_shards, stopped_queues, missing_shards }) {
  if (stopped_shards.length === 0) return missingShards(missing_shards);
  const count = Number(stopped_queues);
  const named = queues
    .filter(({ shard }) => stopped_shards.includes(shard))
    .slice(0, QUEUES_NAMED_MAX);
  return h(
    'div',
    { class: 'banner stack bad', role: 'status' },
    h(
      'p',
      {},
      h('strong', {}, `This node knows no leader for ${shardsText(stopped_shards)}.`),
      count > 0 && [
        ` ${plural(count, 'queue')} cannot take or hand out jobs`,
        named.map(({ name }, i) => [i === 0 ? ': ' : ', ', queueLink(name)]),
        named.length > 0 && count > named.length && ` and ${number(count - named.length)} more`,
        '. The counts may be out of date.',
      ],
      missing_shards.length > 0 &&
        ` No replica of ${shardsText(missing_shards)} responds, so there may be stopped queues that this node cannot name.`,
    ),
    h(
      'p',
      {},
      'Start or reconnect the nodes that ',
      link(href('cluster'), 'the cluster page'),
      ' shows as down. No job is lost if they return with their disks. Only if those disks are gone for good, recover the shard with ',
      h('code', {}, 'holdfast cluster recover --shard'),
      ', which can lose or repeat jobs.',
    ),
  );
}
