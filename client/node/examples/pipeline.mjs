import { Client, Worker } from 'holdfast';

const hf = new Client('127.0.0.1:7400');
await hf.enqueue('orders', { order: 17 });

new Worker(hf, 'orders', (job) => {
  console.log('charged', job.data.order);
  job.followUp('shipping', job.data, { group: job.group });
});
new Worker(hf, 'shipping', (job) => {
  console.log('shipped', job.data.order);
  job.followUp('surveys', job.data, { group: job.group, delay: '7d' });
});
process.once('SIGTERM', () => hf.close());
