// The role `warn` of tests/clients/CONTRACT.md.

import { Worker } from 'holdfast';
import { say } from './features.mjs';

async function workOnce(client, { queue, follow_up: next, max_attempts: maxAttempts }) {
  const handler = (job) => {
    if (next) job.followUp(next, {});
    void worker.close();
  };
  const options = { concurrency: 1, maxAttempts: maxAttempts || undefined };
  const worker = new Worker(client, queue, handler, options);
  await worker.run({ handleSignals: true });
}

export async function warn(client, lines) {
  for await (const line of lines) {
    const command = JSON.parse(line);
    const { n, queue, work, delay_ms: delayMs, ttl_ms: ttlMs } = command;
    const [delay, ttl] = [delayMs, ttlMs].map((ms) => (ms ? `${ms}ms` : undefined));
    try {
      await (work ? workOnce(client, command) : client.enqueue(queue, { n }, { delay, ttl }));
      say(work ? 'done' : 'added', { n });
    } catch (error) {
      if (error.reason !== 'WARNING_REJECTED') throw error;
      say('rejected', { n, reason: error.reason, message: error.message });
    }
  }
}
