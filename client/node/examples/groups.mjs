import { Client, Retry, Worker } from 'holdfast';

const hf = new Client('127.0.0.1:7400');

// One job of a group at a time, even after failures.
await hf.updateQueue('webhooks', { groupOrdered: true });
await hf.enqueue('webhooks', { status: 429 }, { group: 'tenant-7' });
await hf.enqueueMany('webhooks', [{ status: 200 }, { status: 204 }], { group: 'tenant-42' });

const worker = new Worker(hf, 'webhooks', (job) => {
  // The other tenants go on.
  if (job.data.status === 429) throw new Retry('too many requests', { holdGroup: '30s' });
  console.log(job.group, job.data.status);
});
await worker.run({ handleSignals: true });

for await (const group of hf.listGroups('webhooks', { onlyWaiting: true })) {
  console.log(group.name, 'waits:', group.wait, group.holdingJobId);
}
