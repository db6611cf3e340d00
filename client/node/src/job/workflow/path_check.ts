// Warns of a replay that has passed over a finished step or call, and has run another in its place.
// Merely adding or removing a step stays quiet.

import { JobOutcome, StepKind } from '../../generated/holdfast/v1/job';
import type { Run } from './run';

/** By first row: the steps and calls that have succeeded, and that the run has not used. */
function unusedSuccesses({ history, names }: Run): Map<number, string> {
  const unused = new Map<number, string>();
  for (const [name, { end }] of history.steps) {
    // The list of a map with keys may change, and other maps check theirs.
    if (names.has(name) || names.has(name.replace(/\[.*/, ''))) continue;
    const isDone = end?.kind === StepKind.END && end.outcome === JobOutcome.DONE;
    const row = history.fold.firstRows.get(name);
    if (row !== undefined && (isDone || end?.kind === StepKind.VALUE)) unused.set(row, name);
  }
  return unused;
}

/** For a run that has not failed. `hasEnded`: its handler has returned or restarted. */
export function warnIfLeftPath(run: Run, { hasEnded }: { hasEnded: boolean }): void {
  const unused = unusedSuccesses(run);
  if (unused.size === 0) return;
  const warn = (detail: string): void => run.job.logWarning('replay_left_path', detail);
  // The rows that the run has jumped over together with an unused success.
  const jumped = new Map<number, string>();
  let before = -1;
  for (const name of run.names.all()) {
    const stored = run.history.fold.firstRows.get(name);
    if (stored === undefined) continue;
    const row = Math.min(stored, run.storedRows);
    // The run has come back to the old path, so the name that jumped has replaced something.
    if (jumped.has(row)) return warn(jumped.get(row) as string);
    let passed: string | undefined;
    for (let i = before + 1; i < row; ++i) passed ??= unused.get(i);
    if (passed !== undefined) {
      const detail = `Job ${run.job.id} has run '${name}' instead of '${passed}'.`;
      if (hasEnded && row === run.storedRows) return warn(detail);
      for (let i = before + 1; i < row; ++i) jumped.set(i, detail);
    }
    before = Math.max(before, row);
  }
}
