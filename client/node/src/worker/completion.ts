// Ends a job that has follow-ups or messages, suspends a job, or stores its steps.
//
//   done ──▶ Complete ──▶ deleted, and its follow-ups are on their way
//              ▲   │ OUTBOX_FULL: a pause, then a new request id
//              └───┤ no answer, or another limit: the same request id
//                  └ refused: the job fails, or goes back if it needs an upgrade
//
// This is a call of its own, so a refusal cannot affect the Work stream or another job. Only a small
// suspension or value tries the stream first, because a call costs several times as much CPU.

import {
  HoldfastError,
  QueueFull,
  TooLarge,
  fromStatus,
  lacksRoom,
  needsUpgrade,
} from '../model/errors';
import { resultBeside } from '../model/follow_ups';
import { toReport } from '../job/failures';
import { JobState, StepKind } from '../generated/holdfast/v1/job';
import {
  type AddStepsResponse,
  CompleteMode,
  type CompleteRequest,
} from '../generated/holdfast/v1/settle';
import type { Job } from '../job/job';
import type { Change } from '../job/workflow/keeper';
import type { Service } from '../transport/nodes';
import { RequestSlot } from '../transport/request_slot';
import type { Tried, Try } from './settlements';
import { type Suspension, type Verdict, postponement } from '../model/verdicts';
import { pause } from '../model/real_time';

const PAUSE_MS_MIN = 100;
const PAUSE_MS_MAX = 2_000;
const LEASE_ENDED = ['JOB_NOT_FOUND', 'LEASE_INVALID'];
/** Fifty of these still fit beside a message's results. */
const SMALL_BYTES = 2 << 10;
/** As for a call with the default timeout. */
const ID_LIFETIME = { seconds: 60n };
const BURIED = ['TOO_MANY_STEPS', 'CHILD_WOULD_DEADLOCK'];

/** `subject` names the request's contents in errors. */
interface Sending {
  method: 'complete' | 'addSteps';
  subject: 'follow-ups' | 'suspension' | 'steps';
  request: CompleteRequest;
  /** The latest one. */
  response?: AddStepsResponse;
}

/** `bury`: the server has buried the job. Any other verdict is still to be sent. */
export type End = 'done' | 'lost' | Exclude<Verdict, Suspension | { kind: 'done' }>;
/** Gets each error that a retry may cure. */
export type GoOn = (error: HoldfastError) => boolean;
/** undefined: no stream takes it. */
export type TryOnStream = (action: Try) => Promise<Tried> | undefined;

async function attempt(service: Service, sending: Sending, requestId: string): Promise<unknown> {
  try {
    const options = { requestId, inSlot: true, waitForRoom: false };
    sending.response = await service.call(sending.method, sending.request, options);
    const error = sending.response.results?.[0]?.error;
    return error && fromStatus(error);
  } catch (error) {
    return error;
  }
}

/** The failure of a job whose handler has succeeded. */
function afterRefusal(error: unknown, { subject }: Sending): End {
  if (!(error instanceof HoldfastError)) return { kind: 'fail', error };
  if (BURIED.includes(error.reason)) return { kind: 'bury', error };
  if (needsUpgrade(error)) return postponement(error.message);
  const { reason, code, outcomeKnown, field } = error;
  const message = `the server refused the job's ${subject}: ${error.message} (${reason})`;
  const Kind = error instanceof TooLarge ? TooLarge : HoldfastError;
  return { kind: 'fail', error: new Kind(message, { reason, code, outcomeKnown, field }) };
}

/** Whether the verdict needs a Complete, because a settlement cannot carry it. */
export function needsComplete(job: Job, verdict: Verdict): boolean {
  if (verdict.kind === 'bury') return Boolean(verdict.resets?.length);
  if (verdict.kind !== 'done') return verdict.kind === 'suspend';
  return job.followUps.length > 0 || job.unread !== undefined;
}

function rowsOf({ keeper }: Job): number | undefined {
  return keeper?.state().rows.length;
}

function toSending(job: Job, verdict: Verdict, worker: string): Sending {
  const lease = { jobId: BigInt(job.id), token: job.token };
  if (verdict.kind === 'suspend') {
    const request = Object.assign(
      { lease, mode: CompleteMode.SUSPEND, seenSteps: rowsOf(job) },
      verdict,
    );
    return { method: 'complete', subject: 'suspension', request };
  }
  if (verdict.kind === 'bury') {
    const steps = verdict.resets?.map((name) => ({ kind: StepKind.RESET, name }));
    const failure = toReport(verdict.error, job.notes, worker);
    const request = { lease, mode: CompleteMode.BURY, steps, failure };
    return { method: 'complete', subject: 'steps', request };
  }
  const result = verdict.kind === 'done' ? verdict.result : undefined;
  const request = {
    lease,
    followUps: job.followUps,
    ...(job.unread && { ...job.unread, seenSteps: rowsOf(job) }),
    ...(result && { result: resultBeside(job.followUps, result), worker }),
  };
  return { method: 'complete', subject: 'follow-ups', request };
}

/**
 * Tries for as long as `goOn` says so, while the caller renews the lease. Never rejects.
 * `replay`: the job is not done, because it has rows that its handler has not seen.
 * REQUIRES: `needsComplete(job, verdict)`.
 */
export async function sendComplete(
  service: Service,
  job: Job,
  verdict: Verdict,
  worker: string,
  goOn: GoOn,
  tryOnStream?: TryOnStream,
): Promise<End | 'replay'> {
  const sending = toSending(job, verdict, worker);
  const trying = isSmallSuspension(verdict)
    ? tryOnStream?.({ completeJob: sending.request })
    : undefined;
  if (trying === undefined) {
    const end = await send(service, sending, goOn);
    const isReady = sending.response?.results?.[0]?.state === JobState.READY;
    return end === 'done' && verdict.kind === 'done' && isReady ? 'replay' : end;
  }
  const tried = await trying;
  if (typeof tried === 'number') return 'done';
  if (tried !== 'unanswered' && BURIED.includes(tried.reason)) return afterRefusal(tried, sending);
  // The call meets any other error again. It finds no lease if the first try was executed.
  const end = await send(service, sending, goOn);
  const perhapsDone = tried === 'unanswered' || !tried.outcomeKnown;
  return end === 'lost' && perhapsDone ? 'done' : end;
}

function isSmallSuspension(verdict: Verdict): boolean {
  if (verdict.kind !== 'suspend') return false;
  let bytes = 400 * (verdict.cancel?.length ?? 0) + (verdict.progress?.text?.length ?? 0);
  for (const { kind, result } of verdict.steps ?? []) {
    if (kind === StepKind.ON_ABORT || kind === StepKind.RESTART) return false;
    bytes += 200 + (result?.value?.length ?? 0);
  }
  for (const { job } of verdict.children ?? []) {
    if (job?.typedAttributes?.length) return false;
    bytes += 200 + (job?.body?.length ?? 0) + JSON.stringify(job?.attributes ?? {}).length;
    if (bytes > SMALL_BYTES) return false;
  }
  return bytes <= SMALL_BYTES;
}

/**
 * A stream has no deadline, so a node that wakes from a long pause may store these rows again.
 * Only for a value is that harmless, because a replay reads the first row with its name.
 */
function isSmallValues({ steps, children, cancel }: Change): boolean {
  if (children.length + cancel.length > 0) return false;
  const bytes = steps.reduce((sum, { result }) => sum + 200 + (result?.value?.length ?? 0), 0);
  return bytes <= SMALL_BYTES && steps.every(({ kind }) => kind === StepKind.VALUE);
}

/** Tries as `sendComplete` does. */
export async function sendSteps(
  service: Service,
  job: Job,
  change: Change,
  goOn: GoOn,
  tryOnStream: TryOnStream,
): Promise<{ end: End; stepCount: number }> {
  const { steps, children, cancel } = change;
  const lease = { jobId: BigInt(job.id), token: job.token };
  const slot = RequestSlot.take();
  try {
    const requestId = slot.nextId();
    const addSteps = {
      lease,
      steps,
      requestId,
      requestIdInSlot: true,
      requestIdLifetime: ID_LIFETIME,
    };
    const tried = isSmallValues(change) && (await tryOnStream({ addSteps }));
    if (typeof tried === 'number') return { end: 'done', stepCount: tried };
    const request = { lease, steps, children, cancel };
    const sending: Sending = { method: 'addSteps', subject: 'steps', request };
    // With the same id, the call gets the stream's outcome, or meets its error again.
    const end = await repeat(service, sending, slot, requestId, goOn);
    return { end, stepCount: sending.response?.stepCount ?? 0 };
  } finally {
    slot.free();
  }
}

async function send(service: Service, sending: Sending, goOn: GoOn): Promise<End> {
  const slot = RequestSlot.take();
  try {
    return await repeat(service, sending, slot, slot.nextId(), goOn);
  } finally {
    slot.free();
  }
}

async function repeat(
  service: Service,
  sending: Sending,
  slot: RequestSlot,
  requestId: string,
  goOn: GoOn,
): Promise<End> {
  let perhapsDone = false;
  for (let pauseMs = PAUSE_MS_MIN; ; pauseMs = Math.min(2 * pauseMs, PAUSE_MS_MAX)) {
    const error = await attempt(service, sending, requestId);
    if (error === undefined) return 'done';
    if (!(error instanceof HoldfastError)) return afterRefusal(error, sending);
    // A repeat finds no job if the cluster has forgotten the request id.
    const deletes = sending.subject === 'follow-ups';
    if (perhapsDone && deletes && error.reason === 'JOB_NOT_FOUND') return 'done';
    if (LEASE_ENDED.includes(error.reason) || error.reason === 'CLIENT_CLOSED') return 'lost';
    // The node that has sent the job is not too old, and a retry moves on to it.
    if (!error.retryable && error.reason !== 'SERVER_TOO_OLD') return afterRefusal(error, sending);
    perhapsDone ||= !error.outcomeKnown;
    // The cluster remembers this answer for the request id.
    if (error instanceof QueueFull) requestId = slot.nextId();
    if (!goOn(error)) return lacksRoom(error) ? { kind: 'return' } : 'lost';
    const waitMs = Math.min(Math.max(pauseMs, error.retryAfterMs), PAUSE_MS_MAX);
    await pause(waitMs * (1 + Math.random() / 4));
  }
}
