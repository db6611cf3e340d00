// What a job of a workflow was asked to do. Approvers see it wherever they can answer.

import { call } from '../lib/api.js';
import { box } from '../lib/dom.js';
import { bytes } from '../lib/format.js';
import { facts, groupName, note } from './elements.js';
import { bodyBlock } from './job_body.js';

const INPUT_BYTES = 64 << 10;

/**
 * Returns a function that draws the job's key and its current input.
 * @param {string} job_id
 */
export async function readInput(job_id) {
  const request = { job_id, with_finished: true, body_bytes_max: INPUT_BYTES };
  const job = /** @type {Api.Job} */ ((await call('Holdfast/Peek', request)).job);
  // A restart leaves the body unchanged, and puts the new input into the first row.
  const [first] = job.needs_waits
    ? (await call('Holdfast/ListSteps', { job_id, result_bytes_max: INPUT_BYTES })).steps
    : [];
  const restart = first?.kind === 'STEP_KIND_RESTART' && first;
  const input = restart
    ? { body: restart.result?.value ?? '', omitted_body_bytes: restart.result?.omitted_bytes }
    : job;
  const omitted = input.omitted_body_bytes ?? 0;
  return () =>
    box(
      'input',
      facts({
        Key: job.dedup_key ? groupName(job.dedup_key) : undefined,
        Group: job.group ? groupName(job.group) : undefined,
        Input: [
          bodyBlock(input),
          restart && note('Since the last restart.'),
          omitted > 0 && note(`${bytes(omitted)} not shown.`),
        ],
      }),
    );
}
