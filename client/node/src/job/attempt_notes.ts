// The log lines and the progress of one attempt, and how they appear in its failure record.
//
// The renewal thread keeps a copy, because it sends the log, and fails the jobs of a blocked
// event loop.

import { FAILURE_STACK_BYTES_MAX } from '../model/limits';
import type { Relayed, Reported } from './progress';

const LOG_BYTES_MAX = 4_096;
const PROGRESS_BYTES_MAX = 200;

/** The whole characters that fit into so many bytes of UTF-8. */
export function cut(text: string, bytesMax: number): string {
  const bytes = Buffer.allocUnsafe(bytesMax);
  return bytes.toString('utf8', 0, bytes.write(text));
}

function progressPart({ fraction, text }: Reported): string {
  const percent = fraction === undefined ? '' : `${Math.round(fraction * 100)}%`;
  const words = [percent, cut(text, PROGRESS_BYTES_MAX)].filter(Boolean).join(' ');
  return words && `Last progress: ${words}`;
}

/** The last bytes of a log, after a mark if there were more. */
export function tailOf(log: string): string {
  const bytes = Buffer.from(log);
  let begin = Math.max(0, bytes.length - LOG_BYTES_MAX);
  // The further bytes of a character have the form 10xxxxxx.
  while ((bytes[begin] ?? 0) >> 6 === 2) begin += 1;
  return (begin > 0 ? '...\n' : '') + bytes.toString('utf8', begin);
}

function logPart(log: string): string {
  return log && `Log:\n${tailOf(log)}`;
}

export class AttemptNotes {
  progress: Reported | undefined;
  /** Undefined: the handler has not logged. */
  log: string | undefined;

  add(message: Relayed): void {
    if ('progress' in message) this.progress = message.progress;
    if (!('log' in message)) return;
    const log = this.log === undefined ? message.log : `${this.log}\n${message.log}`;
    // A character has at least one byte, so `tailOf` still sees that text was dropped.
    this.log = log.length > 2 * LOG_BYTES_MAX ? log.slice(-LOG_BYTES_MAX - 1) : log;
  }

  /** The stack of a FailureReport. Progress alone does not change it. */
  appendTo(stack: string): string {
    if (this.log === undefined) return stack;
    const parts = [this.progress && progressPart(this.progress), logPart(this.log)];
    const notes = parts.filter(Boolean).join('\n');
    const room = FAILURE_STACK_BYTES_MAX - Buffer.byteLength(`\n\n${notes}`);
    return [cut(stack, room).trimEnd(), notes].filter(Boolean).join('\n\n');
  }
}
