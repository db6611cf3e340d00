// A bulk task as programs see it, and the error of one that did not finish.

import { fromTimestamp } from './duration';
import { HoldfastError } from './errors';
import {
  type Task as TaskMessage,
  TaskAction,
  TaskState,
} from '../generated/holdfast/manage/v1/manage';
import { shareAcrossCopies } from './copies';

/** A bulk action and its progress when it was read. After a failover, counts may miss a batch. */
export interface Task {
  id: string;
  action: 'move' | 'send_back' | 'retry' | 'delete' | 'unknown';
  queue: string;
  /** Only with `move`. */
  target: string | undefined;
  jobsPerSecond: number;
  state: 'running' | 'done' | 'cancelled' | 'failed';
  /** The identity that started it, or the caller's address. */
  creator: string;
  createdAt: Date | undefined;
  endedAt: Date | undefined;
  /** The jobs to examine, as estimated at the start. */
  total: number;
  scanned: number;
  /** The jobs that it has moved, retried or deleted. */
  changed: number;
  /** Matching jobs that someone else took first, or that it had to leave. */
  skipped: number;
  /** Why it failed or, while it runs, why it is waiting. */
  error: string | undefined;
  /** Why it left jobs in the queue. */
  warning: string | undefined;
}

const ACTIONS: Readonly<Partial<Record<number, Task['action']>>> = {
  [TaskAction.MOVE]: 'move',
  [TaskAction.RETRY]: 'retry',
  [TaskAction.DELETE]: 'delete',
};
const ENDINGS: Readonly<Partial<Record<number, Task['state']>>> = {
  [TaskState.DONE]: 'done',
  [TaskState.CANCELLED]: 'cancelled',
  [TaskState.FAILED]: 'failed',
};

/** @internal */
export function toTask({ spec = {}, ...task }: TaskMessage): Task {
  return {
    id: task.id ?? '',
    action: spec.toOrigin ? 'send_back' : (ACTIONS[spec.action ?? 0] ?? 'unknown'),
    queue: spec.queue ?? '',
    target: spec.targetQueue || undefined,
    jobsPerSecond: spec.jobsPerSecond ?? 0,
    state: ENDINGS[task.state ?? 0] ?? 'running',
    creator: task.creator ?? '',
    createdAt: fromTimestamp(task.createTime),
    endedAt: fromTimestamp(task.endTime),
    total: Number(task.totalJobs ?? 0),
    scanned: Number(task.scannedJobs ?? 0),
    changed: Number(task.changedJobs ?? 0),
    skipped: Number(task.skippedJobs ?? 0),
    error: task.error || undefined,
    warning: task.warning || undefined,
  };
}

/** The task failed or was cancelled. The jobs that it has changed stay changed. */
export class TaskFailed extends HoldfastError {
  override name = 'TaskFailed';

  /** The reason is `TASK_FAILED` or `TASK_CANCELLED`. */
  constructor(readonly task: Task) {
    const ending = task.state === 'cancelled' ? 'was cancelled' : 'failed';
    const what = `task ${task.id} of ${task.queue} ${ending} after it changed ${task.changed} jobs`;
    super(task.error === undefined ? what : `${what}: ${task.error}`, {
      reason: `TASK_${task.state.toUpperCase()}`,
      code: 'ABORTED',
      outcomeKnown: false,
    });
  }
}

shareAcrossCopies({ TaskFailed });
