// The calls that move, send back, retry and delete many jobs, and that follow those tasks.

import { setTimeout as pause } from 'node:timers/promises';
import { BatchCommands } from './batches';
import { type Span, toMs } from '../../model/duration';
import { TaskAction, type TaskSpec } from '../../generated/holdfast/manage/v1/manage';
import { OptionNames } from '../../model/options';
import { LATE_MS } from '../polls';
import { type Task, TaskFailed, toTask } from '../../model/task_info';
import { type TaskJobState, type TaskOptions, toTaskSpec } from '../task_spec';
import { optional, toText } from '../../model/values';
import { WaitTimeout } from '../wait_errors';

const WAIT_OPTIONS = new OptionNames<{ timeout?: Span }>('waitForTask', ['timeout']);
const POLL_MS_MIN = 10;
const POLL_MS_MAX = 500;

function idOf(task: Task | string): string {
  return toText((task as Partial<Task> | null | undefined)?.id ?? task, 'task');
}

export abstract class TaskCommands extends BatchCommands {
  /** @internal */
  protected abstract readonly timeoutMs: number;

  /**
   * Starts a task that moves jobs to another queue, by default the buried ones. There they have new
   * ids and no failures. The task runs on the server, and the call resolves without waiting for it.
   */
  async moveJobs(queue: string, target: string, options?: TaskOptions): Promise<Task> {
    const spec = toTaskSpec('moveJobs', queue, options, { state: 'buried' });
    const targetQueue = toText(target, 'target');
    return this.startTask({ ...spec, action: TaskAction.MOVE, targetQueue });
  }

  /**
   * Starts a task that sends dead letters back to the queues that they came from, and skips other
   * jobs. `queue` is the dead-letter queue. The default state is `ready`, in which they arrive.
   */
  async sendBackJobs(queue: string, options?: TaskOptions): Promise<Task> {
    const spec = toTaskSpec('sendBackJobs', queue, options, { state: 'ready' });
    return this.startTask({ ...spec, action: TaskAction.MOVE, toOrigin: true });
  }

  /** Starts a task that makes buried jobs ready, or delayed ones with that `state`. */
  async retryJobs(queue: string, options?: TaskOptions): Promise<Task> {
    const spec = toTaskSpec('retryJobs', queue, options, { state: 'buried' });
    return this.startTask({ ...spec, action: TaskAction.RETRY });
  }

  /** Starts a task that deletes the matching jobs of one state. */
  async deleteMatchingJobs(
    queue: string,
    state: TaskJobState,
    options?: Omit<TaskOptions, 'state'>,
  ): Promise<Task> {
    const spec = toTaskSpec('deleteMatchingJobs', queue, options, { state, isFixed: true });
    return this.startTask({ ...spec, action: TaskAction.DELETE });
  }

  /**
   * Resolves with the task when it is done. Rejects with TaskFailed if it failed or was cancelled.
   * After `timeout`, by default none, it rejects with WaitTimeout, and the task continues. If no
   * node responds, it rejects with Unavailable, at most 2 s after `timeout`.
   */
  async waitForTask(task: Task | string, options?: { timeout?: Span }): Promise<Task> {
    const id = idOf(task);
    const timeoutMs = optional(toMs, WAIT_OPTIONS.read(options).timeout, 'timeout') ?? Infinity;
    const deadline = performance.now() + timeoutMs;
    const leftMs = (): number => Math.max(0, deadline - performance.now());
    for (let pauseMs = POLL_MS_MIN; ; pauseMs = Math.min(2 * pauseMs, POLL_MS_MAX)) {
      const limit = { timeoutMs: Math.min(this.timeoutMs, leftMs() + LATE_MS) };
      const latest = toTask(await this.service.call('getTask', { id }, limit));
      if (latest.state === 'done') return latest;
      if (latest.state !== 'running') throw new TaskFailed(latest);
      if (leftMs() === 0) throw new WaitTimeout(id, timeoutMs);
      await pause(Math.min(pauseMs, leftMs()));
    }
  }

  async getTask(task: Task | string): Promise<Task> {
    return toTask(await this.service.call('getTask', { id: idOf(task) }));
  }

  /** The latest 100 tasks, newest first. */
  async *listTasks(): AsyncGenerator<Task, void, undefined> {
    const { tasks = [] } = await this.service.call('listTasks', {});
    yield* tasks.map(toTask);
  }

  /** Stops a task after the batch in flight. Nothing is undone. */
  async cancelTask(task: Task | string): Promise<Task> {
    return toTask(await this.service.call('cancelTask', { id: idOf(task) }));
  }

  private async startTask(spec: TaskSpec): Promise<Task> {
    return toTask(await this.service.call('startTask', { spec }));
  }
}
