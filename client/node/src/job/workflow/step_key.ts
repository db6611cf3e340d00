// Idempotency keys: the root's id and the names that lead to a step. A repeated child has the same.

import * as rules from '../../model/rules';
import { createHash } from 'node:crypto';
import type { JobSpec } from '../../generated/holdfast/v1/job';
import { ATTRIBUTES_MAX, ATTRIBUTE_BYTES_MAX } from '../../model/limits';
import type { Job } from '../job';

export function extend(path: string, name: string): string {
  const key = `${path}/${name.replace(/[%/@]/g, encodeURIComponent)}`;
  if (Buffer.byteLength(key) <= rules.STEP_KEY_BYTES_MAX) return key;
  const hash = createHash('sha256').update(key).digest();
  return `${parseInt(key)}/${hash.toString('hex', 0, rules.STEP_KEY_HASH_BYTES)}`;
}

export function stepKey(
  { id, parentId, stepName = '', path }: Job,
  restarts: number,
  name: string,
): string {
  const base = parentId === undefined ? String(id) : (path ?? extend(String(parentId), stepName));
  return extend(restarts === 0 ? base : `${base}@${restarts}`, name);
}

/** A child without room for the attribute gets keys that begin at its parent. */
export function passPath(parent: Job, restarts: number, name: string, child: JobSpec): void {
  if (parent.parentId === undefined && restarts === 0) return;
  const attributes = {
    ...child.attributes,
    [rules.PATH_ATTRIBUTE]: stepKey(parent, restarts, name),
  };
  const entries = Object.entries(attributes);
  const bytes = Buffer.byteLength(entries.flat().join(''));
  if (entries.length <= ATTRIBUTES_MAX && bytes <= ATTRIBUTE_BYTES_MAX)
    child.attributes = attributes;
}
