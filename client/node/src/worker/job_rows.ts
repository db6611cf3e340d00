// The rows of a job that a worker holds: from its hand-out, the cache and the server.

import { readSteps } from '../client/calls/steps';
import {
  type Job as JobMessage,
  ResultFormat,
  type Step,
  StepKind,
} from '../generated/holdfast/v1/job';
import { type Change, type StepKeeper, type StepState, isEmpty } from '../job/workflow/keeper';
import { describeError } from '../model/error_text';
import { Unfinished } from '../model/verdicts';
import type { HeldJob, Holder } from './held_job';
import { extend } from './row_cache';

export class JobRows implements StepKeeper {
  private readonly known: StepState;
  /** How many rows go into the cache. 0: they all fit into a hand-out. */
  private cacheable = 0;

  constructor(
    private readonly held: HeldJob,
    private readonly message: JobMessage,
    private readonly holder: Holder,
  ) {
    const { resendChildren = false, logMicros = 0n } = message;
    this.known = {
      rows: [],
      nowMicros: logMicros,
      clockMicros: logMicros,
      hasKey: Boolean(message.dedupKey),
      resendsChildren: resendChildren,
    };
  }

  state(): StepState {
    return this.known;
  }

  /** Call it before the handler, unless the job has no rows. */
  async load(): Promise<void> {
    const { steps = [], stepsOffset = 0 } = this.message;
    const isWhole = stepsOffset === 0 && steps.length > 0;
    const rows = isWhole ? steps : await this.readMissing(steps, stepsOffset);
    if (!isWhole) this.cacheable = rows.length;
    this.append(rows);
    this.held.job.isReplaying = true;
    if (rows[0]?.kind !== StepKind.RESTART) return;
    const { format, value = Buffer.alloc(0) } = rows[0].result ?? {};
    const json = format === ResultFormat.TEXT ? JSON.stringify(String(value)) : !format && 'null';
    Object.assign(this.held.job, { body: json ? Buffer.from(json) : value });
  }

  /** For a job that will run again. */
  remember(): void {
    if (this.cacheable === 0) return;
    this.holder.rowCache.put(this.held.job.id, this.known.rows.slice(0, this.cacheable));
  }

  async exchange(change: Change): Promise<void> {
    const { known, held } = this;
    const { steps, readsBack } = change;
    if (!isEmpty(change)) {
      const count = await this.holder.addSteps(held, change);
      if (steps.some(({ kind }) => kind === StepKind.VALUE))
        held.job.countedFailures = held.job.countedLosses = 0;
      if (!readsBack && count === known.rows.length + steps.length) {
        // No timer is running, so this time puts the rows in the same order as their real one.
        for (const row of steps) row.logMicros = known.nowMicros;
        this.append(steps);
        return;
      }
    }
    try {
      this.append(await this.read(known.rows.length));
    } catch (cause) {
      throw new Unfinished(`the job's steps could not be read: ${describeError(cause).message}`, {
        cause,
      });
    }
  }

  isLastAttempt(): Promise<boolean> {
    return this.holder.rules.isLastAttempt(this.held.job);
  }

  private async readMissing(last: Step[], offset: number): Promise<Step[]> {
    const cached = this.holder.rowCache.take(this.held.job.id);
    const from = cached.length - 1;
    const rows =
      from < 0
        ? undefined
        : (extend(cached, last, offset) ?? extend(cached, await this.read(from), from));
    return rows ?? this.read(0);
  }

  private async read(offset: number): Promise<Step[]> {
    const { rows, logMicros } = await readSteps(
      this.holder.service,
      BigInt(this.held.job.id),
      offset,
    );
    this.known.clockMicros = logMicros;
    return rows;
  }

  private append(rows: Step[]): void {
    const { known } = this;
    for (const row of rows) known.rows.push(row);
    const { logMicros = 0n } = rows.at(-1) ?? {};
    if (logMicros > known.nowMicros) known.nowMicros = logMicros;
  }
}
