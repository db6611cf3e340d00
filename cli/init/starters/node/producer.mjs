import { Client } from 'holdfast';

const nodes = process.env.HOLDFAST_ENDPOINT || '127.0.0.1:7400,127.0.0.1:7401,127.0.0.1:7402';
const hf = new Client(nodes, { token: process.env.HOLDFAST_TOKEN });

console.log('added job', await hf.enqueue('mail', { to: process.argv[2] ?? 'anna' }));
await hf.close();
