// How a run reaches the rows of its job. The handler may be in a child process, so all data is
// plain.

import type { Step } from '../../generated/holdfast/v1/job';
import type { Child, ChildRef } from '../../generated/holdfast/v1/settle';
import type { Suspension } from '../../model/verdicts';

/** What the worker knows of a job's steps. */
export interface StepState {
  /** The job's first rows, without gaps. The array only grows. */
  readonly rows: Step[];
  /** A log time that no later row precedes. */
  nowMicros: bigint;
  /** The log time of the latest read. A row that is not committed yet may be older. */
  clockMicros: bigint;
  /** The job has a dedup key, so a message with `orEnqueue` may come at any time. */
  readonly hasKey: boolean;
  /** The next suspension must list the open children again. */
  readonly resendsChildren: boolean;
}

export interface Change {
  steps: Step[];
  children: Child[];
  cancel: ChildRef[];
  /** The run needs the times of the new rows. */
  readsBack?: boolean;
}

export interface StepKeeper {
  /** Throws where workflows cannot run. */
  state(): StepState;
  /**
   * Stores the change, and brings the state at least up to its last row. An empty change only
   * reads. Rejects with the error that must end the attempt. REQUIRES: one call at a time.
   */
  exchange(change: Change): Promise<void>;
  /** Whether a failure would now end the job's retries. Never rejects. */
  isLastAttempt(): Promise<boolean>;
  /** Learns of a suspension at once, even if cleanup delays the end of the run. */
  marked?(suspension: Suspension): void;
}

export function isEmpty({ steps, children, cancel }: Change): boolean {
  return steps.length + children.length + cancel.length === 0;
}
