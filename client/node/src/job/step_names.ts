// The names of a workflow's steps, and what the stored rows say about each name.

import { type Step, StepKind } from '../generated/holdfast/v1/job';
import { STEP_NAME_BYTES_MAX } from '../model/limits';
import { show, toText } from '../model/values';

/** A step with a `call` and no `end` is open. */
export interface StoredStep {
  call: Step | undefined;
  /** The row that decides the step: a VALUE, an END or a SLEEP. */
  end: Step | undefined;
}

export function fold(rows: readonly Step[]): Map<string, StoredStep> {
  const steps = new Map<string, StoredStep>();
  for (const row of rows) {
    const { kind, name = '' } = row;
    const decides = kind === StepKind.VALUE || kind === StepKind.END || kind === StepKind.SLEEP;
    if (kind === StepKind.RESET) steps.delete(name);
    if (!decides && kind !== StepKind.CALL) continue;
    let step = steps.get(name);
    if (step === undefined) steps.set(name, (step = { call: undefined, end: undefined }));
    if (decides) step.end ??= row;
    else step.call ??= row;
  }
  return steps;
}

export function toStepName(value: unknown, what: string): string {
  const name = toText(value, what);
  if (/^[ -~\x80-\uffff]+$/.test(name)) return name;
  throw new TypeError(`${what}: ${show(name)} is empty or has a control character`);
}

/** The names that one run of a handler has used. */
export class StepNames {
  /** For each name, the last counter that was tried with it. */
  private readonly used = new Map<string, number>();

  has(name: string): boolean {
    return this.used.has(name);
  }

  /** Returns the first unused one of NAME, NAME#2, NAME#3 and so on. */
  claim(wanted: string): string {
    let name = wanted;
    let counter = this.used.get(wanted);
    if (counter !== undefined) {
      while (this.used.has(name)) name = `${wanted}#${++counter}`;
      this.used.set(wanted, counter);
    }
    if (Buffer.byteLength(name) > STEP_NAME_BYTES_MAX) {
      throw new TypeError(`name: ${show(name)} has more than ${STEP_NAME_BYTES_MAX} bytes`);
    }
    this.used.set(name, 1);
    return name;
  }
}
