import { banner } from './elements.js';

/**
 * Says what a partial list leaves out.
 * @param {number[]} shards
 */
export function missingShards(shards) {
  if (shards.length === 0) return undefined;
  const named = shards.length === 1 ? `shard ${shards[0]} is` : `shards ${shards.join(', ')} are`;
  return banner('warning', `This list is incomplete, because ${named} unavailable.`);
}
