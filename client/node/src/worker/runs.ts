// Keeps the order of a run: the jobs of one group that a queue with `groupRuns` hands out together.
//
// The jobs of a group stand in a line. The first one may start, and the next one follows when the
// server has deleted it. If a job ends in any other way, the rest of its run goes back unrun.
//
// A handler for many jobs takes the front of a line into one call. Those jobs keep their places,
// so their verdicts are sent in order.
//
// Queues without `groupRuns` need no lines. The worker reads that option only when a second job
// joins a line, and keeps the order until it knows.

import type { HoldfastError } from '../model/errors';
import type { HeldJob } from './held_job';
import type { Service } from '../transport/nodes';
import { warnOnce } from '../model/options';
import { performance, setTimeout } from '../model/real_time';

/** So that a worker follows a change of the option within a second. */
const KNOWN_MS = 1_000;
const RETRY_MS = 1_000;
const REFUSED_MS = 60_000;
/** The jobs of a run have one hand-out time. The node converts it again for each message. */
const TOGETHER_MS = 1;
const BROKEN_MAX = 1_000;

interface Member {
  held: HeldJob;
  /** When it was handed out, by the node's clock. */
  granted: number;
}

/** Names a group among those of all queues. A queue's name has no spaces. */
export function groupKey(job: { queue?: string | undefined; group?: string | undefined }): string {
  return job.group ? `${job.queue ?? ''} ${job.group}` : '';
}

export class Runs {
  /** Jobs that stand behind another one. */
  readonly waiting = new Set<HeldJob>();
  private readonly lines = new Map<string, Member[]>();
  /** The hand-out time of a group's last broken run. A large run arrives in several messages. */
  private readonly broken = new Map<string, number>();
  private readonly queues = new Map<string, { hasRuns: boolean; knownUntil: number }>();

  constructor(
    private readonly service: Service,
    private readonly start: (held: HeldJob) => void,
    private readonly giveBack: (held: HeldJob) => void,
    private readonly onHasRuns?: () => void,
  ) {}

  /** Starts a job that has arrived, puts it in a line, or gives it back. */
  add(held: HeldJob): void {
    const key = groupKey(held.job);
    if (key === '') return this.start(held);
    const { hasRuns = true, knownUntil = 0 } = this.queues.get(held.job.queue) ?? {};
    const known = performance.now() < knownUntil;
    if (known && !hasRuns) return this.start(held);
    const granted = held.grantedAt;
    const broken = this.broken.get(key) ?? Infinity;
    if (Math.abs(granted - broken) <= TOGETHER_MS) return this.giveBack(held);
    const line = this.lines.get(key) ?? [];
    this.lines.set(key, line);
    if (line.push({ held, granted }) === 1) return this.start(held);
    this.waiting.add(held);
    if (!known) void this.ask(held.job.queue);
  }

  /** The job is settled, or its lease has ended. */
  end(held: HeldJob, deleted: boolean): void {
    const key = groupKey(held.job);
    const [first, ...others] = this.lines.get(key) ?? [];
    if (first?.held !== held) return;
    const broke = !deleted && this.queues.get(held.job.queue)?.hasRuns !== false;
    const isRest = ({ granted }: Member): boolean =>
      broke && Math.abs(granted - first.granted) <= TOGETHER_MS;
    if (broke) this.rememberBroken(key, first.granted);
    const line = others.filter((one) => !isRest(one));
    if (line.length > 0) this.lines.set(key, line);
    else this.lines.delete(key);
    for (const one of others.filter(isRest)) this.leave(one.held, this.giveBack);
    if (line[0] !== undefined) this.leave(line[0].held, this.start);
  }

  /** Gives back a job that stands behind another one. */
  drop(held: HeldJob): void {
    const line = this.lines.get(groupKey(held.job)) ?? [];
    const place = line.findIndex((one) => one.held === held);
    if (place < 1 || !this.waiting.has(held)) return;
    line.splice(place, 1);
    this.leave(held, this.giveBack);
  }

  /** The jobs behind this one. None while the worker asks whether the queue has runs. */
  following(first: HeldJob): HeldJob[] {
    const line = this.lines.get(groupKey(first.job));
    const isAsking = this.queues.get(first.job.queue)?.knownUntil === Infinity;
    return isAsking || line?.[0]?.held !== first ? [] : line.slice(1).map(({ held }) => held);
  }

  /** Whether another job stands ahead of this one in its line. */
  isBehind(held: HeldJob): boolean {
    return (this.lines.get(groupKey(held.job)) ?? []).findIndex((one) => one.held === held) > 0;
  }

  /**
   * Returns the jobs of a shared call that can go on now. The others wait in their lines again. At
   * the front of a line, jobs for which `justLeaves` holds go on together.
   */
  afterCall(jobs: readonly HeldJob[], justLeaves: (held: HeldJob) => boolean): HeldJob[] {
    return jobs.filter((held) => {
      const line = this.lines.get(groupKey(held.job)) ?? [];
      const place = line.findIndex((one) => one.held === held);
      if (place > 0) this.waiting.add(held);
      if (place === 0 && line[1] && justLeaves(held) && justLeaves(line[1].held)) line.shift();
      return place <= 0;
    });
  }

  /** By queue: how many jobs stand behind one of these. */
  behind(first: { has(held: HeldJob): boolean }): Map<string, number> {
    const counts = new Map<string, number>();
    for (const line of this.waiting.size > 0 ? this.lines.values() : []) {
      const held = line[0]?.held;
      if (held === undefined || !first.has(held)) continue;
      counts.set(held.job.queue, (counts.get(held.job.queue) ?? 0) + line.length - 1);
    }
    return counts;
  }

  /** Gives back the jobs that wait in lines, unless they have run in a shared call. */
  stop(): void {
    for (const held of this.waiting) if (!held.decided) this.drop(held);
  }

  private leave(held: HeldJob, then: (held: HeldJob) => void): void {
    this.waiting.delete(held);
    then(held);
  }

  private rememberBroken(key: string, granted: number): void {
    this.broken.delete(key);
    this.broken.set(key, granted);
    const [oldest = ''] = this.broken.keys();
    if (this.broken.size > BROKEN_MAX) this.broken.delete(oldest);
  }

  private askAgain(queue: string): void {
    if ([...this.waiting].some((held) => held.job.queue === queue)) void this.ask(queue);
    else this.queues.delete(queue);
  }

  private async ask(queue: string): Promise<void> {
    // One question at a time.
    this.queues.set(queue, { hasRuns: true, knownUntil: Infinity });
    let [hasRuns, knownMs] = [true, KNOWN_MS];
    try {
      hasRuns = (await this.service.call('getQueue', { name: queue })).groupRuns ?? false;
    } catch (error) {
      if ((error as HoldfastError).reason !== 'NOT_PERMITTED') {
        setTimeout(() => this.askAgain(queue), RETRY_MS).unref();
        return;
      }
      knownMs = REFUSED_MS;
      warnOnce(
        `this worker runs one job of each group of ${queue} at a time, because its token ` +
          'cannot see whether the queue has groupRuns; give it the permission inspect',
      );
    }
    this.queues.set(queue, { hasRuns, knownUntil: performance.now() + knownMs });
    if (hasRuns) return this.onHasRuns?.();
    for (const key of this.lines.keys()) if (key.startsWith(`${queue} `)) this.lines.delete(key);
    for (const held of this.waiting) if (held.job.queue === queue) this.leave(held, this.start);
  }
}
