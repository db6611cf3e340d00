import { Client, JobFailed, Worker } from 'holdfast';

const hf = new Client('127.0.0.1:7400');

new Worker(hf, 'sums', (job) => {
  job.progress(0.4, 'row 200 of 500');
  return { total: job.data.reduce((a, b) => a + b) };
});
process.once('SIGTERM', () => hf.close());

try {
  const { total } = await hf.enqueueAndWait('sums', [1, 2, 3], { timeout: '1m' });
  console.log('total', total);
} catch (error) {
  if (!(error instanceof JobFailed)) throw error;
  console.log(error.outcome, error.failure);
}

for await (const job of hf.listJobs('sums', 'finished', { outcome: 'done' })) {
  console.log(job.id, 'was done by', job.worker, 'at', job.finishedAt);
}
await hf.close();
