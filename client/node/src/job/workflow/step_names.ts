// The names of a workflow's steps.

import * as rules from '../../model/rules';
import { STEP_NAME_BYTES_MAX } from '../../model/limits';
import { show, toText } from '../../model/values';

export function toStepName(value: unknown, what: string): string {
  const name = toText(value, what);
  if (/^[ -~\x80-\uffff]+$/.test(name)) return name;
  throw new TypeError(`${what}: ${show(name)} is empty or has a control character`);
}

/** The command that makes a job forget a failure or a patch. */
export function kickCommand(jobId: number, name: string): string {
  const word = /^[\w./:@-]+$/.test(name) ? name : `'${name.replaceAll("'", "'\\''")}'`;
  return rules.kickCommand(String(jobId), word);
}

/** By name and counter. Each replay would otherwise build and hash all these strings again. */
const numberedNames = new Map<string, string[]>();
const NUMBERED_MAX = 50_000;
let numberedCount = 0;

function numbered(name: string, counter: number): string {
  const known = numberedNames.get(name)?.[counter];
  if (known !== undefined) return known;
  if (++numberedCount % NUMBERED_MAX === 0) numberedNames.clear();
  const names = numberedNames.get(name) ?? [];
  numberedNames.set(name, names);
  return (names[counter] = `${name}#${counter}`);
}

/** The names that one run of a handler has used. */
export class StepNames {
  /** For each name, the last counter that was tried with it. */
  private readonly used = new Map<string, number>();

  has(name: string): boolean {
    return this.used.has(name);
  }

  /** In the order of their first use. */
  all(): Iterable<string> {
    return this.used.keys();
  }

  /** Undoes `claim(wanted)`, which has returned `name`. */
  free(name: string, wanted: string): void {
    this.used.set(wanted, 1);
    this.used.delete(name);
  }

  /** Returns the first unused one of NAME, NAME#2, NAME#3 and so on. */
  claim(wanted: string): string {
    let name = wanted;
    let counter = this.used.get(wanted);
    if (counter !== undefined) {
      do name = numbered(wanted, ++counter);
      while (this.used.has(name));
      this.used.set(wanted, counter);
    }
    if (3 * name.length > STEP_NAME_BYTES_MAX && Buffer.byteLength(name) > STEP_NAME_BYTES_MAX) {
      throw new TypeError(`name: ${show(name)} has more than ${STEP_NAME_BYTES_MAX} bytes`);
    }
    this.used.set(name, 1);
    return name;
  }
}
