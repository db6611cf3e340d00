import { Client, Worker } from 'holdfast';

const hf = new Client('127.0.0.1:7400');
const batch = hf.batch('rows', { onEnd: { queue: 'summaries' } });
await batch.addMany(Array.from({ length: 500 }, (_, row) => ({ row })));
await batch.close();

new Worker(hf, 'rows', (job) => console.log('row', job.data.row));
new Worker(hf, 'summaries', ({ endedBatch }) => {
  console.log(`${endedBatch.done} of ${endedBatch.total} rows are done`);
});
process.once('SIGTERM', () => hf.close());
