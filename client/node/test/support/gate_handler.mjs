// A handler for child processes. It adds a job to QUEUE.started, and waits for one in QUEUE.gate.
// Its data is the node's endpoint.

import { Client } from '../../dist/index.mjs';

export default async function wait({ data, queue }) {
  const hf = new Client(data);
  await hf.enqueue(`${queue}.started`);
  await hf.reserve(`${queue}.gate`, { wait: '60s' });
  await hf.close();
}
