// The calls that move, send back, retry and delete many jobs, and that follow those tasks.

import { TaskAction, type TaskSpec } from '../../generated/holdfast/manage/v1/manage';
import { type Span, toMs } from '../../model/duration';
import { OptionNames } from '../../model/options';
import { type Task, TaskFailed, toTask } from '../../model/task_info';
import { optional, toText } from '../../model/values';
import type { Caller } from '../caller';
import { LATE_MS } from '../polls';
import { type TaskJobState, type TaskOptions, toTaskSpec } from '../task_spec';
import { WaitTimeout } from '../wait_errors';
import { pause, performance } from '../../model/real_time';

const WAIT_OPTIONS = new OptionNames<{ timeout?: Span }>('waitForTask', ['timeout']);
const POLL_MS_MIN = 10;
const POLL_MS_MAX = 500;

function idOf(task: Task | string): string {
  return toText((task as Partial<Task> | null | undefined)?.id ?? task, 'task');
}

async function startTask(client: Caller, spec: TaskSpec): Promise<Task> {
  return toTask(await client.service.call('startTask', { spec }));
}

/** @internal */
export async function moveJobs(
  client: Caller,
  queue: string,
  target: string,
  options?: TaskOptions,
): Promise<Task> {
  const spec = toTaskSpec('moveJobs', queue, options, { state: 'buried' });
  const targetQueue = toText(target, 'target');
  return startTask(client, { ...spec, action: TaskAction.MOVE, targetQueue });
}

/** @internal */
export async function sendBackJobs(
  client: Caller,
  queue: string,
  options?: TaskOptions,
): Promise<Task> {
  const spec = toTaskSpec('sendBackJobs', queue, options, { state: 'ready' });
  return startTask(client, { ...spec, action: TaskAction.MOVE, toOrigin: true });
}

/** @internal */
export async function retryJobs(
  client: Caller,
  queue: string,
  options?: TaskOptions,
): Promise<Task> {
  const spec = toTaskSpec('retryJobs', queue, options, { state: 'buried' });
  return startTask(client, { ...spec, action: TaskAction.RETRY });
}

/** @internal */
export async function deleteMatchingJobs(
  client: Caller,
  queue: string,
  state: TaskJobState,
  options?: Omit<TaskOptions, 'state'>,
): Promise<Task> {
  const spec = toTaskSpec('deleteMatchingJobs', queue, options, { state, isFixed: true });
  return startTask(client, { ...spec, action: TaskAction.DELETE });
}

/** @internal */
export async function waitForTask(
  client: Caller,
  task: Task | string,
  options?: { timeout?: Span },
): Promise<Task> {
  const id = idOf(task);
  const timeoutMs = optional(toMs, WAIT_OPTIONS.read(options).timeout, 'timeout') ?? Infinity;
  const deadline = performance.now() + timeoutMs;
  const leftMs = (): number => Math.max(0, deadline - performance.now());
  for (let pauseMs = POLL_MS_MIN; ; pauseMs = Math.min(2 * pauseMs, POLL_MS_MAX)) {
    const limit = { timeoutMs: Math.min(client.timeoutMs, leftMs() + LATE_MS) };
    const latest = toTask(await client.service.call('getTask', { id }, limit));
    if (latest.state === 'done') return latest;
    if (latest.state !== 'running') throw new TaskFailed(latest);
    if (leftMs() === 0) throw new WaitTimeout(id, timeoutMs);
    await pause(Math.min(pauseMs, leftMs()));
  }
}

/** @internal */
export async function getTask(client: Caller, task: Task | string): Promise<Task> {
  return toTask(await client.service.call('getTask', { id: idOf(task) }));
}

/** @internal */
export async function* listTasks(client: Caller): AsyncGenerator<Task, void, undefined> {
  const { tasks = [] } = await client.service.call('listTasks', {});
  yield* tasks.map(toTask);
}

/** @internal */
export async function cancelTask(client: Caller, task: Task | string): Promise<Task> {
  return toTask(await client.service.call('cancelTask', { id: idOf(task) }));
}
