import { Client, Worker } from 'holdfast';

const nodes = process.env.HOLDFAST_ENDPOINT || '127.0.0.1:7400,127.0.0.1:7401,127.0.0.1:7402';
const hf = new Client(nodes, { token: process.env.HOLDFAST_TOKEN });

// If the handler throws, the job is retried later.
const worker = new Worker(hf, 'mail', async (job) => {
  console.log('to', job.data.to);
});
for (const signal of ['SIGTERM', 'SIGINT']) process.once(signal, () => worker.close());
await worker.run();
