// The cluster's feature level. It only chooses texts: the server refuses what its level lacks.

import { call, ignoring } from './api.js';

export const LEVEL_OF_OUTBOX = 6;
export const LEVEL_OF_HISTORY = 6;
export const LEVEL_OF_PLACEMENT = 6;
export const LEVEL_OF_WORKFLOWS = 7;
export const LEVEL_OF_EDITS = 8;

// A level never falls, and a token that may not read it would be refused again.
let level = 0;
let refused = false;

/**
 * Whether the cluster has this level. Undefined if the console cannot find out.
 * @param {number} wanted
 */
export async function hasLevel(wanted) {
  if (level >= wanted) return true;
  if (refused) return undefined;
  try {
    const cluster = await call('Cluster/GetCluster', {}).catch(ignoring(403));
    refused = !cluster;
    level = cluster?.feature_level ?? 0;
    return level > 0 ? level >= wanted : undefined;
  } catch {
    return undefined;
  }
}
