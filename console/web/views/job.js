// One job: its latest error, its body, and its attempts as a timeline.

import { bulk } from '../actions/bulk.js';
import { canRetry, deleteJob, retryJob } from '../actions/job.js';
import { call, ignoring } from '../lib/api.js';
import { bodyText, decodeBody } from '../lib/body.js';
import { box, h } from '../lib/dom.js';
import { bytes, commandLine, exactSpan, number, plural, span, words } from '../lib/format.js';
import { live } from '../lib/live.js';
import { href, hrefWith } from '../lib/route.js';
import { time } from '../lib/time.js';
import { batchLink, batchProgress, batchState } from '../parts/batch_progress.js';
import { button, copyButton } from '../parts/buttons.js';
import {
  badge,
  banner,
  card,
  facts,
  groupLink,
  heading,
  link,
  note,
  queueLink,
  subheading,
} from '../parts/elements.js';
import { bodyBlock } from '../parts/job_body.js';
import { groupWaitBanner } from './groups.js';

/** @import { Children } from '../lib/dom.js' */
/** @import { Params } from '../lib/route.js' */
/** @import { Tone } from '../parts/elements.js' */

const BODY_BYTES = 16 << 10;
const BODY_BYTES_ON_REQUEST = 1 << 20;
const DOWNLOAD_MS = 60_000;
/** @type {Record<string, Tone>} */
const TONES = { ready: 'accent', delayed: 'muted', reserved: 'good', buried: 'bad' };

/** @param {{type: string, message: string}} [error] */
export function errorText(error) {
  return [error?.type, error?.message].filter(Boolean).join(': ');
}

/** @param {Api.Job} job */
export function holderLink({ holder }) {
  const name = holder?.worker?.name || holder?.address;
  return name
    ? link(href('workers', { search: name }), name)
    : holder && `a client of node ${holder.node_id}`;
}

/**
 * @param {Tone} tone
 * @param {Children} children
 */
function step(tone, ...children) {
  return h('li', { class: tone }, box('', children));
}

/** @param {Api.Job} job */
function currentStep(job) {
  switch (job.state) {
    case 'JOB_STATE_BURIED':
      return step('bad', `Buried: ${words(job.buried_reason)}`, note(time(job.bury_time)));
    case 'JOB_STATE_DELAYED':
      return step('muted', 'Delayed', note('Ready ', time(job.ready_time)));
    case 'JOB_STATE_RESERVED':
      return step(
        'good',
        `Attempt ${job.attempts} is running`,
        note('The lease ends ', time(job.lease_expire_time)),
      );
    default:
      return step('accent', 'Waiting for a worker');
  }
}

/** @param {Api.JobOrigin} origin */
function departureStep({ reason, leave_time }) {
  return step('warning', `Became a dead letter: ${words(reason)}`, note(time(leave_time)));
}

/** @param {Api.Job} job */
function timeline(job) {
  const { origin } = job;
  const start = (origin ?? job).create_time;
  const steps = [step('muted', 'Enqueued', origin && ` in ${origin.queue}`, note(time(start)))];
  let previous = { number: 0, time: start };
  // A dead letter keeps the failures from before its departure.
  let departure = origin;
  for (const record of job.failure_records) {
    if (departure && Date.parse(record.time ?? '') > Date.parse(departure.leave_time ?? '')) {
      steps.push(departureStep(departure));
      previous.time = departure.leave_time;
      departure = undefined;
    }
    const dropped = record.number - previous.number - 1;
    if (dropped > 0) steps.push(step('muted', note(`${plural(dropped, 'failure')} not kept`)));
    const gap = (Date.parse(record.time ?? '') - Date.parse(previous.time ?? '')) / 1000;
    steps.push(
      step(
        'bad',
        h('strong', {}, `Attempt ${record.attempt}: ${words(record.cause)}`),
        note(
          time(record.time),
          dropped === 0 && ` · ${span(gap)} after the previous step`,
          record.worker && ` · ${record.worker}`,
        ),
        h('p', {}, errorText(record)),
        record.stack && h('details', {}, h('summary', {}, 'Stack'), h('pre', {}, record.stack)),
      ),
    );
    previous = { number: record.number, time: record.time };
  }
  if (departure) steps.push(departureStep(departure));
  return h('ol', { class: 'timeline' }, currentStep(job), steps.reverse());
}

/** @param {string} id */
async function wholeBody(id) {
  const { job } = await call('Holdfast/Peek', { job_id: id });
  return decodeBody(job?.body ?? '');
}

/** @param {string} id */
async function download(id) {
  const url = URL.createObjectURL(
    new Blob([await wholeBody(id)], { type: 'application/octet-stream' }),
  );
  h('a', { href: url, download: `job-${id}.bin` }).click();
  setTimeout(() => URL.revokeObjectURL(url), DOWNLOAD_MS);
}

/**
 * @param {Api.Job} job
 * @param {Params} params
 */
function bodyCard(job, params) {
  const cut = job.omitted_body_bytes > 0;
  const copy = copyButton('Copy body', async () => {
    const text = bodyText(cut ? await wholeBody(job.id) : decodeBody(job.body));
    if (text === undefined) throw new Error('The body is binary. Download it instead.');
    return text;
  });
  return card(
    subheading(
      'Body',
      copy,
      button('Download', () => download(job.id)),
    ),
    bodyBlock(job),
    cut &&
      note(
        `${bytes(job.omitted_body_bytes)} not shown. `,
        !params.more && link(hrefWith({ more: '1' }), 'Show more'),
      ),
  );
}

/** @param {Api.Job} job */
function details(job) {
  const { id, queue, lease, attributes } = job;
  const schedule = attributes['holdfast.schedule'];
  return card(
    subheading('Details'),
    facts({
      Queue: queueLink(queue),
      Group: groupLink(queue, words(job.state), job.group),
      Batch: batchLink(queue, job.batch),
      Schedule: schedule && link(href('schedule', { queue, name: schedule }), schedule),
      Priority: String(job.priority),
      Attempts: number(job.attempts),
      Failures: number(job.failures),
      Losses: number(job.losses),
      Worker: holderLink(job),
      Lease: lease && `${id}:${lease.token}`,
      'Lease length': exactSpan(job.lease_duration),
      Expires: time(job.expire_time),
      'Dedup key': job.dedup_key || undefined,
      Size: bytes(job.payload_bytes),
    }),
    box(
      'row',
      copyButton('Copy id', () => id),
      copyButton('Copy command', () => commandLine(['peek', '--id', id])),
    ),
  );
}

/** @param {Api.JobOrigin} origin */
function originCard(origin) {
  return card(
    subheading('Origin'),
    facts({
      Queue: queueLink(origin.queue),
      'Id there': origin.job_id,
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

/**
 * @param {Api.Job} job
 * @param {Params} params
 */
async function drawJob(job, params) {
  const { id, queue, group, origin, ended_batch } = job;
  const state = words(job.state);
  const selection = { queue, state, filter: {}, ids: [id] };
  const error = errorText(job.failure_records.at(-1));
  // The order of a map differs from one answer to the next.
  const attributes = Object.entries(job.attributes).sort();
  return [
    heading(
      [`Job ${id} `, badge(state, TONES[state])],
      canRetry(state) && button('Retry', () => retryJob(id), 'primary'),
      state !== 'reserved' && [
        origin && button('Send back', () => bulk('return', selection)),
        button('Move', () => bulk('move', selection)),
      ],
      button('Delete', () => deleteJob(job), 'danger'),
    ),
    error && banner('bad', error),
    group && (await groupWaitBanner(queue, group)),
    box(
      'split',
      box('stack', bodyCard(job, params), card(subheading('Timeline'), timeline(job))),
      box(
        'stack',
        details(job),
        origin && originCard(origin),
        ended_batch && endedBatchCard(ended_batch),
        attributes.length > 0 &&
          card(subheading('Attributes'), facts(Object.fromEntries(attributes))),
      ),
    ),
  ];
}

/** @param {Params} params */
export function jobView(params) {
  const { id = '' } = params;
  const request = {
    job_id: id,
    with_worker: true,
    body_bytes_max: params.more ? BODY_BYTES_ON_REQUEST : BODY_BYTES,
  };
  return live(async () => {
    const answer = await call('Holdfast/Peek', request).catch(ignoring(404));
    if (answer?.job) return drawJob(answer.job, params);
    return [
      heading(`Job ${id}`),
      banner(
        'muted',
        'There is no such job. It may have finished, become a dead letter, or been moved or deleted. ',
        link(href('find', { text: id }), `Search queues and bodies for "${id}"`),
      ),
    ];
  });
}
