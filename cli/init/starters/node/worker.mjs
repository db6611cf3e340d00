import { readFileSync } from 'node:fs';
import { Client, Worker } from 'holdfast';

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

// If the handler throws, the job is retried later.
const worker = new Worker(hf, 'mail', async (job) => {
  console.log('to', job.data.to);
});
for (const signal of ['SIGTERM', 'SIGINT']) process.once(signal, () => worker.close());
await worker.run();
