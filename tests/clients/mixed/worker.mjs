// Serves the queues OWN.*, and calls the queues OTHER.*: worker.mjs OWN ENDPOINT OTHER

import { Bury, Client, Worker } from 'holdfast';

const [own, endpoint, other] = process.argv.slice(2);
const VALUES = {
  nothing: undefined,
  null: null,
  empty: '',
  text: 'null',
  json: { list: [1, 2.5, false] },
};

const HANDLERS = {
  value: (job) => VALUES[job.data],
  bytes: (job) => job.body,
  echo: (job) => job.data,
  nested: (job) => job.map(`${other}.value`, job.data),
  broken: () => new Bury('no stock'),
  parent: async (job) => ({
    failure: await job
      .call(`${other}.broken`, 0, { name: 'broken' })
      .catch((error) => [error.step, error.outcome, error.failure.message]),
    values: await job.map(`${other}.value`, Object.keys(VALUES)),
    bytes: [...(await job.call(`${other}.bytes`, Buffer.of(0, 255)))],
    echo: await job.call(`${other}.echo`, job.data),
    nested: await job.call(`${other}.nested`, ['nothing', 'null']),
  }),
};

const hf = new Client(endpoint);
for (const [name, handler] of Object.entries(HANDLERS)) new Worker(hf, `${own}.${name}`, handler);
