// The result of one `job.step`: from its row, or from an error that is not stored yet.

import * as rules from '../../model/rules';
import { type Step, StepKind } from '../../generated/holdfast/v1/job';
import { Bury } from '../../model/verdicts';
import { cut } from '../attempt_notes';
import { FAILURE_MESSAGE_BYTES_MAX } from '../../model/limits';
import { excuseRejections } from './abandoned_branches';
import { textOf } from './fold';
import { jsonRow } from './history';
import type { Run } from './run';
import {
  type StoredError,
  isRegistered,
  parseStoredError,
  rebuild,
  toStoredError,
} from './step_errors';
import { kickCommand } from './step_names';
import { AT_ONCE, type Position, type Thrown, Work, atRow } from './wait';

/** Orders new errors among themselves, and after the stored ones. */
let lastTie = 2 ** 20;

export class LocalStep extends Work {
  /** The name that the handler went on to after its error, in this run or an earlier one. */
  next = '';
  /** Its rebuilt error differs in a way that nothing watches, so it may mislead the handler. */
  isApproximate = false;
  /**
   * Its error reaches only the steps that await it. The run would otherwise wait for them forever.
   */
  isHidden = false;
  private thrown: (Thrown & { position: Position }) | undefined;
  /** Taken before the handler can change the error. */
  private described: StoredError | undefined;
  private value: unknown;

  constructor(
    name: string,
    private readonly run: Run,
  ) {
    super(name);
    const stored = run.history.steps.get(name);
    if (stored?.end?.kind !== StepKind.ERROR) return;
    const error = parseStoredError(textOf(stored.end));
    this.next = error.next ?? '';
    this.isApproximate = !(error.whole || error.watched) || !isRegistered(error);
    const rebuilt = rebuild(error, (field) => this.missed(field));
    this.thrown = { error: rebuilt, position: [error.at ?? stored.endAt, 0, stored.endAt] };
  }

  /** False: the step runs again in each replay until it succeeds. */
  get keepsError(): boolean {
    return this.run.history.fold.notes.get(this.name) !== rules.UNSTORED_NOTE;
  }

  /** For a replay that its rebuilt error does not serve. */
  burial(why: string): Bury {
    return new Bury(rules.misledAdvice(why, kickCommand(this.run.job.id, this.name)));
  }

  /** The error comes after all rows that the run knows. */
  fail(error: unknown): void {
    this.described = toStoredError(error);
    this.thrown = { error, position: [this.run.history.state.rows.length, 0, ++lastTie] };
  }

  /** For an error that ends the attempt, and says nothing about the step. */
  interrupt(error: unknown): void {
    this.thrown = { error, position: AT_ONCE };
    this.run.turns.changed();
  }

  hide(error: unknown): void {
    this.isHidden = true;
    this.interrupt(error);
  }

  /** REQUIRES: `fail` was called. */
  errorRow(): Step {
    const error = {
      ...(this.described as StoredError),
      next: this.next,
      at: this.thrown?.position[0],
    };
    if (!isRegistered(error)) {
      const detail = `The step '${this.name}' threw ${error.type}, which was not passed to registerErrors.`;
      this.run.job.logWarning('step_error_class_unknown', detail);
    }
    const failure = { type: error.type, message: cut(error.message, FAILURE_MESSAGE_BYTES_MAX) };
    return { ...jsonRow(StepKind.ERROR, this.name, error), failure };
  }

  position(): Position | undefined {
    const stored = this.run.history.steps.get(this.name);
    return this.thrown?.position ?? (stored?.end && atRow(stored.endAt));
  }

  read(): unknown {
    if (this.thrown !== undefined) throw this.thrown.error;
    return (this.value ??= this.run.resultOf(this.run.history.steps.get(this.name)?.end as Step));
  }

  failure(): Thrown | undefined {
    return this.isHidden ? undefined : this.thrown;
  }

  hasSucceeded(): boolean {
    return this.thrown === undefined && this.position() !== undefined;
  }

  resets(): string[] {
    return this.run.history.steps.has(this.name) ? [this.name] : [];
  }

  /** Buries the job. After the run, middleware and error reporters may read anything. */
  private missed(field: string): void {
    const { run } = this;
    if (run.job.unwind === undefined || run.job.suspended) return;
    const why = `the handler has read '${field}' of the error of the step '${this.name}'`;
    const burial = run.fail(this.burial(`${why}, but a replay lacks that field`));
    excuseRejections([burial]);
    run.abandon();
    throw burial;
  }
}
