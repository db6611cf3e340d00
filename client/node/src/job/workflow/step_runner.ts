// Runs the functions of steps, and stores their results.
//
//   starting ──what led to it is stored──▶ running ──▶ ended ──▶ its value is stored
//                                                        └─────▶ its error gets a position
//
// One request is in flight at a time, and only a blocked handler starts one. So the run sees its
// results in the order of their rows, and steps that end together share a request.

import { AsyncLocalStorage } from 'node:async_hooks';
import { ResultFormat, type Step, StepKind } from '../../generated/holdfast/v1/job';
import { encodeResult } from '../../model/results';
import { Bury, orPostponed, verdictIn } from '../../model/verdicts';
import { toReport } from '../failures';
import { type Change, isEmpty } from './keeper';
import type { LocalStep } from './local_step';
import type { Outgoing } from './outgoing';
import type { PatchCheck } from './patch_check';
import type { Run } from './run';
import type { Thrown } from './wait';
import { clearTimeout, setTimeout } from '../../model/real_time';

/** With one more value, a request stays below the 1 MiB that proxies commonly allow. */
const BATCH_BYTES = 512 << 10;
const ROW_BYTES = 512;
/** The server wakes only suspended jobs, so a run with a running step has to ask for new rows. */
const POLL_MS_MIN = 50;
const POLL_MS_MAX = 1_000;

/** The run whose step is executing. Async hooks slow down all promises, so it is often disabled. */
const insideStep = new AsyncLocalStorage<Run>();
let stepsInProcess = 0;

interface Ended {
  step: LocalStep;
  /** Undefined: it has thrown `error`. */
  row?: Step;
  error?: unknown;
}

export class StepRunner {
  /** The error of a step with attempts left. It fails the job without reaching the handler. */
  retried: Thrown | undefined;
  /**
   * The error of a step that the job's signal has cut short. The handler must not go on from it.
   */
  interrupted: Thrown | undefined;
  private readonly starting: { step: LocalStep; resume: () => void }[] = [];
  /** Includes those that are starting. */
  private running = 0;
  private readonly ended: Ended[] = [];
  private isExchanging = false;
  private poll: NodeJS.Timeout | undefined;
  private pollMs = POLL_MS_MIN;

  constructor(
    private readonly run: Run,
    private readonly outgoing: Outgoing,
    private readonly patches: PatchCheck,
  ) {}

  get isInside(): boolean {
    return stepsInProcess > 0 && insideStep.getStore() === this.run;
  }

  get isBusy(): boolean {
    return this.isExchanging || this.running + this.ended.length > 0;
  }

  /** Whether the job's cleanup would overtake a step if the lease ended now. */
  get holdsCleanup(): boolean {
    return this.running > 0 && this.run.history.fold.hasCleanup;
  }

  /** Never rejects. */
  async start(step: LocalStep, work: () => unknown, attempts: number): Promise<void> {
    const { run } = this;
    this.running += 1;
    run.job.isReplaying = false;
    run.turns.schedule();
    try {
      // Another branch may still reach a patch, so a doubtful step waits until all are blocked.
      if (this.isExchanging || this.outgoing.hasNews || this.patches.isOpen) {
        await new Promise<void>((resume) => this.starting.push({ step, resume }));
      }
      const obstacle = run.fatal ?? run.job.cancellation.reason;
      if (obstacle !== undefined) throw obstacle;
      const result = encodeResult(await this.inside(work), run.job.encoder.codec, 'items');
      if (result.format === ResultFormat.LOST) {
        const why = `the value of the step '${step.name}' cannot be stored: ${String(result.value)}`;
        throw run.fail(new Bury(why));
      }
      this.ended.push({ step, row: { kind: StepKind.VALUE, name: step.name, result } });
    } catch (thrown) {
      const error = orPostponed(thrown);
      // The handler must not undo anything because of it.
      if (!Object.is(error, thrown)) run.fail(error as Error);
      await this.failed(step, error, attempts);
    }
    this.running -= 1;
    run.turns.schedule();
  }

  /** For a blocked handler: starts the next request, if one is needed. REQUIRES: `isBusy`. */
  advance(): void {
    if (this.isExchanging) return;
    const { run } = this;
    const goesOn = !run.isOver && run.fatal === undefined;
    if (this.starting.length + this.ended.length > 0 || (goesOn && this.outgoing.hasWork)) {
      void this.exchange(() => this.storeNext());
    } else if (goesOn && this.poll === undefined && this.outgoing.expectsRows) {
      const waitMs = Math.max(POLL_MS_MIN, Math.min(this.pollMs, this.outgoing.msUntilWake));
      this.poll = setTimeout(() => void this.exchange(() => this.readNews()), waitMs).unref();
      this.pollMs = Math.min(2 * this.pollMs, POLL_MS_MAX);
    }
  }

  stopPolling(): void {
    clearTimeout(this.poll);
    this.poll = undefined;
  }

  /** REQUIRES: no request is in flight. */
  async store(change: Change): Promise<void> {
    const { job, history, keeper } = this.run;
    if (job.ended) throw new Error('a step has outlived its handler');
    change.readsBack =
      history.hasRunningTimer || change.steps.some(({ kind }) => kind === StepKind.TIMER);
    await keeper.exchange(change);
    history.catchUp();
  }

  private async exchange(request: () => Promise<void>): Promise<void> {
    this.stopPolling();
    this.isExchanging = true;
    await request();
    this.isExchanging = false;
    this.run.turns.changed();
  }

  private async readNews(): Promise<void> {
    // The next poll, or the suspension, makes up for a read that fails.
    await this.store({ steps: [], children: [], cancel: [] }).catch(() => undefined);
    const steps = this.outgoing.proofOfTime();
    if (steps.length === 0) return;
    await this.store({ steps, children: [], cancel: [] }).catch((error: unknown) =>
      this.run.fail(error as Error),
    );
  }

  private async storeNext(): Promise<void> {
    const { run, outgoing } = this;
    const [starting, ended] = [this.starting.splice(0), this.nextBatch()];
    const values = ended.flatMap(({ row }) => row ?? []);
    if (starting.length > 0 || (this.running > 0 && !run.isOver && outgoing.hasWork))
      this.patches.stopIfSkipped(starting.map(({ step }) => step));
    try {
      let change: Change = { steps: [], children: [], cancel: [] };
      if (run.fatal === undefined && (!run.isOver || starting.length > 0)) {
        // Without a running step, calls and timers can wait for the suspension.
        const startsWork = starting.length > 0 || (this.running > 0 && outgoing.hasWork);
        if (startsWork) change = outgoing.take({ resends: false });
        else if (values.length + run.history.pending.length > 0) change.steps = outgoing.takeRows();
      }
      change.steps.push(...values);
      if (!isEmpty(change)) await this.store(change);
      for (const { step, row, error } of ended) {
        if (row !== undefined) continue;
        step.fail(error);
        if (step.keepsError) outgoing.errors.add(step);
      }
    } catch (error) {
      const fatal = run.fail(error as Error);
      for (const { step } of ended) step.interrupt(fatal);
    }
    for (const { resume } of starting) resume();
  }

  /** Values, and then errors. A value that ended after an error must get a later position. */
  private nextBatch(): Ended[] {
    const { ended } = this;
    let count = 0;
    for (let bytes = 0; ended[count]?.row && bytes < BATCH_BYTES; ++count) {
      bytes += ROW_BYTES + (ended[count]?.row?.result?.value?.length ?? 0);
    }
    while (count < ended.length && !ended[count]?.row) count += 1;
    return ended.splice(0, count);
  }

  private async failed(step: LocalStep, error: unknown, attempts: number): Promise<void> {
    const { run } = this;
    const tries = 1 + (run.history.steps.get(step.name)?.failedTries ?? 0);
    const mayRetry = tries < attempts && (verdictIn(error)?.kind ?? 'fail') === 'fail';
    if (run.fatal !== undefined || run.job.cancellation.reason !== undefined) {
      this.interrupted ??= { error };
      if (this.patches.hasStopped) step.hide(error);
      else step.interrupt(error);
    } else if (this.retried !== undefined && this.retried.error === error) {
      // It has awaited the step that will be retried.
      step.hide(error);
    } else if (mayRetry && !(await run.keeper.isLastAttempt())) {
      const { type, message } = toReport(error, undefined);
      run.history.pending.push({
        kind: StepKind.ATTEMPT,
        name: step.name,
        failure: { type, message },
      });
      if (!run.isOver) this.retried = { error };
      run.abandon();
      step.hide(error);
    } else {
      this.ended.push({ step, error });
    }
  }

  private async inside(work: () => unknown): Promise<unknown> {
    stepsInProcess += 1;
    try {
      // The inner `await` also puts a returned handle into the step's context.
      return await insideStep.run(this.run, async () => await work());
    } finally {
      if (--stepsInProcess === 0) insideStep.disable();
    }
  }
}
