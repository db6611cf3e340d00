// Describes anything that a handler can throw, with its causes.

import { inspect, types } from 'node:util';

/** @internal */
export interface ErrorText {
  /** Empty if what was thrown is not an error, like `stack`. */
  type: string;
  message: string;
  stack: string;
}

const ERRORS_MAX = 20;
/** Short stacks leave room for all members of an AggregateError in a failure record. */
const MEMBER_FRAMES_MAX = 3;

/** @internal */
export function isError(value: unknown): value is Error {
  return value instanceof Error || types.isNativeError(value);
}

/**
 * Leaves out nested objects, which often hold requests with their credentials.
 * @internal
 */
export function toMessage(value: unknown): string {
  const text =
    typeof value === 'string' ? value : inspect(value, { depth: 0, breakLength: Infinity });
  // The program has lost the object already, as in `new Error(object)`.
  return text.replaceAll('[object Object]', '(an object that was converted to a string)');
}

/** The errors inside an AggregateError or a SuppressedError. */
function membersOf(error: Error): unknown[] {
  if ('suppressed' in error && 'error' in error) return [error.error, error.suppressed];
  if (!('errors' in error) || !Array.isArray(error.errors)) return [];
  const members = (error.errors as unknown[]).slice(0, ERRORS_MAX);
  return error.name === 'AggregateError' ? members : members.filter(isError);
}

function typeOf(error: Error): string {
  return toMessage(error.name === 'Error' ? error.constructor.name : error.name);
}

/** An AggregateError often has no message of its own, so its members' are added. */
function messageOf(error: Error, seen: Set<unknown>): string {
  const own = toMessage(error.message);
  if (seen.has(error) || seen.size >= ERRORS_MAX) return own;
  seen.add(error);
  const members = membersOf(error).map((member) =>
    isError(member) ? `${typeOf(member)}: ${messageOf(member, seen)}` : toMessage(member),
  );
  return members.length === 0 ? own : `${own} [${members.join('; ')}]`.trim();
}

function stacksOf(error: unknown, label: string, frames: number, seen: Set<unknown>): string[] {
  if (seen.has(error) || seen.size >= ERRORS_MAX) return [];
  seen.add(error);
  if (!isError(error)) return [label + toMessage(error)];
  let frame = 0;
  const lines = toMessage(error.stack || error.message)
    .split('\n')
    .filter((line) => !/^\s+at /.test(line) || ++frame <= frames);
  return [
    label + lines.join('\n'),
    ...membersOf(error).flatMap((one) => stacksOf(one, 'Contains: ', MEMBER_FRAMES_MAX, seen)),
    ...(error.cause === undefined ? [] : stacksOf(error.cause, 'Caused by: ', frames, seen)),
  ];
}

/**
 * Never throws.
 * @internal
 */
export function describeError(error: unknown): ErrorText {
  try {
    if (!isError(error)) return { type: '', message: toMessage(error), stack: '' };
    const stack = stacksOf(error, '', Infinity, new Set()).join('\n');
    return { type: typeOf(error), message: messageOf(error, new Set()), stack };
  } catch {
    return { type: '', message: 'the error could not be printed', stack: '' };
  }
}
