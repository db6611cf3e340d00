// A wait on the fake. Nothing runs there by itself, so the wait runs the workers of the job's
// queue, and moves the clock to the end of the job's delays.

import { toJobMessage } from './fake_messages';
import { notModelled } from './fake_modelled';
import type { StoredJob } from './fake_records';
import type { FakeService } from './fake_service';
import type { FakeState } from './fake_state';
import { type Job as JobMessage, JobState } from '../generated/holdfast/v1/job';
import { TIMER_MS_MAX } from '../model/duration';
import type { Question, Watch } from '../client/waits';
import { nextTurn } from '../model/real_time';

/** @internal */
export interface Driver {
  /** Runs the ready jobs of the queue's worker. Undefined: the queue has no worker. */
  drain(queue: string): Promise<number> | undefined;
  advance(ms: number): void;
}

const DELAYS_MAX = 100_000;

/** @internal */
export class FakeWatch implements Watch {
  private job: StoredJob | undefined;
  /** Later progress was reported during this wait. */
  private readonly firstVersion: bigint;
  private readonly startedAt = performance.now();
  private delays = 0;
  private stopSleeping: (() => void) | undefined;

  constructor(
    private readonly state: FakeState,
    private readonly service: FakeService,
    private readonly driver: Driver,
  ) {
    this.firstVersion = state.history.version;
  }

  /** A timeout ends by the fake's clock and the real one together. */
  now(): number {
    return this.state.now + Math.floor(performance.now() - this.startedAt);
  }

  async next(question: Question): Promise<JobMessage> {
    this.service.refuseIfDisconnected('waitForJob');
    if (question.key !== undefined) throw notModelled('waitForJob.key');
    if (this.job?.id !== question.id) this.job = this.service.findJob(question.id);
    const { job } = this;
    for (;;) {
      const news = this.newsOf(job, question);
      if (news !== undefined) return news;
      // The calls that the test has begun come first.
      await nextTurn();
      question.signal.throwIfAborted();
      const drained = await this.driver.drain(job.queue);
      if (drained || this.newsOf(job, question) !== undefined) continue;
      const leftMs = Math.max(0, question.deadline - this.now());
      if (drained === undefined || job.state !== JobState.DELAYED) await this.sleep(leftMs);
      else if (++this.delays > DELAYS_MAX) throw new Error(`job ${job.id} is delayed without end`);
      else this.driver.advance(Math.min(job.until - this.state.now, leftMs));
    }
  }

  close(): void {
    this.stopSleeping?.();
  }

  private newsOf(job: StoredJob, { knownProgress, deadline }: Question): JobMessage | undefined {
    const message = toJobMessage(this.state, job);
    if (knownProgress !== undefined) {
      // A handler has run to its end by now, so the wait catches up with its reports.
      const missed = job.reports?.find(
        ({ version = 0n }) => version > this.firstVersion && version > knownProgress,
      );
      const progress = missed ?? (job.state === JobState.BURIED ? undefined : job.progress);
      if (progress && Number(progress.version) !== knownProgress) {
        return { ...message, state: JobState.RESERVED, end: undefined, progress };
      }
    }
    const isOver = job.state === JobState.FINISHED || job.state === JobState.BURIED;
    return isOver || this.now() >= deadline ? message : undefined;
  }

  /** Until the fake changes. */
  private sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        clearTimeout(timer);
        this.state.sleepers.delete(wake);
        resolve();
      };
      const timer = ms < TIMER_MS_MAX ? setTimeout(wake, ms) : undefined;
      this.state.sleepers.add(wake);
      this.stopSleeping = wake;
    });
  }
}
