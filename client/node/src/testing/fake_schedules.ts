// The schedules of the fake. Those with `every` tick as the clock moves. Only the server evaluates
// cron expressions, so tests run such schedules with `runSchedule`.

import { fromDuration, fromTimestamp, toTimestamp } from '../model/duration';
import { fromStatus } from '../model/errors';
import { refusal } from './fake_errors';
import type { FakeState } from './fake_state';
import { toFakeTime } from './fake_times';
import type {
  PutScheduleRequest,
  Schedule,
  SchedulesDefinition,
  Timing,
} from '../generated/holdfast/schedule/v1/schedule';
import type { EnqueueResult } from '../generated/holdfast/v1/enqueue';
import { DedupScope, type JobSpec } from '../generated/holdfast/v1/job';
import type { RequestOf, ResponseOf } from '../transport/node';

type Answers = {
  [M in keyof SchedulesDefinition['methods']]: (request: RequestOf<M>) => ResponseOf<M>;
};

const TICKS_MAX = 100_000;

/** 0 for a cron expression. */
function intervalOf({ every }: Timing = {}): number {
  return fromDuration(every);
}

function startOf({ startTime }: Timing = {}): number {
  return fromTimestamp(startTime)?.getTime() ?? 0;
}

export class FakeSchedules {
  /** The starts that were given, by the fake's clock. */
  private readonly starts = new Map<number, number>();

  constructor(
    private readonly state: FakeState,
    private readonly add: (queue: string, spec: JobSpec) => EnqueueResult,
  ) {}

  answers(): Answers {
    const pause = (key: Schedule, paused: boolean): Schedule =>
      this.describe(Object.assign(this.find(key), { paused }));
    return {
      putSchedule: (request) => ({ schedule: this.describe(this.put(request)) }),
      getSchedule: (key) => ({ schedule: this.describe(this.find(key)) }),
      listSchedules: ({ queue }) => ({
        schedules: this.all()
          .filter((schedule) => !queue || schedule.queue === queue)
          .map((schedule) => ({ ...this.describe(schedule), job: undefined })),
      }),
      deleteSchedule: (key) => {
        const { queue = '', name = '' } = this.find(key);
        this.state.queue(queue).schedules.delete(name);
        return {};
      },
      pauseSchedule: (key) => ({ schedule: pause(key, true) }),
      resumeSchedule: (key) => ({ schedule: pause(key, false) }),
      runSchedule: (key) => {
        const { error, jobId, deduplicated } = this.run(this.find(key));
        if (error !== undefined) throw fromStatus(error);
        return { jobId, skipped: deduplicated };
      },
      previewSchedule: ({ timing, count }) => {
        const every = intervalOf(timing);
        if (every === 0)
          throw new Error(
            'FakeHoldfast does not evaluate cron expressions; use startTemporaryNode',
          );
        const times = Array.from(
          { length: count || 5 },
          (_, i) => this.firstTick(startOf(timing), every) + i * every,
        );
        return { ticks: times.map((time) => ({ time: toTimestamp(time) })) };
      },
    };
  }

  /** Moves the clock from tick to tick. */
  advance(ms: number): void {
    const target = this.state.now + ms;
    const schedules = this.all();
    for (let ticks = 0; ticks < TICKS_MAX; ++ticks) {
      const at = Math.min(target, ...schedules.map((schedule) => this.next(schedule)));
      const due = schedules.filter((schedule) => this.next(schedule) === at);
      this.state.advance(at - this.state.now);
      if (due.length === 0) return;
      for (const schedule of due) {
        const { error, deduplicated } = this.run(schedule);
        const count = error ? 'missedCount' : deduplicated ? 'skippedCount' : 'runCount';
        schedule[count] = (schedule[count] ?? 0n) + 1n;
        if (count === 'runCount') schedule.lastTime = toTimestamp(at);
      }
    }
    throw new Error(`more than ${TICKS_MAX} ticks: advance the clock in smaller steps`);
  }

  private put(request: PutScheduleRequest): Schedule {
    const { queue = '', name = '' } = request;
    const { schedules } = this.state.queue(queue);
    const start = startOf(request.timing);
    if (start > 0 && !this.starts.has(start)) {
      this.starts.set(start, toFakeTime(toTimestamp(start), this.state.now));
    }
    const schedule = { ...schedules.get(name), ...request };
    schedules.set(name, schedule);
    return schedule;
  }

  private run({ queue = '', name = '', job, noOverlap }: Schedule): EnqueueResult {
    const tick = new Date(this.state.now).toISOString().replace('.000', '');
    const attributes = { ...job?.attributes, 'holdfast.schedule': name, 'holdfast.tick': tick };
    const unique = { dedupKey: `holdfast.schedule:${name}`, dedupScope: DedupScope.DONE };
    return this.add(queue, { ...job, attributes, ...(noOverlap ? unique : {}) });
  }

  private next({ timing, paused }: Schedule): number {
    const every = intervalOf(timing);
    return paused || every === 0
      ? Infinity
      : this.firstTick(this.starts.get(startOf(timing)) ?? 0, every);
  }

  private firstTick(start: number, every: number): number {
    return start + Math.max(0, Math.floor((this.state.now - start) / every) + 1) * every;
  }

  private describe(schedule: Schedule): Schedule {
    const next = this.next(schedule);
    return { ...schedule, nextTime: next === Infinity ? undefined : toTimestamp(next) };
  }

  private all(): Schedule[] {
    const key = ({ queue = '', name = '' }: Schedule): string => `${queue} ${name}`;
    return [...this.state.queues.values()]
      .flatMap(({ schedules }) => [...schedules.values()])
      .sort((a, b) => (key(a) < key(b) ? -1 : 1));
  }

  private find({ queue = '', name = '' }: Schedule): Schedule {
    const schedule = this.state.queues.get(queue)?.schedules.get(name);
    if (schedule !== undefined) return schedule;
    throw fromStatus(refusal('NOT_FOUND', 'SCHEDULE_NOT_FOUND', `there is no schedule ${name}`));
  }
}
