import { Client, Item, Worker } from 'holdfast';

const hf = new Client('127.0.0.1:7400');
await hf.enqueue('albums', { photos: 20 }, { dedupKey: 'holiday' });

new Worker(hf, 'photos', (job) => console.log('resized', job.data));
new Worker(hf, 'covers', (job) => console.log('cover of', job.endedBatch.done, 'photos'));
new Worker(hf, 'albums', async (job) => {
  const name = `album-${job.id}`; // the same in every attempt
  const options = { onSuccess: { queue: 'covers' }, keep: '14d' };
  const batch = hf.batch('photos', name, options);
  if (!(await batch.open())) return; // An earlier attempt has added all jobs.
  const photo = (_, n) => new Item(n, { dedupKey: `${name}-${n}` });
  await batch.addMany(Array.from({ length: job.data.photos }, photo), { dedupWindow: '14d' });
  await batch.close();
});
process.once('SIGTERM', () => hf.close());
