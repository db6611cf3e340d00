import { Client, Worker } from 'holdfast';

const hf = new Client('127.0.0.1:7400');
await hf.enqueue('mail', { to: 'anna' }, { delay: '1s' });

const worker = new Worker(hf, 'mail', async (job) => {
  console.log('to', job.data.to);
});
await worker.run({ handleSignals: true });
