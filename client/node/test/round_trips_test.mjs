// Every value arrives equal, is converted as the docs say, or is rejected with its type.
//
//   SEED=7 VALUES=100000 node --test test/round_trips_test.mjs

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FakeHoldfast, Outbox, TypedJson, Worker } from '../dist/index.mjs';
import { dice, randomContainer } from './support/random_values.mjs';

const silenceWarnings = ['result_lost'];
const SEED = Number(process.env.SEED ?? 1);
const VALUES = Number(process.env.VALUES ?? 500);

async function take(hf, queue) {
  const [job] = await hf.reserve(queue);
  await hf.delete(job);
  return job.data;
}

/** Each resolves with the value that arrives. */
const PATHS = {
  async body(hf, value) {
    await hf.enqueue('q', value);
    return take(hf, 'q');
  },
  async 'follow-up'(hf, value) {
    await hf.enqueue('q');
    await hf.drain(new Worker(hf, 'q', (job) => job.followUp('next', value)));
    return take(hf, 'next');
  },
  result(hf, value) {
    new Worker(hf, 'q', () => value);
    return hf.enqueueAndWait('q');
  },
  async 'outbox row'(_hf, value, codec) {
    let rows;
    const database = { query: async (_sql, [json]) => (rows = JSON.parse(json)) };
    await new Outbox({ codec }).enqueue(database, 'q', value);
    const body = Buffer.from(rows[0].body.slice(2), 'hex');
    return codec ? codec.decode(body) : JSON.parse(body);
  },
};

for (const codec of [undefined, TypedJson]) {
  for (const [path, send] of Object.entries(PATHS)) {
    test(`${VALUES} values of seed ${SEED}: ${path}, ${codec?.name ?? 'JSON'}`, async () => {
      const roll = dice(SEED);
      const outcomes = new Set();
      for (let n = 0; n < VALUES; ++n) {
        const { value, arrives, rejected } = randomContainer(roll, codec !== undefined);
        const sent = send(new FakeHoldfast({ codec, silenceWarnings }), value, codec);
        outcomes.add(rejected ? 'rejected' : 'arrived');
        if (rejected) {
          const naming = new RegExp(`JSON cannot represent .*\\b${rejected[0]}\\b`, 's');
          await assert.rejects(sent, naming, `value ${n} has a ${rejected[0]}`);
        } else {
          assert.deepEqual({ n, value: await sent }, { n, value: arrives });
        }
      }
      assert.equal(outcomes.size, 2);
    });
  }
}

test('a promise is rejected in data, and awaited in a result', async () => {
  const value = { total: Promise.resolve(1) };
  for (const [path, send] of Object.entries(PATHS)) {
    const sent = send(new FakeHoldfast({ silenceWarnings }), value);
    if (path === 'result') assert.deepEqual(await sent, { total: 1 });
    else await assert.rejects(sent, /data\.total: JSON cannot represent Promise/);
  }
});
