// The periods and moments of a workflow's lines, in milliseconds since 1970. It uses only stored
// times: a step's row says when it ended, and a job knows only its first and last hand-out.

import { seconds } from './format.js';

/**
 * @typedef {object} Span
 * @property {'open' | 'queued' | 'run' | 'wait' | 'gap' | 'stored' | 'failure'} kind
 * @property {number} from
 * @property {number} to The same for a moment.
 */

/** NaN without a timestamp. */
const at = (timestamp = '') => Date.parse(timestamp);

/** @type {(kind: Span['kind'], from: number, to?: number) => Span[]} */
const between = (kind, from, to = from) => (to >= from ? [{ kind, from, to }] : []);

/**
 * When a job ended or was buried, or else `now`.
 * @type {(job: Api.Job | undefined, now: number) => number}
 */
export const lastMoment = (job, now) => at(job?.end?.time ?? job?.bury_time) || now;

/** @type {(job: Api.Job, from: number, to: number) => Span[]} */
function attempts(job, from, to) {
  const { state, counters, failure_records: failures } = job;
  const start = at(job.start_time);
  const first = at(job.first_start_time) || (counters?.reserves === 1 ? start : NaN);
  const failed = at(failures.at(-1)?.time);
  const lastsToEnd = state === 'JOB_STATE_RESERVED' || job.end?.outcome === 'JOB_OUTCOME_DONE';
  // An attempt that ended in a suspension or a release leaves no time.
  const end = lastsToEnd ? lastMoment(job, to) : failed;
  return [
    between('queued', from, counters?.reserves === 0 ? to : first),
    between('run', start, end),
    failures.flatMap(({ time }) => between('failure', at(time))),
  ].flat();
}

/**
 * The first span covers the whole step, and the others lie on top of it.
 * @param {import('./steps.js').Step & {job?: Api.Job}} step
 * @param {Api.Job | undefined} owner The job that has the step.
 * @param {number} now
 * @returns {Span[]}
 */
export function spansOf({ kind, start, since = 0, stop, row, job, items }, owner, now) {
  const stored = at(row?.time);
  const limit = at(owner?.end?.time) || now;
  if (items) {
    const all = [...items.values()].flatMap((item) => spansOf(item, owner, now));
    const from = all.reduce((min, span) => Math.min(min, span.from), Infinity);
    const to = all.reduce((max, span) => Math.max(max, span.to), 0);
    return between('open', from, to);
  }
  if (kind === 'job' || kind === 'call') {
    // Each shard has its own clock, so a child may seem to end before its call.
    const to = Math.max(at(start), stored || lastMoment(job, limit));
    return [...between('open', at(start), to), ...(job ? attempts(job, at(start), to) : [])];
  }
  if (kind === 'receive') return between('wait', at(owner?.suspend_time), now);
  if (kind === 'sleep' || kind === 'timer') {
    const due = at(row?.due_time) || stored + 1000 * seconds(row?.delay);
    return between('wait', stored, Math.max(stored, Math.min(due, at(stop) || limit)));
  }
  const events = [owner?.create_time, owner?.first_start_time, owner?.start_time]
    .concat(owner?.failure_records.map(({ time }) => time))
    .map(at);
  const previous = Math.max(since, ...events.filter((time) => time < at(start ?? row?.time)));
  return [
    kind === 'value' || kind === 'message' ? between('gap', previous || stored, stored) : [],
    between(row?.failure ? 'failure' : 'stored', stored),
  ].flat();
}
