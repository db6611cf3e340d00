// Only compiled: the types of calls and maps must accept what released programs pass and infer.

import type { Job } from 'holdfast';

export function mixed(job: Job, ids: string[] | number[]): Promise<unknown> {
  const work = [job.call('bill')];
  work.push(job.step('note', () => 1));
  let parts = job.map('ship', ids);
  if (ids.length === 0) parts = Promise.resolve([]);
  job.map('pack', [{ id: 1 }], { key: ({ id }) => id }).cancel();
  return Promise.all([...work, parts]);
}
