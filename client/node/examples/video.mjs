import { Client, Worker } from 'holdfast';

const hf = new Client('127.0.0.1:7400');
const sizesOf = () => [480, 720];

new Worker(hf, 'transcode', ({ data }) => `${data.size}-${data.file}`);
new Worker(hf, 'publish', ({ data }) => `published ${data.join(' and ')}`);

new Worker(hf, 'video', async (job) => {
  const sizes = await job.step('probe', () => sizesOf(job.data));
  const parts = sizes.map((size) => ({ file: job.data, size }));
  const files = await job.map('transcode', parts);
  return await job.call('publish', files);
});
process.once('SIGTERM', () => hf.close());

console.log(await hf.enqueueAndWait('video', 'cat.mp4'));
await hf.close();
