import { Client } from 'holdfast';

const hf = new Client('127.0.0.1:7400');

const key = { queue: 'reminders', dedupKey: 'invoice-17' };
await hf.enqueue(key.queue, {}, { dedupKey: key.dedupKey, dedupScope: 'done', delay: '7d' });
console.log((await hf.getJob(key)).state, await hf.cancelJob(key));

await hf.updateGroup('exports', 'tenant-42', { maxReserved: 20, maxRate: { jobs: 50 } });
await hf.pauseGroup('exports', 'tenant-7');
await hf.resumeGroup('exports', 'tenant-7');
for await (const group of hf.listGroups('exports')) console.log(group.name, group.maxReserved);

const match = { type: ['paid', { prefix: 'refund.' }] };
await hf.subscribe('sales', { queue: 'billing', match });
await hf.unsubscribe('sales', 'billing');

await hf.close();
