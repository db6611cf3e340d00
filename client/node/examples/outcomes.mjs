import { setTimeout as pause } from 'node:timers/promises';
import { Bury, Client, Retry, Snooze, Worker } from 'holdfast';

async function report(job) {
  const { kind, pages } = job.data;
  if (kind === 'unknown') throw new Bury('nobody can make this report'); // no more attempts
  if (kind === 'early') throw new Snooze('10m'); // back for 10 minutes, no failure
  if (kind === 'busy') throw new Retry('the printer is busy', { delay: '30s' }); // a failure
  for (let page = 1; page <= pages; ++page) {
    if (job.signal.aborted) return; // the job is not done, and runs again
    await pause(10);
    console.log('page', page);
  }
}

const hf = new Client('127.0.0.1:7400');
const worker = new Worker(hf, 'reports', report, { concurrency: 2, timeout: '5m' });
await worker.run({ handleSignals: true });
