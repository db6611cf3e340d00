// A saga whose second step needs an upgrade of the servers. Its data is that step's attempts.

import { HoldfastError } from '../../dist/index.mjs';

export function tooOld() {
  throw new HoldfastError('upgrade me', { reason: 'SERVER_TOO_OLD', code: 'UNIMPLEMENTED' });
}

export default async function saga(job) {
  job.onAbort('cleanup', 0);
  await job.step('book', () => 0);
  try {
    await job.step('pay', tooOld, { attempts: job.data });
  } catch (error) {
    await job.step('undo', () => 0);
    throw error;
  }
}
