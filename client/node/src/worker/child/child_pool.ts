// The child processes of a worker. They start when needed and are reused between jobs.

import { existsSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { Child, type ChildLimits } from './child';
import { IN_CHILD } from './child_messages';
import { describeError } from '../../model/error_text';
import { NoChild } from '../../job/handler';
import type { Job } from '../../job/job';
import { warnOnce } from '../../model/options';
import { show, tagOf } from '../../model/values';
import { Unfinished } from '../../model/verdicts';
import { pause } from '../../model/real_time';

const NO_CHILD_MS = 1_000;
/** The worker's own signal may arrive after a child's. */
const OWN_SIGNAL_MS = 100;

function toUrl(module: unknown): URL {
  if (tagOf(module) !== 'URL' && (typeof module !== 'string' || module === '')) {
    throw new TypeError(
      `handler: with 'processes', pass the path or URL of a module, not ${show(module)}`,
    );
  }
  const text = String(module);
  const url = text.startsWith('file:') ? new URL(text) : pathToFileURL(text);
  if (!existsSync(url)) throw new TypeError(`handler: there is no file ${url.href}`);
  return url;
}

/** Waits first, so that a broken module is not loaded in a tight loop. */
async function failToStart(cause: unknown): Promise<never> {
  await pause(NO_CHILD_MS);
  throw new NoChild(`no child process could be started: ${describeError(cause).message}`, {
    cause,
  });
}

export class ChildPool {
  private readonly url: string;
  private readonly all = new Set<Child>();
  /** Replaced children that have not exited yet, which takes them at most a second. */
  private readonly leaving = new Set<Child>();
  private idle: Child[] = [];
  private readonly waiters: (() => void)[] = [];
  private isStopping = false;
  private closed = false;

  constructor(
    module: unknown,
    private readonly size: number,
    private readonly limits: ChildLimits,
  ) {
    if (process.versions.bun ?? process.versions.deno) {
      throw new TypeError(
        'processes: child processes need Node.js, and are not supported in Bun or Deno; ' +
          'pass a function as the handler, and start several workers instead',
      );
    }
    // Each child would load the module and start the next one, without end.
    if (IN_CHILD in globalThis) {
      throw new TypeError(
        "processes: a handler's module cannot start a worker with child processes; " +
          'move the handler to a module that does not import the worker',
      );
    }
    this.url = toUrl(module).href;
  }

  /** Starts another child if there are fewer than `count`. Rejects if the module does not load. */
  async grow(count: number): Promise<void> {
    if (this.closed || this.all.size >= Math.min(count, this.size)) return;
    const child = new Child(this.url, this.limits);
    this.all.add(child);
    void child.ended.then(() => {
      this.all.delete(child);
      this.leaving.delete(child);
      this.idle = this.idle.filter((other) => other !== child);
      this.wake();
    });
    await child.ready;
    this.putBack(child);
  }

  /** The worker's handler: runs the job in a free child. */
  async run(job: Job): Promise<unknown> {
    for (;;) {
      if (this.closed) throw new Unfinished('the worker is closed');
      if (job.signal.aborted) throw new Unfinished(describeError(job.signal.reason).message);
      const child = this.idle.pop();
      if (child?.usable) return child.run(job).finally(() => this.afterJob(child, job));
      if (child !== undefined) continue;
      if (this.all.size < this.size) await this.grow(this.size).catch(failToStart);
      else await new Promise<void>((resolve) => this.waiters.push(resolve));
    }
  }

  /** The worker is stopping, so a child's signal comes from the supervisor, not from its job. */
  expectSignals(): void {
    this.isStopping = true;
  }

  /** Resolves when all children are gone. */
  async close(): Promise<void> {
    this.closed = true;
    this.wake();
    await Promise.all([...this.all, ...this.leaving].map((child) => child.stop()));
  }

  private async afterJob(child: Child, job: Job): Promise<void> {
    if (child.wasInterrupted) await this.interrupted(job);
    if (child.usable && child.isSpent) {
      // Its place is free at once, so that `grow` starts the next child before a timeout runs.
      this.all.delete(child);
      this.leaving.add(child);
      void child.stop();
    }
    this.putBack(child);
  }

  /** A job that signals its own process group, as with `kill 0`, must not go back without end. */
  private async interrupted({ cancellation }: Job): Promise<void> {
    if (!this.isStopping) await pause(OWN_SIGNAL_MS);
    if (this.isStopping) cancellation.cancel(new Error('the service is stopping'), 'close');
    const fate = this.isStopping ? 'goes back to its queue' : 'may count as done';
    warnOnce(
      `a signal has reached a handler's process and may have cut its work short; the job ${fate}. ` +
        'Send signals only to the worker: with systemd, set KillMode=mixed',
    );
  }

  private putBack(child: Child): void {
    if (child.usable) this.idle.push(child);
    this.wake();
  }

  private wake(): void {
    for (const resolve of this.waiters.splice(0)) resolve();
  }
}
