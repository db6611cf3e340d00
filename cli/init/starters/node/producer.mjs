import { readFileSync } from 'node:fs';
import { Client } from 'holdfast';

// The same variables as the command line reads.
const { env } = process;
const [ca, cert, key] = [env.HOLDFAST_CA, env.HOLDFAST_CERT, env.HOLDFAST_KEY].map((path) =>
  path ? readFileSync(path) : undefined,
);
const useTls = ca || cert || !/^(|0|false|no|off)$/i.test(env.HOLDFAST_USE_TLS ?? '');
const hf = new Client(env.HOLDFAST_ENDPOINT || '127.0.0.1:7400', {
  tls: useTls ? { ca, cert, key } : false,
  token: env.HOLDFAST_TOKEN,
});

console.log('added job', await hf.enqueue('mail', { to: process.argv[2] ?? 'anna' }));
await hf.close();
