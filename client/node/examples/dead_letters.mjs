import { Client, Worker } from 'holdfast';

const hf = new Client('127.0.0.1:7400');
await hf.updateQueue('sms', { deadLetterQueue: 'sms.dead', retryPolicy: { maxAttempts: 1 } });
await hf.enqueue('sms', { to: 'anna' });

const worker = new Worker(hf, 'sms', () => {
  throw new Error('the gateway is down');
});
await worker.run({ handleSignals: true });

for await (const letter of hf.listJobs('sms.dead', 'ready')) {
  console.log('from', letter.origin.queue, 'after:', letter.failureRecords.at(-1).message);
}
