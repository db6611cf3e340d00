// The program for the release's Node.js library. ../old_clients.py describes its commands.

import { existsSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { Client, Worker } from 'holdfast';

async function handle(job) {
  console.log('started');
  if (job.data === 'fail') throw new Error('failed on purpose');
  while (!existsSync(job.data)) {
    if (job.signal.aborted) return console.log('gave up');
    await setTimeout(10);
  }
  return console.log('finished');
}

function report(words, results) {
  words.forEach((word, i) => console.log(word, results[i].reason ?? 'added'));
}

const [command, queue, ...words] = process.argv.slice(2);
const hf = Client.fromEnvironment();
if (command === 'share') {
  const calls = words.map((word) =>
    hf.enqueue(queue, word, word[0] === '_' ? {} : { group: word[0] }).catch((error) => error),
  );
  report(words, await Promise.all(calls));
} else if (command === 'bulk') {
  report(words, await hf.enqueueMany(queue, words).catch((error) => error.results));
} else if (command === 'kick') {
  console.log(String(await hf.kick(queue, 100).catch((error) => error.reason)));
} else {
  const options = { maxAttempts: 2, backoff: '10ms', stopTimeout: '100ms' };
  await new Worker(hf, queue, handle, options).run({ handleSignals: true });
}
await hf.close();
