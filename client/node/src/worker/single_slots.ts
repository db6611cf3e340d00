// The slots of a worker whose handler gets one job at a time.

import { AsyncResource } from 'node:async_hooks';
import { describeError } from '../model/error_text';
import { isNoChild, runHandler } from '../job/handler';
import type { HeldJob } from './held_job';
import type { OneJob } from './loop_setup';
import type { PrefetchCheck } from './prefetch_check';
import { RunningJobs } from './running_jobs';
import type { Loop, Slots } from './slots';
import type { Verdict } from '../model/verdicts';
import { reportLost } from './work_reports';

/** A job whose steps cannot be read is handed out again after this delay. */
const NO_STEPS_MS = 1_000;

export class SingleSlots implements Slots {
  readonly running: RunningJobs<HeldJob>;
  private readonly waiting: HeldJob[] = [];
  /** Each job starts from the context that created the worker, whichever event starts the job. */
  private readonly context = new AsyncResource('holdfast.worker');

  constructor(
    private readonly loop: Loop,
    private readonly calls: OneJob,
    private readonly prefetched: PrefetchCheck,
  ) {
    this.running = new RunningJobs(loop.options, loop.options.report);
  }

  get jobs(): HeldJob[] {
    return [...this.running.active, ...this.waiting];
  }

  get isIdle(): boolean {
    return this.running.active.size === 0;
  }

  add(held: HeldJob): void {
    this.waiting.push(held);
    // All jobs of a message are known before a handler can block the event loop.
    queueMicrotask(() => this.pump());
  }

  cancelled(held: HeldJob): void {
    const place = this.waiting.indexOf(held);
    if (place < 0) this.loop.runs.drop(held);
    else for (const one of this.waiting.splice(place, 1)) this.loop.giveBack(one);
  }

  lost(held: HeldJob, why: string): void {
    if (this.running.active.has(held)) reportLost(this.loop.options.report, held, why);
    this.loop.runs.end(held, false);
  }

  room(others: number, most: number): number {
    const { concurrency, prefetch } = this.loop.options;
    const held = this.running.active.size + this.waiting.length + others;
    return Math.min(concurrency + prefetch, most) - held;
  }

  pump(): void {
    while (this.running.active.size < this.loop.options.concurrency) {
      const held = this.waiting.shift();
      if (held === undefined) return;
      if (held.isLost || held.wasTaken) this.loop.giveBack(held);
      else void this.run(held);
    }
  }

  tick(blockedMs: number): void {
    if (this.loop.options.prefetch > 0 && this.waiting[0])
      this.prefetched.waits(this.waiting[0].job);
    for (const held of this.running.tick(blockedMs)) {
      const { suspension, signal } = held.job;
      void this.loop.conclude(held, suspension ?? { kind: 'fail', error: signal.reason });
    }
  }

  stop(): void {
    for (const held of this.waiting.splice(0)) this.loop.giveBack(held);
  }

  /** Returns a verdict if the handler must not start. */
  private async loadSteps(held: HeldJob): Promise<Verdict | undefined> {
    const { job } = held;
    try {
      await held.rows.load();
    } catch (error) {
      const why = `its steps could not be read: ${describeError(error).message}`;
      const message = `${held.describe()} is given back, because ${why}`;
      this.loop.options.report({ kind: 'no_steps', message, job, error });
      return { kind: 'return', delayMs: NO_STEPS_MS };
    }
    return job.cancellation.reason === undefined ? undefined : { kind: 'return' };
  }

  private async run(held: HeldJob): Promise<void> {
    const { pool, report, rules } = this.loop.options;
    this.running.add(held);
    // The start of a child does not count toward the timeout. If it fails, the pool tries again.
    if (pool !== undefined) await pool.grow(this.running.active.size).catch(() => undefined);
    let verdict = rules.failureIfSpent(held.job);
    verdict ??= held.hasRows ? await this.loadSteps(held) : undefined;
    if (verdict === undefined) {
      held.job.keeper = held.rows;
      held.start();
      verdict = await this.context.runInAsyncScope(() => runHandler(this.calls.handler, held.job));
    }
    if (verdict.kind === 'fail' && isNoChild(verdict.error)) {
      const message = `${held.describe()} is given back: ${verdict.error.message}`;
      report({ kind: 'no_child', message, job: held.job });
      verdict = { kind: 'return' };
    }
    if (verdict.kind !== 'done' && verdict.kind !== 'bury') held.rows.remember();
    if (!held.decided) {
      if (held.wasTaken) this.running.reportStuck(held, 'it has returned, but too late');
      await this.loop.conclude(held, verdict);
    }
    this.running.delete(held);
    this.pump();
    this.loop.changed();
  }
}
