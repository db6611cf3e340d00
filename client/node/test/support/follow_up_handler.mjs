// A handler that notes a follow-up, and then ends as its job says.

import { Bury, Retry, Snooze, Skip } from '../../dist/index.mjs';

const THROWN = {
  done: () => undefined,
  skip: () => new Skip(),
  error: () => new Error('error'),
  retry: () => new Retry(),
  return: () => new Snooze({ delay: '1h' }),
  bury: () => new Bury('bury'),
  refused: () => undefined,
  forgiven: () => new Error('forgiven'),
  repeated: (first) => first && new Error('repeated'),
};
const seen = new Set();

export const ENDINGS = Object.keys(THROWN);

export default function handle(job) {
  // Only the server knows its limit for bodies.
  const data = job.data === 'refused' ? 'x'.repeat(2 << 20) : [job.data, new Date(0)];
  job.followUp(`${job.queue}.next`, data);
  const thrown = THROWN[job.data](!seen.has(`${job.queue} ${job.id}`));
  seen.add(`${job.queue} ${job.id}`);
  if (thrown) throw thrown;
}
