import { Client, Item, TypedJson, Worker } from 'holdfast';

const hf = new Client('127.0.0.1:7400', { codec: TypedJson });

const invoice = (id) =>
  new Item({ id, due: new Date('2027-01-05') }, { dedupKey: `invoice-${id}` });
const results = await hf.enqueueManyWithResults('invoices', [17n, 18n, 17n].map(invoice));
console.log(results.filter((result) => result.duplicate).length, 'was already there');

const handler = new URL('render.mjs', import.meta.url);
const worker = new Worker(hf, 'invoices', handler, { processes: true, timeout: '5m' });
await worker.run({ handleSignals: true });
