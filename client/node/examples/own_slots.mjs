import { Client, Worker } from 'holdfast';

const hf = new Client('127.0.0.1:7400');
await hf.enqueue('uploads', 'cat.mp4');
await hf.enqueue('receipts', 'anna');

const handle = (job) => console.log(job.queue, job.data);
const worker = new Worker(hf, ['receipts', 'alerts', 'uploads'], handle, {
  concurrency: 20,
  queueConcurrency: { uploads: 2 },
});
await worker.run({ handleSignals: true });
