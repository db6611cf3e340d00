// Reads and copies the containers in a handler's result: arrays, Sets, Maps and plain objects.
//
// Instances of other classes do not count. They often hold promises that are not work of the job,
// such as the end of a connection.

import { types } from 'node:util';
import { isPlainObject } from '../model/values';

export function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}

export function isContainer(value: object): boolean {
  return Array.isArray(value) || isPlainObject(value) || types.isMap(value) || types.isSet(value);
}

/** The objects and functions that a container holds. Calls no getter of a plain object. */
export function objectsIn(container: object): object[] {
  let parts: unknown[];
  if (Array.isArray(container)) parts = Object.values(container);
  else if (types.isMap(container)) parts = [...container.keys(), ...container.values()];
  else if (types.isSet(container)) parts = [...container];
  else parts = Object.keys(container).map((key) => fieldOf(container, key));
  return parts.filter((part): part is object => isObject(part) || typeof part === 'function');
}

function fieldOf(object: object, key: string): unknown {
  return Object.getOwnPropertyDescriptor(object, key)?.value;
}

function emptyLike(container: object): object {
  if (Array.isArray(container)) return [];
  if (types.isMap(container)) return new Map();
  if (types.isSet(container)) return new Set();
  return Object.create(Object.getPrototypeOf(container) as object | null) as object;
}

function fill(copy: object, original: object, replace: (part: unknown) => unknown): void {
  if (types.isMap(original)) {
    const map = copy as Map<unknown, unknown>;
    for (const [key, part] of original) map.set(replace(key), replace(part));
  } else if (types.isSet(original)) {
    for (const part of original) (copy as Set<unknown>).add(replace(part));
  } else {
    const properties = Object.getOwnPropertyDescriptors(original);
    for (const property of Object.values<PropertyDescriptor>(properties)) {
      if ('value' in property) property.value = replace(property.value);
    }
    Object.defineProperties(copy, properties);
  }
}

/**
 * Returns `root` with each key of `values` replaced by its value. `containers` are those in `root`
 * and in the values. Only the containers that change are copied. None is modified, because the
 * program may still use it, for example as a cache of promises.
 */
export function withValues(
  root: object,
  containers: Iterable<object>,
  values: ReadonlyMap<unknown, unknown>,
): unknown {
  const holders = new Map<unknown, object[]>();
  for (const container of containers) {
    for (const part of objectsIn(container)) {
      const known = holders.get(part);
      if (known === undefined) holders.set(part, [container]);
      else known.push(container);
    }
  }
  const changed = new Set(values.keys());
  const copies = new Map<unknown, object>();
  // The loop also visits what it adds, so it climbs from each replaced value to the root.
  for (const part of changed) {
    for (const holder of holders.get(part) ?? []) {
      if (!copies.has(holder)) copies.set(holder, emptyLike(holder));
      changed.add(holder);
    }
  }
  const replace = (part: unknown): unknown => {
    const value = values.has(part) ? values.get(part) : part;
    return copies.get(value) ?? value;
  };
  for (const [original, copy] of copies) fill(copy, original as object, replace);
  return replace(root);
}
