// Adds a job for each body: producer.mjs QUEUE BODY...

import { randomUUID } from 'node:crypto';
import { call } from './nodes.mjs';

const [queue, ...bodies] = process.argv.slice(2);
for (const body of bodies) {
  // With this key, a repeat adds no second job.
  const { id } = await call('Enqueue', { queue, body: Buffer.from(body), dedupKey: randomUUID() });
  console.log('added', id);
}
