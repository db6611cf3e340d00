// One child process that runs a handler's module, for one job at a time.

import { type ChildProcess, spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import { deserialize } from 'node:v8';
import {
  type FromChild,
  type KeeperRequest,
  type KeeperResponse,
  LIFELINE_FD,
  type ToChild,
  packError,
  unpackError,
} from './child_messages';
import { kindOf, toBody } from '../../model/codec';
import { describe } from '../../model/duration';
import { describeError } from '../../model/error_text';
import { append } from '../../model/follow_ups';
import { CHILD_MAIN } from '../../generated/child_main_source';
import type { WorkResult } from '../../generated/holdfast/v1/job';
import type { Job } from '../../job/job';
import type { Change, StepKeeper, StepState } from '../../job/workflow/keeper';
import { checkNewJob } from '../../model/job_rules';
import { toAttributes } from '../../model/job_spec';
import { hasGuardedNumbers } from '../../model/json_numbers';
import { type Suspension, Unfinished } from '../../model/verdicts';
import type { Warn } from '../../model/warning_log';
import { clearTimeout, setTimeout } from '../../model/real_time';

/** A child has so long to stop after its job's signal. */
const KILL_AFTER_MS = 1_000;
const LOAD_MS_MAX = 120_000;
const HAS_GROUPS = process.platform !== 'win32';

/** The program comes as the first message, which keeps it out of the process list. */
const BOOTSTRAP =
  "/* holdfast handler */ process.once('message', ({ source, url }) => { const module = {};" +
  " new Function('module', 'require', source)(module, require);" +
  ' module.exports.main(url, (name) => import(name))' +
  '.catch((error) => setImmediate(() => { throw error; })); })';

const NOT_FOR_CHILDREN = /^(-[epi]+$|--(eval|print|input-type|inspect|debug|test|watch))/;

/** The program's flags, such as a TypeScript loader, without those that choose what Node runs. */
function inheritedFlags(): string[] {
  let kept = true;
  return process.execArgv.filter((word) => {
    // Any other word is the value of the flag before it.
    if (word.startsWith('-')) kept = !NOT_FOR_CHILDREN.test(word);
    return kept;
  });
}

/** Returns the error instead, so that the handler gets it when it reads `job.data`. */
function decode(job: Job): (ToChild & { holdfast: 'job' })['decoded'] {
  if (job.isUnreadJson) return undefined;
  try {
    const { data, encoder } = job;
    // A structured clone would read the large numbers.
    const needsBody = hasGuardedNumbers(data) && kindOf(encoder.codec) !== 'other';
    return needsBody ? { body: toBody(data, encoder.codec) } : { data };
  } catch (error) {
    return { error: packError(error) };
  }
}

type FollowUps = FromChild & { holdfast: 'followUps' };

/** Does to a child's follow-ups what only the worker's client can. */
function adopt(job: Job, { followUps, serialized }: FollowUps): void {
  const { codec, inject } = job.encoder;
  for (const {
    job: { body = Buffer.alloc(0), attributes = {}, ...spec } = {},
    ...rest
  } of followUps) {
    inject?.(attributes);
    const encoded = serialized ? toBody(deserialize(body), codec) : body;
    const whole = { ...spec, body: encoded, attributes: toAttributes(attributes) };
    checkNewJob(rest.queue ?? '', whole);
    append(job.followUps, { ...rest, job: whole });
  }
}

/** Adds the client's attributes to the new jobs in a workflow's request. */
function withAttributes<T extends Partial<Change>>({ encoder: { inject } }: Job, request: T): T {
  if (inject === undefined) return request;
  const { children = [], steps = [] } = request;
  for (const { job: spec = {} } of [...children, ...steps.flatMap((row) => row.onAbort ?? [])]) {
    inject((spec.attributes ??= {}));
    spec.attributes = toAttributes(spec.attributes);
  }
  return request;
}

async function respond(job: Job, { holdfast, id, about }: KeeperRequest): Promise<KeeperResponse> {
  const keeper = job.keeper as StepKeeper;
  try {
    if (about === 'lastAttempt')
      return { holdfast, id, isLastAttempt: await keeper.isLastAttempt() };
    const state = keeper.state();
    const known = state.rows.length;
    await keeper.exchange(withAttributes(job, about));
    return { holdfast, id, news: { ...state, rows: state.rows.slice(known) } };
  } catch (error) {
    return { holdfast, id, error: packError(error) };
  }
}

/** Returns the error's message instead, so that only a handler that needs steps gets it. */
function stepsOf({ keeper }: Job): StepState | string {
  try {
    return (keeper as StepKeeper).state();
  } catch (error) {
    return describeError(error).message;
  }
}

/** When a child is replaced. Infinity: never. */
export interface ChildLimits {
  jobsMax: number;
  residentBytesMax: number;
}

export class Child {
  /** Resolves when the module is loaded. */
  readonly ready: Promise<unknown>;
  /** Resolves when the process is gone. */
  readonly ended: Promise<void>;
  /** False once the process is ending. */
  usable = true;
  /** A signal may have cut the work of its last job short. */
  wasInterrupted = false;
  private jobs = 0;
  private residentBytes = 0;
  private readonly process: ChildProcess;
  private waiter: { resolve(result: unknown): void; reject(error: Error): void } | undefined;
  private killedBecause: string | undefined;
  private followUps: FollowUps | undefined;
  private suspension: Suspension | undefined;
  private job: Job | undefined;
  /** Outlives the job, because work that a handler left behind can still cause a warning. */
  private warn: Warn | undefined;
  private encoded: WorkResult | undefined;
  private crash: Error | undefined;
  private killer: NodeJS.Timeout | undefined;

  constructor(
    url: string,
    private readonly limits: ChildLimits,
  ) {
    this.process = spawn(process.execPath, [...inheritedFlags(), '-e', BOOTSTRAP], {
      stdio: ['ignore', 'inherit', 'inherit', 'ipc', 'pipe'],
      serialization: 'advanced',
      // A group of its own, so that the programs that a handler starts are killed with it.
      detached: HAS_GROUPS,
    });
    this.process.on('message', (message: FromChild | null) => this.receive(message));
    this.process.on('error', (error) => (this.crash ??= error));
    this.process.once('exit', () => this.kill());
    this.ended = new Promise((resolve) => {
      this.process.once('close', (code, signal) => {
        this.usable = false;
        this.wasInterrupted ||= signal === 'SIGTERM' || signal === 'SIGINT';
        this.take()?.reject(this.ending(code, signal));
        resolve();
      });
    });
    // Without a free file descriptor, Node creates no pipes and only reports the error.
    if (this.process.pid !== undefined) {
      (this.process.stdio[LIFELINE_FD] as Socket).on('error', () => undefined).unref();
    }
    this.ready = this.ask({ source: CHILD_MAIN, url });
    this.killAfter(LOAD_MS_MAX, `${url} did not load within ${describe(LOAD_MS_MAX)}`);
  }

  get isSpent(): boolean {
    return this.jobs >= this.limits.jobsMax || this.residentBytes > this.limits.residentBytesMax;
  }

  /** Ends as the handler does. Rejects with Unfinished if the process ends first. */
  async run(job: Job): Promise<unknown> {
    job.runsInChild = true;
    const { signal, origin, endedBatch, needsResult, path, isReplaying } = job;
    this.job = job;
    this.jobs += 1;
    this.wasInterrupted = false;
    this.warn = job.encoder.giveWarning;
    job.encoded = undefined;
    const cancel = (): void => {
      this.send({ holdfast: 'cancel', reason: packError(signal.reason) });
      this.killAfter(KILL_AFTER_MS, describeError(signal.reason).message);
    };
    const answer = this.ask({
      holdfast: 'job',
      job: job.message,
      facts: { origin, endedBatch, needsResult, path, isReplaying },
      codec: kindOf(job.encoder.codec),
      decoded: decode(job),
      steps: stepsOf(job),
      measures: this.limits.residentBytesMax < Infinity,
    });
    signal.addEventListener('abort', cancel);
    try {
      const value = await answer;
      job.encoded = this.encoded && { value, result: this.encoded };
      return value;
    } finally {
      this.job = undefined;
      signal.removeEventListener('abort', cancel);
      const { followUps, suspension } = this;
      this.followUps = this.suspension = this.encoded = undefined;
      if (suspension !== undefined) job.suspension = withAttributes(job, suspension);
      else if (followUps !== undefined) adopt(job, followUps);
    }
  }

  async stop(): Promise<void> {
    this.usable = false;
    this.keepParentAlive(true);
    this.send({ holdfast: 'stop' });
    this.killAfter(KILL_AFTER_MS, 'the worker is closing');
    await this.ended;
  }

  private ask(message: ToChild | { source: string; url: string }): Promise<unknown> {
    try {
      this.send(message);
    } catch (cause) {
      const why = describeError(cause).message;
      throw new Unfinished(`the job's data cannot be copied to a child process: ${why}`);
    }
    this.keepParentAlive(true);
    return new Promise((resolve, reject) => (this.waiter = { resolve, reject }));
  }

  /** A failed write means that the process is ending, which answers the waiter. */
  private send(message: object): void {
    if (this.process.connected) this.process.send(message, () => undefined);
  }

  /** Ignores the messages that a handler sends itself. */
  private receive(message: FromChild | null): void {
    if (message?.holdfast === 'returned') this.encoded = message.encoded;
    if (message?.holdfast === 'ready') this.take()?.resolve(undefined);
    else if (message?.holdfast === 'memory') this.residentBytes = message.residentBytes;
    else if (message?.holdfast === 'interrupted') this.wasInterrupted = true;
    else if (message?.holdfast === 'followUps') this.followUps = message;
    else if (message?.holdfast === 'suspended') this.suspension = message.suspension;
    else if (message?.holdfast === 'keeper') void this.serve(message);
    else if (message?.holdfast === 'unread' && this.job) this.job.unread = message.unread;
    else if (message?.holdfast === 'warning') this.warn?.(...message.warning);
    else if (message?.holdfast === 'report') this.job?.note(message.relayed);
    else if (message?.holdfast === 'returned') this.take()?.resolve(message.result);
    else if (message?.holdfast === 'threw') this.take()?.reject(unpackError(message.error));
    else if (message?.holdfast === 'crashing') this.crash = unpackError(message.error);
  }

  private async serve(request: KeeperRequest): Promise<void> {
    if (this.job !== undefined) this.send(await respond(this.job, request));
  }

  private take(): typeof this.waiter {
    const { waiter } = this;
    this.waiter = undefined;
    if (this.usable) {
      clearTimeout(this.killer);
      this.keepParentAlive(false);
    }
    return waiter;
  }

  private keepParentAlive(keep: boolean): void {
    for (const handle of [this.process, this.process.channel]) handle?.[keep ? 'ref' : 'unref']();
  }

  private killAfter(ms: number, why: string): void {
    clearTimeout(this.killer);
    this.killer = setTimeout(() => {
      this.killedBecause = why;
      this.kill();
    }, ms).unref();
    if (this.process.exitCode !== null || this.process.signalCode !== null) {
      clearTimeout(this.killer);
    }
  }

  private kill(): void {
    this.usable = false;
    clearTimeout(this.killer);
    const { pid } = this.process;
    try {
      if (pid !== undefined && HAS_GROUPS) process.kill(-pid, 'SIGKILL');
      else this.process.kill('SIGKILL');
    } catch {
      // The group is empty already.
    }
  }

  private ending(code: number | null, signal: string | null): Error {
    if (this.killedBecause !== undefined) {
      return new Unfinished(`${this.killedBecause}; the handler's process was killed`);
    }
    const how = signal === null ? `exited with code ${code ?? 0}` : `was killed by ${signal}`;
    const why = this.crash === undefined ? '' : `: ${this.crash.message}`;
    return new Unfinished(`the handler's process ${how}${why}`, { cause: this.crash });
  }
}
