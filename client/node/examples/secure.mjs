import { readFileSync } from 'node:fs';
import { Client } from 'holdfast';

const hf = new Client(process.env.HOLDFAST_ENDPOINT, {
  tls: { ca: readFileSync(process.env.HOLDFAST_CA) },
  token: process.env.HOLDFAST_TOKEN,
});
await hf.enqueue('mail', { to: 'anna' });

const [job] = await hf.reserve('mail');
await hf.delete(job);
console.log('to', job.data.to);
