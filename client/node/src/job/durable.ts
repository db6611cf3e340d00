// One run of a workflow's handler: replays the stored steps, and collects what is still to do.
//
//   running ──awaits an unfinished call, sleeps, or returns with unfinished calls──▶ suspended
//      └─────the handler ends in any other way─────────────────────────────────────▶ over
//
// The suspension is a mark on the job, which wins over all that the handler does later. This file
// runs where the handler does, so it reaches the server only through a StepKeeper.

import { AsyncLocalStorage } from 'node:async_hooks';
import { type CallOptions, digestOf, nextRound, overflow, toCallSetup, toChildSpec } from './calls';
import { ChildFailed, burial, isFailure } from './child_failed';
import { toBody } from '../model/codec';
import { type Span, toDuration, toWaitMs } from '../model/duration';
import type { Child } from '../generated/holdfast/v1/settle';
import { ResultFormat, type Step, StepKind } from '../generated/holdfast/v1/job';
import { CallHandle, type HandleOwner, ignore, never } from './handle';
import { dataOf, toItems } from '../model/item';
import type { Job } from './job';
import { decodeResult, encodeResult } from '../model/results';
import { StepNames, type StoredStep, fold, toStepName } from './step_names';
import { toFunction, toText } from '../model/values';
import { Bury, type Suspension, Unfinished, singleErrors, verdictIn } from '../model/verdicts';

/** A job's rows of steps on the server. */
export interface StepKeeper {
  /** The rows that were read or added. Throws where workflows cannot run. */
  storedSteps(): readonly Step[];
  /** Rejects with the error that must end the attempt. */
  storeStep(step: Step): Promise<void>;
  /** Learns of the mark at once, even if running steps delay the end of the run. */
  marked?(suspension: Suspension): void;
}

/** Leaves room for a counter and an index. */
const QUEUE_IN_NAME_MAX = 180;

/** The run whose step is executing. Async hooks slow down all promises, so it is often disabled. */
const insideStep = new AsyncLocalStorage<Durable>();
let stepsInProcess = 0;

export class Durable implements HandleOwner {
  isOver = false;
  private readonly stored: Map<string, StoredStep>;
  private rowCount: number;
  private readonly names = new StepNames();
  private readonly unfinished: Child[] = [];
  /** One for each failed call or map, in order. */
  private readonly failures: ChildFailed[] = [];
  /** The failures that were passed to the handler, each with the `actions` until then. */
  private readonly deliveries = new Map<ChildFailed, number>();
  /** Counts calls, steps, sleeps and awaits. A later one shows that the handler has survived. */
  private actions = 0;
  private runningSteps = 0;
  private onIdle: (() => void) | undefined;
  /** Ends the attempt, even if the handler catches it. */
  private fatal: Error | undefined;

  constructor(
    private readonly job: Job,
    private readonly keeper: StepKeeper,
  ) {
    const rows = keeper.storedSteps();
    this.stored = fold(rows);
    this.rowCount = rows.length;
  }

  call<R>(queue: string, data: unknown, options: CallOptions | undefined): CallHandle<R> {
    return this.add('call', queue, [data], options);
  }

  map<R>(queue: string, items: unknown, options: CallOptions | undefined): CallHandle<R[]> {
    return this.add('map', queue, items, options);
  }

  step<R>(given: string, work: () => R | PromiseLike<R>): Promise<R> {
    if (!this.begin('job.step')) return never();
    toFunction(work, 'the second argument of step');
    const name = this.claim(toStepName(given, 'name'), true);
    const end = this.stored.get(name)?.end;
    if (end !== undefined) return Promise.resolve(this.valueOf(end) as R);
    if (this.job.cancellation.reason !== undefined) throw this.job.cancellation.reason;
    const promise: Promise<R> = this.runStep(name, work).then(
      (row) => this.valueOf(row) as R,
      (error: unknown) => {
        // The handler may never reach its `await` of this promise.
        if (this.isOver || this.fatal !== undefined) promise.catch(ignore);
        throw error;
      },
    );
    return promise;
  }

  sleep(duration: Span, given: string | undefined): Promise<void> {
    if (!this.begin('job.sleep')) return never();
    const delay = toDuration(toWaitMs(duration, 'duration'));
    const name = this.claim(toStepName(given ?? 'sleep', 'name'), given !== undefined);
    if (this.stored.get(name)?.end !== undefined) return Promise.resolve();
    if (this.unfinished.length > 0) this.suspendForCalls();
    else this.suspend({ kind: 'suspend', delay, steps: [{ kind: StepKind.SLEEP, name, delay }] });
    if (this.fatal !== undefined) throw this.fatal;
    return never();
  }

  awaited(isFinished: boolean): void {
    if (!this.begin('awaiting a call') || isFinished) return;
    this.suspendForCalls();
    if (this.fatal !== undefined) throw this.fatal;
  }

  delivered(failure: ChildFailed): void {
    if (!this.deliveries.has(failure)) this.deliveries.set(failure, this.actions);
  }

  refuseInStep(what: string): void {
    if (insideStep.getStore() !== this) return;
    throw new TypeError(
      `${what} is not allowed inside a step, because a replay would skip it; move it out of the step`,
    );
  }

  /** For a handler that has returned or is suspended. Ends as the run does. */
  async returned(result: unknown): Promise<unknown> {
    if (this.job.suspended || verdictIn(result) === undefined) {
      while (this.runningSteps > 0) await new Promise<void>((resolve) => (this.onIdle = resolve));
      if (!this.isOver && !this.fatal && this.unfinished.length > 0) this.suspendForCalls();
    }
    await this.end();
    if (this.job.suspended) return undefined;
    if (this.fatal !== undefined) throw this.fatal;
    const [first, ...others] = this.failures.filter((failure) => !this.deliveries.has(failure));
    if (first === undefined || verdictIn(result) !== undefined) return result;
    throw burial(first, [first, ...others]);
  }

  /** For a handler that has thrown. Ends as the run does. */
  async threw(error: unknown): Promise<unknown> {
    if (this.job.suspended || this.fatal !== undefined) return this.returned(undefined);
    await this.end();
    const thrown = singleErrors(error);
    if (!thrown.every((one) => one instanceof ChildFailed) || thrown[0] === undefined) throw error;
    // Promise.all takes all failures and throws only the first. Nothing survives the others.
    const uncaught = this.failures.filter(
      (failure) =>
        (this.deliveries.get(failure) ?? this.actions) === this.actions ||
        thrown.some((one) => one.failures === failure.failures),
    );
    throw burial(thrown[0], uncaught);
  }

  /** Waits for the running steps, which the next attempt would repeat, until the job's signal. */
  private async end(): Promise<void> {
    this.isOver = true;
    if (this.runningSteps === 0 || this.job.signal.aborted) return;
    await new Promise<void>((resolve) => {
      this.onIdle = resolve;
      this.job.signal.addEventListener('abort', () => resolve(), { once: true });
    });
  }

  /** False: the run is over, so the action must do nothing. */
  private begin(what: string): boolean {
    this.refuseInStep(what);
    if (this.isOver) return false;
    if (this.fatal !== undefined) throw this.fatal;
    this.actions += 1;
    return true;
  }

  /** A counter follows timing, so it would swap the results of concurrent branches. */
  private claim(name: string, isExplicit: boolean): string {
    if (!isExplicit || !this.names.has(name)) return this.names.claim(name);
    throw (this.fatal = new Unfinished(
      `the name '${name}' is used twice in one run; each step, call, map and sleep needs a ` +
        "distinct name, so put the loop's index or the item's id into the name",
    ));
  }

  private add<R>(
    how: 'call' | 'map',
    given: string,
    items: unknown,
    options: CallOptions | undefined,
  ): CallHandle<R> {
    if (!this.begin(`job.${how}`)) return new CallHandle(this);
    const { job } = this;
    const queue = toText(given, 'queue');
    const setup = toCallSetup(job, options);
    const isNamed = setup.name !== undefined;
    const name = this.claim(setup.name ?? queue.slice(0, QUEUE_IN_NAME_MAX), isNamed);
    const children: Child[] = [];
    const ends: Step[] = [];
    for (const item of toItems(items)) {
      const index = children.length + ends.length;
      const step = how === 'call' ? name : this.claim(`${name}[${index}]`, isNamed);
      const { call, end } = this.stored.get(step) ?? {};
      if (end !== undefined) {
        // A replay needs no more than the body, and only to compare it.
        if (!isNamed && call?.digest) {
          this.compare(call, digestOf(toBody(dataOf(item), job.encoder.codec)));
        }
        ends.push(end);
        continue;
      }
      const spec = toChildSpec(job, queue, item, setup);
      const digest = isNamed ? '' : digestOf(spec.body);
      if (call !== undefined) this.compare(call, digest);
      const [resend, { waitOnFailure }] = [call !== undefined, setup];
      children.push({
        step,
        queue: call?.queue ?? queue,
        job: spec,
        digest,
        resend,
        waitOnFailure,
      });
    }
    // Only now, so that a map with a bad item adds nothing.
    for (const child of children) this.unfinished.push(child);
    if (children.length > 0) return new CallHandle(this);
    const read = (): R => {
      // An array with undefined could not be returned or passed on, because JSON has no such value.
      const values = ends.map((end) => this.valueOf(end) ?? null);
      return (how === 'call' ? values[0] : values) as R;
    };
    return new CallHandle(this, read, this.failureIn(ends, queue));
  }

  private compare({ name = '', digest: stored }: Step, digest: string): void {
    if (!stored || !digest || stored === digest) return;
    throw (this.fatal = new Unfinished(
      `the step '${name}' was first called with other data; code outside steps must give the same ` +
        'data each time, so move what changes into a step, or give each call its own distinct name',
    ));
  }

  private failureIn(ends: readonly Step[], queue: string): ChildFailed | undefined {
    const all: ChildFailed[] = [];
    for (const end of ends) {
      if (!isFailure(end)) continue;
      all.push(new ChildFailed(end, this.stored.get(end.name ?? '')?.call?.queue ?? queue, all));
    }
    if (all[0] !== undefined) this.failures.push(all[0]);
    return all[0];
  }

  private valueOf({ name = '', result }: Step): unknown {
    const decoded = decodeResult(result, this.job.encoder.codec);
    if (decoded.resultLost === undefined) return decoded.result;
    throw (this.fatal ??= new Unfinished(`the step '${name}' has no value: ${decoded.resultLost}`));
  }

  private async runStep(name: string, work: () => unknown): Promise<Step> {
    this.runningSteps += 1;
    try {
      const result = encodeResult(await this.inside(work), this.job.encoder.codec);
      if (result.format === ResultFormat.LOST) {
        const why = `the value of the step '${name}' cannot be stored: ${String(result.value)}`;
        throw (this.fatal ??= new Bury(why));
      }
      if (this.job.ended) throw new Error(`the step '${name}' has outlived its handler`);
      const row = { kind: StepKind.VALUE, name, result };
      await this.keeper.storeStep(row).catch((error: unknown) => {
        throw (this.fatal ??= error as Error);
      });
      this.rowCount += 1;
      return row;
    } finally {
      if (--this.runningSteps === 0) this.onIdle?.();
    }
  }

  private async inside(work: () => unknown): Promise<unknown> {
    stepsInProcess += 1;
    try {
      // The inner `await` also puts a returned handle into the step's context.
      return await insideStep.run(this, async () => await work());
    } finally {
      if (--stepsInProcess === 0) insideStep.disable();
    }
  }

  /** Sets `fatal` instead if the calls cannot fit. The server checks only one round. */
  private suspendForCalls(): void {
    const refusal = overflow(this.unfinished, this.rowCount);
    if (refusal !== undefined) this.fatal = new Bury(refusal);
    else this.suspend({ kind: 'suspend', children: nextRound(this.unfinished) });
  }

  private suspend(suspension: Suspension): void {
    this.isOver = true;
    this.job.suspension = suspension;
    this.keeper.marked?.(suspension);
    this.job.unwind?.(undefined);
  }
}
