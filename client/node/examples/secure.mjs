import { Client } from 'holdfast';

const hf = Client.fromEnvironment();
await hf.enqueue('mail', { to: 'anna' });

const [job] = await hf.reserve('mail');
await hf.delete(job);
console.log('to', job.data.to);
