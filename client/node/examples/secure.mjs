import { readFileSync } from 'node:fs';
import { Client } from 'holdfast';

const { env } = process;
const [ca, cert, key] = [env.HOLDFAST_CA, env.HOLDFAST_CERT, env.HOLDFAST_KEY].map((path) =>
  path ? readFileSync(path) : undefined,
);
const useTls = ca || cert || !/^(|0|false|no|off)$/i.test(env.HOLDFAST_USE_TLS ?? '');
const hf = new Client(env.HOLDFAST_ENDPOINT || '127.0.0.1:7400', {
  tls: useTls ? { ca, cert, key } : false,
  token: env.HOLDFAST_TOKEN,
});
await hf.enqueue('mail', { to: 'anna' });

const [job] = await hf.reserve('mail');
await hf.delete(job);
console.log('to', job.data.to);
