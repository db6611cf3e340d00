// The server's checks of single fields. Each throws an InvalidField for a value that it rejects.

import { describe, fromDuration } from './duration';
import type { Duration } from '../generated/google/protobuf/duration';
import { GROUP_BYTES_MAX, ITEMS_MAX } from './limits';

export type Range = readonly [minMs: number, maxMs: number];

const NAME = /^[\w+/;.$()][\w+/;.$()-]{0,199}$/;

/** Not a HoldfastError, because child processes run these checks and do not load gRPC. */
export class InvalidField extends Error {
  constructor(
    /** As the .proto files spell it. */
    readonly field: string,
    readonly why: string,
  ) {
    super(`${field}: ${why}`);
  }
}

export function name(field: string, text = ''): void {
  if (NAME.test(text)) return;
  const rule = 'needs 1 to 200 of A-Z a-z 0-9 - + / ; . $ _ ( ), not starting with -';
  throw new InvalidField(field, `"${text}" ${rule}`);
}

export function between(field: string, value: number, min: number, max: number, unit = ''): void {
  if (value < min || value > max)
    throw new InvalidField(field, `${value}${unit} is outside of ${min}..${max}`);
}

/** Unset and 0 mean the default. */
export function span(field: string, duration: Duration | undefined, [minMs, maxMs]: Range): void {
  const ms = fromDuration(duration);
  if (ms === 0 || (ms >= minMs && ms <= maxMs)) return;
  throw new InvalidField(
    field,
    `${describe(ms)} is outside of ${describe(minMs)}..${describe(maxMs)}`,
  );
}

export function ids(field: string, list: (bigint | undefined)[] = [], suffix = ''): void {
  between(field, list.length, 1, ITEMS_MAX, ' items');
  const zero = list.findIndex((id) => !id);
  if (zero >= 0) throw new InvalidField(`${field}[${zero}]${suffix}`, 'is 0');
}

export function groupLength(field: string, text = ''): void {
  between(field, Buffer.byteLength(text), 0, GROUP_BYTES_MAX, ' bytes');
}

export function printable(field: string, text = ''): void {
  const isControl = (byte: number): boolean => byte < 0x20 || byte === 0x7f;
  if (Buffer.from(text).some(isControl)) throw new InvalidField(field, 'has a control character');
}
