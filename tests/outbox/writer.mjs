// Writes the jobs of drivers_test.py: node writer.mjs QUEUE TEXT

import assert from 'node:assert/strict';
import { Item, Outbox } from 'holdfast';
import pg from 'pg';

const [queue, odd] = process.argv.slice(2);
const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL });
const client = await pool.connect();
const outbox = new Outbox({ table: 'public.holdfast_outbox' });
const injecting = new Outbox({ inject: (attributes) => (attributes.empty = '') });

assert.throws(() => new Outbox({ table: 'a"; --' }), /table/);
await assert.rejects(outbox.enqueue(pool, queue, 1), /Pool/);
await assert.rejects(outbox.enqueue(queue, 1), /first argument/);
for (const end of ['ROLLBACK', 'COMMIT']) {
  await client.query('BEGIN');
  await assert.rejects(outbox.enqueue(client, queue, 1, { dealy: 1 }), /delay/);
  await assert.rejects(outbox.enqueue(client, queue, 1, { group: 'a\0' }), TypeError);
  await assert.rejects(outbox.enqueueMany(client, queue, [1, 2n]), /item 1/);
  await assert.rejects(outbox.enqueue(client, 'mail:high', 1), /queue/);
  await injecting.enqueue(client, queue, odd, {
    priority: 0,
    delay: '1h',
    lease: 1500,
    ttl: '2h',
    attributes: { [odd]: odd },
    group: odd,
    dedupKey: odd,
    dedupWindow: '3h',
    keepFinished: '4h',
  });
  const second = new Item(Buffer.from([0, 255]), {
    priority: 2 ** 32 - 1,
    runAt: '2020-02-03T04:05:06.5Z',
    dedupKey: 'key',
    dedupScope: 'waiting',
    onRepeat: 'replace',
    maxDelay: '5h',
  });
  await outbox.enqueueMany(client, queue, [second, Buffer.alloc(0)]);
  await client.query(end);
}
client.release();
await pool.end();
