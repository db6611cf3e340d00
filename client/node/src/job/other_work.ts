// Recognizes work that is not a promise: lazy sequences, child processes and pipes.
//
// One-line handlers return objects by accident, such as a logger that is a stream. So each check
// is narrow, and anything else counts as a plain value.

import { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { Readable, Stream, type Writable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { types } from 'node:util';
import { warnOnce } from '../model/options';
import { tagOf } from '../model/values';
import { Unfinished } from '../model/verdicts';

export function hasMethod(value: object, name: string): boolean {
  // A proxy, such as a mock, may return a function for a name that it does not have.
  return name in value && typeof (value as Record<string, unknown>)[name] === 'function';
}

function notRun(what: string, advice: string): Unfinished {
  return new Unfinished(`the handler returned ${what}, whose code has not run; ${advice}`);
}

/** The error for a sequence whose code runs only when somebody reads it. */
export function ifLazyIterator(value: object): Unfinished | undefined {
  if (!hasMethod(value, 'next') || !hasMethod(value, 'return')) return undefined;
  // By its methods, because compilers turn generators into plain objects.
  if (hasMethod(value, 'throw')) return notRun('a generator', 'remove the *');
  return tagOf(value) === 'Iterator Helper' ? notRun('an iterator', 'add toArray()') : undefined;
}

/** Not a Subject or a connectable one, which run without a subscriber. */
function isColdObservable(value: object): boolean {
  const has = (name: string): boolean => hasMethod(value, name);
  return has('subscribe') && has('pipe') && has('forEach') && !has('next') && !has('connect');
}

/** As `Readable.from` and operators such as `map` create it. */
function isUnreadSequence(value: object): boolean {
  if (!(value instanceof Readable) || value.constructor !== Readable) return false;
  const isSequence = value.readableObjectMode && Object.hasOwn(value, '_destroy');
  return isSequence && value.readable && value.readableFlowing === null && !value.readableDidRead;
}

/** The same for an Observable or a stream. */
export function ifLazyStream(value: object): Unfinished | undefined {
  if (isColdObservable(value)) return notRun('an Observable', 'pass it to lastValueFrom');
  return isUnreadSequence(value) ? notRun('a stream', 'add toArray()') : undefined;
}

/** Throws for an async function. Another may be harmless, like one that ends a subscription. */
export function checkFunction(value: unknown): void {
  if (types.isAsyncFunction(value) || types.isGeneratorFunction(value)) {
    throw notRun('a function', 'call it');
  }
  warnOnce('a handler returned a function, which the worker does not call; the job counts as done');
}

/** A child that the program has killed or unreferenced is no longer work of the job. */
function isRunning(child: ChildProcess): boolean {
  const { _handle: handle } = child as { _handle?: { hasRef?: () => boolean } | null };
  const hasEnded = child.exitCode !== null || child.signalCode !== null;
  return !hasEnded && !child.killed && handle?.hasRef?.() !== false;
}

async function endOfChild(child: ChildProcess): Promise<void> {
  // The child would block when a pipe that nobody reads is full.
  for (const output of [child.stdout, child.stderr]) {
    if (output?.readableFlowing === null) output.resume();
  }
  await once(child, 'exit');
  if (child.exitCode === 0) return;
  const how = child.signalCode ?? `the exit code ${String(child.exitCode)}`;
  throw new Error(`the child process ${child.spawnfile} ended with ${how}`);
}

/** The streams of HTTP and of the package readable-stream do not extend Node's Writable. */
function isWritable(value: object): value is Writable {
  return value instanceof Stream && hasMethod(value, 'write');
}

/** `pipe` leaves no other trace on its destination than this listener. */
function pipesInto(stream: Writable): unknown[] {
  return stream.listeners('unpipe').filter(({ name }) => name === 'onunpipe');
}

/** Waits only for the present sources, because the stream may be shared and stay open. */
async function endOfPipes(stream: Writable): Promise<void> {
  const pipes = pipesInto(stream);
  const errors: unknown[] = [];
  const note = (error: unknown): void => void errors.push(error);
  stream.on('error', note);
  try {
    while (pipesInto(stream).some((pipe) => pipes.includes(pipe))) await once(stream, 'unpipe');
    if (errors.length > 0) throw errors[0];
    if (stream.writableEnded || stream.destroyed) await finished(stream, { readable: false });
  } finally {
    stream.off('error', note);
  }
}

/** For a running child process or the destination of a pipe: a promise for its end. */
export function endOf(value: object): Promise<void> | undefined {
  if (value instanceof ChildProcess) return isRunning(value) ? endOfChild(value) : undefined;
  if (!isWritable(value) || pipesInto(value).length === 0) return undefined;
  const isStandard = value === process.stdout || value === process.stderr;
  return isStandard || value.destroyed ? undefined : endOfPipes(value);
}
