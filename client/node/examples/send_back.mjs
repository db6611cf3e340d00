import { Client } from 'holdfast';

const hf = new Client('127.0.0.1:7400');
const task = await hf.sendBackJobs('orders.dead', { group: 'tenant-42' });
const { changed } = await hf.waitForTask(task, { timeout: '5m' });
console.log('sent back', changed);
