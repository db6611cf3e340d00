import { h } from '../lib/dom.js';
import { hasLevel } from '../lib/level.js';
import { banner } from './elements.js';

/**
 * Says how to raise the feature level. Undefined unless the cluster is known to be below it.
 * @param {string} subject With its verb: "Batches need".
 * @param {number} level
 */
export async function levelBanner(subject, level) {
  if ((await hasLevel(level)) !== false) return undefined;
  return banner(
    'warning',
    `${subject} feature level ${level}. When all nodes run this version, run `,
    h('code', {}, 'holdfast cluster upgrade'),
    '. After that, no node can go back to an older version.',
  );
}
