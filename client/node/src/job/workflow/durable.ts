// Turns each method that a workflow's handler calls into a wait or a row of its run.

import * as rules from '../../model/rules';
import { types } from 'node:util';
import { ResultFormat, type Step, StepKind } from '../../generated/holdfast/v1/job';
import { kindOf, isBytes, toBody } from '../../model/codec';
import { type Span, toDuration, toTimeMs, toTimestamp, toRemainingMs } from '../../model/duration';
import { type FollowUpOptions, encodeFollowUp } from '../../model/follow_ups';
import { toItems } from '../../model/item';
import { checkNewJob } from '../../model/job_rules';
import { RESULT_BYTES_MAX } from '../../model/limits';
import { OptionNames } from '../../model/options';
import { optional, toFunction, toList, wholeNumber } from '../../model/values';
import { cut } from '../attempt_notes';
import { Call } from './call';
import { itemsOfCall, itemsOfMap } from './call_items';
import { type MapOptions, digestOf, toCallSetup } from './calls';
import { First } from './first';
import { type CancellableHandle, WaitHandle, never } from './handle';
import { textOf } from './fold';
import { Receive } from './inbox';
import { LocalStep } from './local_step';
import type { Run } from './run';
import type { RunControl } from './run_control';
import { toStepName } from './step_names';
import type { Wait } from './wait';

const STEP_OPTIONS = new OptionNames<{ attempts?: number }>('a step', ['attempts'], {
  'maxAttempts retries retry': "use 'attempts'",
});
const TIMER_OPTIONS = new OptionNames<{ name?: string }>('a timer', ['name']);
const FIRST_OPTIONS = new OptionNames<{ name?: string }>('job.first', ['name'], {
  timeout: 'add job.timer(duration) to the handles',
});
const RECEIVE_OPTIONS = new OptionNames<{ timeout?: Span }>('a receive', ['timeout']);

export class Durable {
  private readonly run: Run;
  private readonly patches = new Map<string, boolean>();
  /** The names of receives and maps, and of calls whose rows have another name. */
  private readonly rowless = new Set<string>();
  private onAborts = 0;
  private lastOnAbort: Step | undefined;

  constructor(readonly control: RunControl) {
    this.run = control.run;
  }

  call<R>(
    how: 'call' | 'map',
    queue: string,
    data: unknown,
    options?: MapOptions,
  ): CancellableHandle<R> {
    const { run, control } = this;
    const isMap = how === 'map';
    if (!control.begin(isMap ? 'job.map' : 'job.call')) return never();
    const setup = toCallSetup(how, queue, options);
    const { concurrency } = setup;
    const name = run.claim(setup.name ?? setup.defaultName, setup.name !== undefined);
    const items = isMap
      ? itemsOfMap(run, name, toItems(data), setup)
      : itemsOfCall(run, name, data, setup);
    const own = isMap ? name : (items[0]?.step ?? name);
    if (isMap || own !== name) this.rowless.add(name);
    const timeout = control.outgoing.timers.timeoutOf(own, setup.timeoutMs);
    const call = new Call(own, { queue: setup.queue, isMap, concurrency, items, timeout }, run);
    if (!control.admit(call)) return never();
    control.outgoing.children.add(call);
    return new WaitHandle(control, call);
  }

  step<R>(name: string, work: () => unknown, options?: { attempts?: number }): Promise<R> {
    const { run, control } = this;
    if (!control.begin('job.step')) return never();
    toFunction(work, 'the second argument of step');
    const attempts = wholeNumber(STEP_OPTIONS.read(options).attempts ?? 1, 'attempts', 1, 1_000);
    const step = new LocalStep(run.claim(toStepName(name, 'name'), true), run);
    const isNew = step.position() === undefined;
    if (isNew && run.job.cancellation.reason !== undefined) throw run.job.cancellation.reason;
    if (!control.admit(step)) return never();
    if (isNew) void control.steps.start(step, work, attempts);
    return new WaitHandle(control, step);
  }

  timer(
    how: 'timer' | 'sleep',
    when: Span | Date,
    options?: { name?: string },
  ): CancellableHandle<void> {
    if (!this.control.begin(`job.${how}`)) return never();
    const deadline =
      how === 'timer' && types.isDate(when)
        ? { dueTime: toTimestamp(toTimeMs(when, 'time')) }
        : { delay: toDuration(toRemainingMs(when as Span, 'duration')) };
    const name = this.claim(TIMER_OPTIONS.read(options).name, how);
    const timer = this.control.outgoing.timers.add(name, deadline);
    timer.isSleep = how === 'sleep';
    return this.handleOf(timer);
  }

  receive<R>(given: string, options?: { timeout?: Span }): CancellableHandle<R> {
    if (!this.control.begin('job.receive')) return never();
    const { inbox, timers } = this.control.outgoing;
    const message = toStepName(given, 'name');
    const timeoutMs = optional(toRemainingMs, RECEIVE_OPTIONS.read(options).timeout, 'timeout');
    const name = this.claim(undefined, cut(`receive:${message}`, rules.AUTOMATIC_NAME_BYTES_MAX));
    this.rowless.add(name);
    return this.handleOf(new Receive(name, message, timers.timeoutOf(name, timeoutMs), inbox));
  }

  first<R>(given: unknown, options?: { name?: string }): Promise<R> {
    if (!this.control.begin('job.first')) return never();
    if (!Array.isArray(given) || given.length === 0) {
      throw new TypeError('job.first needs an array with at least one handle');
    }
    const handles = toList(given, 'handles', (handle: unknown, what): WaitHandle<unknown> => {
      if (handle instanceof WaitHandle && handle.owner === this.control) return handle;
      throw new TypeError(
        `${what} is not a handle of this job; for other promises, use Promise.race`,
      );
    });
    const name = this.claim(FIRST_OPTIONS.read(options).name, 'first');
    return new WaitHandle(this.control, new First(name, handles, this.run));
  }

  patched(given: string): boolean {
    const { run } = this;
    const isRunning = this.control.begin('job.patched');
    const name = rules.PATCH_PREFIX + toStepName(given, 'name');
    let isPatched = this.patches.get(name);
    if (isPatched !== undefined) return isPatched;
    const stored = run.history.steps.get(run.claim(name, true))?.end;
    const { patches } = this.control;
    if (stored !== undefined) isPatched = textOf(stored) === 'true';
    else isPatched = isRunning ? patches.decide(name, this.rowless) : !patches.isBehind();
    this.patches.set(name, isPatched);
    return isPatched;
  }

  onAbort(queue: string, data: unknown, options?: FollowUpOptions): void {
    if (!this.control.begin('job.onAbort')) return;
    const { job, history } = this.run;
    const onAbort = encodeFollowUp(queue, data, options, job.encoder);
    const { job: spec = {} } = onAbort;
    checkNewJob(onAbort.queue ?? '', spec);
    const digest = digestOf(
      Buffer.concat([Buffer.from(`${queue}\0`), spec.body ?? Buffer.alloc(0)]),
    );
    this.lastOnAbort = { kind: StepKind.ON_ABORT, name: 'on_abort', onAbort, digest };
    if (++this.onAborts <= history.fold.onAborts) return;
    history.pending.push(this.lastOnAbort);
    if (this.onAborts === 2) {
      job.logWarning('on_abort_replaced', 'A second onAbort replaces the first.');
    }
  }

  restart(data: unknown): Promise<never> {
    if (!this.control.begin('job.restart')) return never();
    const { job, history } = this.run;
    const { codec } = job.encoder;
    if (job.followUps.length > 0) {
      throw new TypeError(
        'job.restart would drop the follow-ups of this run; use job.call instead',
      );
    }
    const value = toBody(data, codec);
    if (value.length > RESULT_BYTES_MAX) {
      throw new RangeError(
        `job.restart: the data has ${value.length} bytes, and the limit is 256 KiB`,
      );
    }
    const isJson = kindOf(codec) === 'typed' || (kindOf(codec) === 'plain' && !isBytes(data));
    const result = { format: isJson ? ResultFormat.JSON : ResultFormat.BYTES, value };
    this.control.restart = () => {
      const receivedIds = this.control.outgoing.inbox.receivedIds();
      const restarts = history.restarts + 1;
      const carried = this.lastOnAbort ? [{ ...this.lastOnAbort, name: rules.CARRIED_ABORT }] : [];
      return [
        { kind: StepKind.RESTART, name: 'restart', result, restarts, receivedIds },
        ...carried,
      ];
    };
    job.unwind?.(undefined);
    return never();
  }

  private claim(given: string | undefined, otherwise: string): string {
    return this.run.claim(optional(toStepName, given, 'name') ?? otherwise, given !== undefined);
  }

  private handleOf<R>(wait: Wait): CancellableHandle<R> {
    return this.control.admit(wait) ? new WaitHandle(this.control, wait) : never();
  }
}
