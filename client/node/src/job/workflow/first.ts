// The earliest of several results. The winner is stored, so it also survives new code and kicks.

import { StepKind } from '../../generated/holdfast/v1/job';
import { Unfinished } from '../../model/verdicts';
import type { WaitHandle } from './handle';
import { textOf } from './fold';
import { textRow } from './history';
import type { Run } from './run';
import { type Position, Wait, compare } from './wait';

export class First extends Wait {
  /** Those that can still win. */
  private candidates: Wait[];
  private isFinished = false;

  constructor(
    name: string,
    private readonly handles: readonly WaitHandle<unknown>[],
    private readonly run: Run,
  ) {
    super(name);
    this.candidates = handles.map(({ wait }) => wait);
    for (const wait of this.candidates) wait.join?.();
    const stored = run.history.steps.get(name)?.end;
    if (stored === undefined) return;
    const winner = textOf(stored);
    this.candidates = this.candidates.filter((wait) => wait.name === winner);
    if (this.candidates.length > 0) return;
    const why = `'${winner}' has won '${name}' in an earlier run, but is no longer among its handles`;
    throw run.fail(new Unfinished(`${why}; give each job.first and each of its handles a name`));
  }

  /** The waits whose end would decide `wait`. */
  static leavesOf(wait: Wait): Wait[] {
    return wait instanceof First ? wait.candidates.flatMap((one) => First.leavesOf(one)) : [wait];
  }

  position(): Position | undefined {
    return this.earliest()?.position;
  }

  read(): { winner: unknown; index: number } {
    const index = this.handles.findIndex(({ wait }) => wait === this.candidates[0]);
    return { winner: this.handles[index], index };
  }

  override finish(): void {
    if (this.isFinished) return;
    this.isFinished = true;
    const winner = this.earliest()?.wait as Wait;
    this.candidates = [winner];
    winner.finish?.();
    for (const { wait } of this.handles) if (wait !== winner) wait.lose();
    const { steps, pending } = this.run.history;
    if (!steps.get(this.name)?.end) pending.push(textRow(StepKind.CHOICE, this.name, winner.name));
    this.run.turns.changed();
  }

  override lose(): void {
    for (const wait of this.candidates) wait.lose();
  }

  private earliest(): { wait: Wait; position: Position } | undefined {
    let best;
    for (const wait of this.candidates) {
      // A receive may have lost another race meanwhile.
      wait.join?.();
      const position = wait.position();
      if (position && (!best || compare(position, best.position) < 0)) best = { wait, position };
    }
    return best;
  }
}
