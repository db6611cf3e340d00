// Serializes a result or the data of a follow-up in a child process, for a codec that only the worker has.

import { types } from 'node:util';
import { deserialize, serialize } from 'node:v8';

function classOf(value: object): string {
  const prototype = Object.getPrototypeOf(value) as { constructor?: { name: string } } | null;
  return prototype?.constructor?.name ?? 'Object';
}

/** The values that `value` holds. `copy` says which properties count. */
function partsOf(value: object, copy: object): unknown[] {
  if (ArrayBuffer.isView(value)) return [];
  if (types.isMap(value)) return [...value.keys(), ...value.values()];
  if (types.isSet(value)) return [...value];
  return Object.keys(copy).map((key) => (value as Record<string, unknown>)[key]);
}

function refuseLostClass(value: unknown, copy: unknown, seen: Set<object>): void {
  if (typeof value !== 'object' || value === null) return;
  if (typeof copy !== 'object' || copy === null || seen.has(copy)) return;
  seen.add(copy);
  if (classOf(value) !== classOf(copy)) {
    throw new TypeError(
      `an instance of ${classOf(value) || 'a class'} would lose its class on the way to ` +
        "the worker's codec; pass plain data, or export the codec as `codec` from the handler's module",
    );
  }
  const copies = partsOf(copy, copy);
  partsOf(value, copy).forEach((part, i) => refuseLostClass(part, copies[i], seen));
}

/**
 * Throws a TypeError for an instance of a class that V8 does not restore.
 * @internal
 */
export function serializeExactly(value: unknown): Buffer {
  const bytes = serialize(value);
  refuseLostClass(value, deserialize(bytes), new Set());
  return bytes;
}
