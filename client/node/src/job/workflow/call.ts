// A call or a map. Each of its items is unsent, then open, and then ended.

import { JobOutcome, type Step, StepKind } from '../../generated/holdfast/v1/job';
import type { Child } from '../../generated/holdfast/v1/settle';
import { ChildFailed, isFailure } from './child_failed';
import type { StoredStep } from './fold';
import type { Run } from './run';
import type { Timer } from './timers';
import { AT_ONCE, type Position, type Thrown, Work, atRow, compare } from './wait';

export interface CallItem {
  /** The name in its rows. */
  readonly step: string;
  stored: StoredStep | undefined;
  /** Undefined: this run will not send it. */
  readonly child: Child | undefined;
  isSent: boolean;
}

export interface CallShape {
  readonly queue: string;
  readonly isMap: boolean;
  /** How many items may be open at a time. */
  readonly concurrency: number;
  readonly items: readonly CallItem[];
  readonly timeout: Timer | undefined;
}

export class Call extends Work {
  private isCancelled = false;
  private end: { position: Position; failure: { error: ChildFailed } | undefined } | undefined;
  private value: unknown;

  constructor(
    name: string,
    readonly shape: CallShape,
    private readonly run: Run,
  ) {
    super(name);
  }

  /** Its unsent items stay unsent, and its open ones are to be cancelled. */
  get isStopped(): boolean {
    return this.isCancelled || this.shape.timeout?.position() !== undefined;
  }

  open(): CallItem[] {
    return this.shape.items.filter((item) => item.isSent && !this.endOf(item));
  }

  unsent(): CallItem[] {
    return this.isStopped ? [] : this.shape.items.filter((item) => !item.isSent);
  }

  position(): Position | undefined {
    return (this.end ??= this.findEnd())?.position;
  }

  read(): unknown {
    if (this.end?.failure) throw this.end.failure.error;
    const { items, isMap } = this.shape;
    // An array with undefined could not be returned or passed on, because JSON has no such value.
    const valueOf = (item?: CallItem): unknown =>
      this.run.resultOf(item?.stored?.end as Step) ?? null;
    return (this.value ??= isMap ? items.map(valueOf) : valueOf(items[0]));
  }

  override cancel(): void {
    this.isCancelled = this.isExcused = true;
    this.shape.timeout?.drop();
  }

  failure(): Thrown | undefined {
    return this.position() && this.end?.failure;
  }

  hasSucceeded(): boolean {
    return this.shape.items.some((item) => this.endOf(item)?.outcome === JobOutcome.DONE);
  }

  resets(): string[] {
    const { items, timeout } = this.shape;
    const failed = items.filter(({ stored }) => stored?.end && isFailure(stored.end));
    return [...failed.map(({ step }) => step), ...(timeout ? [timeout.name] : [])];
  }

  private endOf(item: CallItem): Step | undefined {
    return (item.stored ??= this.run.history.steps.get(item.step))?.end;
  }

  private findEnd(): Call['end'] {
    const { items, timeout } = this.shape;
    let last = -1;
    let skipsItems = false;
    let hasFailed = false;
    for (const item of items) {
      const end = this.endOf(item);
      if (end === undefined && (item.isSent || !this.isStopped)) return undefined;
      last = Math.max(last, item.stored?.endAt ?? -1);
      skipsItems ||= end === undefined;
      hasFailed ||= end === undefined || isFailure(end);
    }
    const due = timeout?.position();
    timeout?.drop();
    const stop = (skipsItems && !this.isCancelled && due) || AT_ONCE;
    const position = compare(stop, atRow(last)) > 0 ? stop : atRow(last);
    return { position, failure: hasFailed ? { error: this.toError(due) } : undefined };
  }

  private toError(due: Position | undefined): ChildFailed {
    const all: ChildFailed[] = [];
    for (const { step, stored } of this.shape.items) {
      const end = stored?.end ?? { kind: StepKind.END, name: step, outcome: JobOutcome.CANCELLED };
      if (!isFailure(end)) continue;
      const isLate =
        due !== undefined && (stored?.end ? due[0] <= stored.endAt : !this.isCancelled);
      const queue = stored?.call?.queue ?? this.shape.queue;
      all.push(new ChildFailed(end, queue, all, isLate ? 'timeout' : 'cancelled'));
    }
    return all[0] as ChildFailed;
  }
}
