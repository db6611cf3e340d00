// Replaces a failed job by a changed copy.

import { ApiError, call } from '../lib/api.js';
import { isJson } from '../lib/body.js';
import { box, h } from '../lib/dom.js';
import { editableAttributes, editableBody, toChange } from '../lib/edit.js';
import { errorText, plural, shorten } from '../lib/format.js';
import { button } from '../parts/buttons.js';
import { ask } from '../parts/dialog.js';
import { banner, note } from '../parts/elements.js';
import { field, textArea, valuesOf } from '../parts/forms.js';
import { notify } from '../parts/notices.js';

const BODY_BYTES_MAX = 1 << 20;
const ERROR_LENGTH_MAX = 300;

/** @param {Api.Job} job */
function fields(job) {
  const { text, obstacle } = editableBody(job);
  const attributes = editableAttributes(job);
  const hidden =
    Object.keys(job.attributes).length + job.typed_attributes.length - attributes.length;
  return [
    obstacle
      ? banner('muted', `The body ${obstacle}. The copy gets it unchanged.`)
      : textArea('Body', 'body', text, undefined, { rows: 8, autofocus: true }),
    textArea(
      'Attributes (NAME=VALUE, one per line)',
      'attributes',
      attributes.map((pair) => pair.join('=')).join('\n'),
      hidden ? `The copy also keeps ${plural(hidden, 'attribute')} not shown here.` : undefined,
    ),
    box('fields', field('Priority', 'priority', { value: job.priority })),
    job.group &&
      h(
        'label',
        {},
        h('p', {}, 'The copy goes behind the later jobs of its group.'),
        h('input', { type: 'checkbox', name: 'reorder' }),
        ' Allow this even in an ordered queue',
      ),
  ];
}

/**
 * @param {string} job_id
 * @param {(id: string) => void} onReplaced Gets the id of the copy.
 */
async function editJob(job_id, onReplaced) {
  // Pages and lists have only the start of a body.
  const { job } = await call('Holdfast/Peek', { job_id, body_bytes_max: BODY_BYTES_MAX });
  if (!job) return;
  const { queue } = job;
  const error = errorText(job.failure_records.at(-1));
  const wasJson = isJson(editableBody(job).text ?? '');
  const broken = banner('warning', 'The body is no longer valid JSON.');
  broken.hidden = true;
  const form = ask({
    title: `Edit and retry job ${job_id}`,
    content: [
      error && banner('bad', shorten(error, ERROR_LENGTH_MAX)),
      fields(job),
      broken,
      note(`A copy with a new id and no failures replaces this job, and is ready in ${queue}.`),
    ],
    confirm: `Replace job ${job_id} of ${queue}`,
    async action(values, request_id) {
      const copy = await call('Holdfast/EditJob', {
        ...toChange(job, values),
        queue,
        job_id,
        allow_reordering: Boolean(values.reorder),
        request_id,
      }).catch((error) => {
        if (error instanceof ApiError && error.reason === 'JOB_NOT_FOUND')
          error.message += ' An earlier edit may have replaced it.';
        throw error;
      });
      notify(`Job ${copy.job_id} has replaced job ${job_id}.`);
      onReplaced(copy.job_id);
    },
  });
  form.addEventListener('input', () => (broken.hidden = !wasJson || isJson(valuesOf(form).body)));
}

/**
 * Undefined unless the job is buried, is a dead letter or waits for a retry, outside a workflow.
 * @param {Api.Job} job
 * @param {(id: string) => void} onReplaced
 */
export function editButton(job, onReplaced) {
  const { state, failures, losses, origin } = job;
  if (job.step_count || Number(job.parent_id) || /RESERVED|FINISHED/.test(state)) return undefined;
  if (state !== 'JOB_STATE_BURIED' && !origin && failures + losses === 0) return undefined;
  return button('Edit and retry', () => editJob(job.id, onReplaced));
}
