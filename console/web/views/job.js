// One job, or its record: its progress or result, its body, and its timeline.

import { bulk } from '../actions/bulk.js';
import { editButton } from '../actions/edit_job.js';
import { historyCommand, historyOffBanner } from '../actions/history.js';
import { cancelJob, canRetry, deleteJob, rerunJob, retryJob, sendMessage } from '../actions/job.js';
import { call, ignoring } from '../lib/api.js';
import { box } from '../lib/dom.js';
import {
  bytes,
  commandLine,
  errorText,
  exactSpan,
  fineSpan,
  number,
  words,
} from '../lib/format.js';
import { live } from '../lib/live.js';
import { go, href } from '../lib/route.js';
import { time } from '../lib/time.js';
import { milliseconds } from '../lib/timestamp.js';
import { batchLink, batchProgress, batchState } from '../parts/batch_progress.js';
import { button, copyButton } from '../parts/buttons.js';
import {
  banner,
  card,
  facts,
  groupLink,
  groupName,
  heading,
  jobLink,
  link,
  note,
  queueLink,
  subheading,
} from '../parts/elements.js';
import { attributeFacts } from '../parts/job_body.js';
import { logCard } from '../parts/job_log.js';
import { jobProgress, sequel, stateBadge } from '../parts/job_state.js';
import { timeline } from '../parts/job_timeline.js';
import { followUpsCard } from './follow_ups.js';
import { groupWaitBanner } from './groups.js';
import { bodyCard, resultCard } from './job_data.js';
import { JobWatch } from './job_watch.js';
import { statusList } from './push.js';
import { TransitJobPage } from './transit.js';
import { WhyCard } from './why.js';

/** @import { Params } from '../lib/route.js' */

const INTERVAL_MS = 2_000;
// Only Why finds a job in transit, so the page waits this long before it says that there is none.
const TRANSIT_PATIENCE_MS = 2_000;
const BODY_BYTES = 16 << 10;
const BODY_BYTES_ON_REQUEST = 1 << 20;

/** @param {Api.Job} job */
export function holderLink({ holder }) {
  const name = holder?.worker?.name || holder?.address;
  return name
    ? link(href('workers', { search: name }), name)
    : holder && `held through node ${holder.node_id}`;
}

/**
 * How long the attempt took that completed the job.
 * @param {Api.Job} job
 */
function runTime({ start_time, end }) {
  if (!start_time || end?.outcome !== 'JOB_OUTCOME_DONE') return undefined;
  return fineSpan((milliseconds(end.time) - milliseconds(start_time)) / 1000);
}

/** @param {Api.Job} job */
function workflowLink({ id, step_count, step, parent_id }) {
  const root = step_count > 0 ? id : step && parent_id;
  return root && link(href('workflow', { id: root }), 'See workflow');
}

/** @param {Api.Job} job */
function details(job) {
  const { id, queue, lease, attributes, envelope, end } = job;
  const schedule = attributes['holdfast.schedule'];
  return card(
    subheading('Details'),
    facts({
      Queue: queueLink(queue),
      Group: groupLink(queue, words(job.state), job.group),
      Batch: batchLink(queue, job.batch),
      Parent: job.step ? jobLink(job.parent_id) : undefined,
      Step: job.step ? groupName(job.step) : undefined,
      'Open children': job.open_children > 0 && number(job.open_children),
      'Next timer': time(job.wake_time),
      'Unread messages': job.unread_messages > 0 && number(job.unread_messages),
      Schedule: schedule && link(href('schedule', { queue, name: schedule }), schedule),
      Priority: String(job.priority),
      Attempts: number(job.attempts),
      Failures: number(job.failures),
      Losses: number(job.losses),
      Worker: end?.worker || holderLink(job),
      'Run time': runTime(job),
      Lease: lease && `${id}:${lease.token}`,
      'Lease length': exactSpan(job.lease_duration),
      Expires: !end && time(job.expire_time),
      'Record expires': time(end?.expire_time),
      'Dedup key': job.dedup_key || undefined,
      'Dedup id': envelope?.dedup_id || undefined,
      Sender: envelope?.sender || undefined,
      'Trace header': envelope?.trace_header || undefined,
      Size: bytes(job.payload_bytes),
    }),
    box(
      'row',
      copyButton('Copy id', () => id),
      copyButton('Copy command', () => commandLine(['jobs', 'show', id])),
    ),
  );
}

/** @param {Api.JobOrigin} origin */
function originCard(origin) {
  return card(
    subheading('Origin'),
    facts({
      Queue: queueLink(origin.queue),
      'Id there': jobLink(origin.job_id),
      Reason: words(origin.reason),
      Left: time(origin.leave_time),
      Attempts: number(origin.attempts),
      Failures: number(origin.failures),
    }),
  );
}

/** @param {Api.Batch} batch */
function endedBatchCard(batch) {
  return card(
    subheading('Follow-up of a batch', batchState(batch)),
    facts({
      Batch: batchLink(batch.queue, batch.name),
      Queue: queueLink(batch.queue),
      Ended: time(batch.end_time),
    }),
    box('', batchProgress(batch)),
  );
}

/** @param {Api.Job} job */
function progressCard(job) {
  if (!job.progress) return undefined;
  const title =
    job.state === 'JOB_STATE_RESERVED' || job.suspend_time
      ? 'Progress'
      : 'Progress of the last attempt';
  return card(subheading(title, note('Reported ', time(job.progress.time))), jobProgress(job));
}

/**
 * @param {Api.Job} job
 * @param {Api.CancelMode} [cancelMode]
 */
function actions(job, cancelMode) {
  const { id, queue, origin } = job;
  const state = words(job.state);
  const open = (/** @type {string} */ copy) => go(href('job', { id: copy }));
  if (state === 'finished') return button('Run again', () => rerunJob(job, open));
  if (job.cancel_requested) return undefined;
  const send = job.step_count > 0 && button('Send message', () => sendMessage(id));
  if (state === 'reserved')
    return [send, button('Cancel job', () => cancelJob(job, cancelMode), 'danger')];
  const selection = { queue, state, filter: {}, ids: [id] };
  return [
    send,
    canRetry(state) &&
      !job.suspend_time &&
      !job.set_aside &&
      !job.pending_until &&
      button('Retry', () => retryJob(id), 'primary'),
    editButton(job, open),
    origin && button('Send back', () => bulk('return', selection)),
    !workflowLink(job) && !job.pending_until && button('Move', () => bulk('move', selection)),
    button('Delete', () => deleteJob(job), 'danger'),
  ];
}

/** @param {Api.Job} job */
function sequelBanner({ end }) {
  const text = end && sequel(end);
  return text && banner('accent', text, '.');
}

/**
 * Also a finished job can wait: in transit, or for the close of its batch.
 * @param {Api.Job} job
 * @param {WhyCard} why
 */
function updateWhy({ state, attempts, cancel_requested, pending_until, end }, why) {
  const shown = [state, attempts, cancel_requested, Boolean(pending_until)];
  return why.update(shown.join(), { ended: Boolean(end) });
}

/**
 * Undefined if the group does not wait, or if the causes already say so.
 * @param {Api.Job} job
 * @param {WhyCard} why
 */
function groupBanner({ queue, group }, why) {
  const isSaid = why.answer?.causes.some(({ kind }) => kind.startsWith('group_'));
  return group && !isSaid ? groupWaitBanner(queue, group) : undefined;
}

/**
 * @param {Api.Job} job
 * @param {WhyCard} why
 */
async function drawJob(job, why) {
  const { id, queue, origin, ended_batch, end } = job;
  const error =
    end?.outcome !== 'JOB_OUTCOME_DONE' &&
    !job.suspend_time &&
    errorText(job.failure_records.at(-1));
  const attributes = attributeFacts(job);
  const [options] = await Promise.all([
    call('Holdfast/GetQueue', { name: queue }).catch(ignoring(404)),
    updateWhy(job, why),
  ]);
  const pushes = options?.pushes ?? false;
  const notice = await (end ? historyOffBanner(queue) : groupBanner(job, why));
  // A record keeps its statuses after push is turned off.
  const statuses = (pushes || end) && (await statusList(job));
  return [
    heading([`Job ${id} `, stateBadge(job)], workflowLink(job), actions(job, options?.cancel_mode)),
    error && banner('bad', error),
    sequelBanner(job),
    notice,
    why.card(),
    box(
      'split',
      box(
        'stack',
        statuses,
        progressCard(job),
        resultCard(job),
        logCard(job),
        bodyCard(job),
        card(subheading('Timeline'), timeline(job, pushes)),
      ),
      box(
        'stack',
        details(job),
        followUpsCard(job),
        origin && originCard(origin),
        ended_batch && endedBatchCard(ended_batch),
        attributes && card(subheading('Attributes'), attributes),
      ),
    ),
  ];
}

/**
 * A job that went, or whose record went, while the page was open.
 * @param {Api.Job} job As it was last seen.
 */
async function drawDeparted(job) {
  const { id, queue, end } = job;
  return [
    heading([`Job ${id} `, end && stateBadge(job)]),
    banner('muted', 'This job has left ', queueLink(queue), ', and there is no record of it.'),
    sequelBanner(job),
    await historyOffBanner(queue),
  ];
}

/** @param {string} id */
function drawUnknown(id) {
  return [
    heading(`Job ${id}`),
    banner(
      'muted',
      'There is no such job, and no record of it. It may have finished, become a dead letter, or been moved or deleted. ',
      link(href('find', { text: id }), `Search groups, queues and bodies for "${id}"`),
    ),
    banner(
      'accent',
      "History is off by default. To keep records of finished jobs, open the queue's Finished tab and turn it on, or run ",
      historyCommand(),
    ),
  ];
}

/** @param {Params} params */
export function jobView({ id = '', more, page }) {
  const request = {
    job_id: id,
    with_worker: true,
    with_finished: true,
    body_bytes_max: more ? BODY_BYTES_ON_REQUEST : BODY_BYTES,
  };
  const watch = new JobWatch();
  const why = new WhyCard({ job_id: id });
  const inTransit = new TransitJobPage(id, page);
  async function draw() {
    const found = await call('Holdfast/Peek', { ...request, with_log: true })
      .catch(ignoring(404))
      .catch((error) => {
        why.explainFailure();
        throw error;
      });
    const job = found?.job;
    // A refresh would discard a page that is still being drawn, so the watch begins after it.
    if (job) return drawJob(job, why).finally(() => watch.follow(job));
    await why.update('gone', { ended: true, patienceMs: TRANSIT_PATIENCE_MS });
    return (
      (await inTransit.draw(why)) ?? [
        watch.job ? await drawDeparted(watch.job) : drawUnknown(id),
        why.card(),
      ]
    );
  }
  return [live(draw, more ? undefined : INTERVAL_MS), why.spare];
}
