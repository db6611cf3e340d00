// Writes each warning to standard error, once for each queue.

import type { CallWarning } from '../generated/holdfast/v1/job';
import { WARNING_KINDS, type WarningCode } from './warning_table';

/**
 * Takes a warning that the library has found. `detail` is whole sentences, or empty.
 * @internal
 */
export type Warn = (code: WarningCode, queue: string, detail: string) => void;

const CODES_MAX = 200;
const QUEUES_MAX = 100;

/** @internal */
export function toWarning(code: WarningCode, queue: string, detail: string): CallWarning {
  return { code, queue, message: `${detail} ${WARNING_KINDS[code].text}`.trimStart() };
}

/** @internal */
export function toLine({ code = '', queue, message = '' }: CallWarning): string {
  return `${queue ? `queue ${queue}: ` : ''}${message} [${code}]`.replace(/\p{Cc}+/gu, ' ');
}

function write(warning: CallWarning): void {
  console.warn(`holdfast: warning: ${toLine(warning)}`);
}

/** @internal */
export class WarningLog {
  protected readonly silenced: ReadonlySet<string>;
  /** The queues, by code. One entry beyond a limit means that the log has mentioned that limit. */
  private readonly shown = new Map<string, Set<string>>();

  /** Both are codes, separated by commas, and have the same effect. */
  constructor(
    silenced = process.env.HOLDFAST_SILENCE_WARNINGS ?? '',
    accepted = process.env.HOLDFAST_ACCEPT ?? '',
  ) {
    this.silenced = new Set(`${silenced},${accepted}`.toLowerCase().match(/[^\s,]+/g));
  }

  readonly log: Warn = (code, queue, detail) => this.show(toWarning(code, queue, detail));

  show(warning: CallWarning): void {
    const { code = '', queue = '' } = warning;
    if (this.silenced.has(code)) return;
    let queues = this.shown.get(code);
    if (queues === undefined) {
      if (this.shown.size > CODES_MAX) return;
      this.shown.set(code, (queues = new Set()));
    }
    if (queues.has(queue) || queues.size > QUEUES_MAX) return;
    queues.add(queue);
    if (queues.size > QUEUES_MAX) {
      write({ code, message: 'Further warnings with this code are not shown.' });
    } else if (queues.size === 1 && this.shown.size > CODES_MAX) {
      write({ code, message: 'Warnings with further codes are not shown.' });
    } else {
      write(warning);
    }
  }
}
