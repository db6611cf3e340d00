// A workflow of replay_test.mjs that uses all that must cross from a child process to its worker.

import { Bury, ReceiveTimeout, registerErrors } from '../../dist/index.mjs';

class Declined extends Error {}
registerErrors(Declined);

export default async function (job) {
  if (job.data === 'broken') throw new Bury('broken');
  if (job.data === 'leaf') return [job.stepKey('a/b'), job.attributes];
  if (job.data === 'start') return job.restart({ first: await job.receive('word') });
  const declined = await job
    .step('card', () => Promise.reject(new Declined()), { attempts: 2 })
    .catch((error) => error instanceof Declined);
  // This branch rejects while the job waits for something else.
  const branch = (async () => await job.call(job.queue, 'broken'))();
  const isLate = await job
    .receive('none', { timeout: '1d' })
    .catch((error) => error instanceof ReceiveTimeout);
  const outcome = await branch.catch((error) => error.outcome);
  const leaf = await job.call(job.queue, 'leaf', { name: 'leaf' });
  return [job.data.first, await job.receive('word'), declined, isLate, outcome, ...leaf];
}
