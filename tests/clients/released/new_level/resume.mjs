// Uses a feature of level 10 from Node.js. ../fallbacks.py describes the output.

import { Client } from 'holdfast';

const hf = Client.fromEnvironment();
try {
  await hf.call('resumeQueue', { queue: 'q', onlyHolds: true });
  console.log('done');
} catch (error) {
  console.log(error.reason, error.message);
}
await hf.close();
