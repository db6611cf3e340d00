// The programs in examples/workflows: their effects, the days of those, and their results.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { inTurn, sharedNode } from '../support/workflow_lab.mjs';

const start = sharedNode();

/** `check` returns the effects that it expects. Those of one day may come in any order. */
function pattern(name, check) {
  test(name, async (t) => {
    const [lab, example] = [await start(t), await import(`../../examples/workflows/${name}.mjs`)];
    const services = (given = {}) =>
      new Proxy({}, { get: (_, key) => lab.service(key, given[key]) });
    const flows = (given) => example.default(services(given));
    const expected = await check({ ...lab, services, flows }, example);
    assert.deepEqual([lab.effects.sort(), lab.warnings], [expected.sort(), []]);
  });
}

pattern('chain', async ({ add, drain, end, flows }) => {
  const id = await add('orders', 'book');
  await drain(flows());
  assert.deepEqual(await end(id), { receipt: 'charge', tracking: 'ship' });
  return [`0 charge ${id}/charge`, '0 pack book', `0 ship pack ${id}/shipments/ship`];
});

pattern('fan_out', async ({ add, drain, end, flows }) => {
  const trials = Object.entries({ a: '5d', b: '1d', c: '2d', d: '1d' });
  const id = await add(
    'rollouts',
    trials.map(([host, trial]) => ({ host, trial })),
  );
  await drain(flows());
  assert.deepEqual(await end(id), ['a', 'b', 'c', 'd']);
  return ['0 upgrade a', '0 upgrade b', '1 upgrade c', '3 upgrade d'];
});

pattern('approval', async ({ hf, add, drain, pass, end, day, flows }) => {
  const [answered, ignored] = [await add('expenses', 'desk'), await add('expenses', 'car')];
  await pass(flows(), '2d');
  await hf.send(answered, 'decision', 'yes');
  await drain(flows());
  assert.deepEqual([await end(answered), await end(ignored), await day()], ['yes', 'no answer', 3]);
  await assert.rejects(hf.send(ignored, 'decision', 'yes'), { reason: 'JOB_NOT_FOUND' });
  return ['0 ask desk', '0 ask car'];
});

pattern('polling', async ({ add, drain, end, flows }) => {
  const id = await add('transfers', 't');
  await drain(flows({ statusOf: inTurn('pending', new Error('busy'), 'pending', 'booked') }));
  assert.equal(await end(id), 'booked');
  return [0, 1, 1, 2].map((day) => `${day} statusOf t`);
});

pattern('cron', async ({ node, hf, pass, flows }, { schedule }) => {
  await schedule(hf, new Date(Number(await node.now()) + 86_400_000));
  await pass(flows(), '1d', '1d', '12h', '12h');
  await hf.deleteSchedule('reports', 'daily');
  return ['1 draft', '2.5 publish', '3 draft'];
});

pattern('mutex', async ({ hf, add, drain, flows }, { configure }) => {
  await configure(hf);
  for (const name of ['a1', 'a2', 'b1']) await add('migrations', name, { group: name[0] });
  await drain(flows());
  const days = Object.entries({ a1: 0, a2: 1, b1: 0 });
  return days.flatMap(([name, day]) => [`${day} expand ${name}`, `${day + 1} contract ${name}`]);
});

pattern('early_webhook', async ({ hf, add, drain, end, flows }, { onWebhook }) => {
  async function startPayment(reference) {
    for (const amount of [6, 6, 4]) await onWebhook(hf, { reference, amount, id: `e${amount}` });
  }
  const id = await add('payments', { price: 10 });
  await drain(flows({ startPayment }));
  assert.equal(await end(id), 10);
  return [`0 startPayment ${id}`];
});

pattern('cart', async ({ hf, drain, pass, flows }, { tell }) => {
  const ann = await tell(hf, 'ann', { add: 'tea' });
  await tell(hf, 'bob', { add: 'jam' });
  await pass(flows(), '1d');
  for (const user of ['ann', 'bob']) await tell(hf, user, { add: 'milk' });
  assert.equal(await tell(hf, 'ann', { checkout: true }), ann);
  await drain(flows({ order: (user) => tell(hf, user, { add: 'oil' }).then(String) }));
  return ['1 order ann tea,milk', '3 remind ann oil', '3 remind bob jam,milk'];
});

pattern('subscription', async ({ hf, add, drain, pass, end, rows, flows }) => {
  const id = await add('subscriptions', { month: 1 });
  await pass(flows(), '30d', '30d');
  assert.deepEqual(await rows(id), [
    'restart restart',
    'value bill',
    'note receives',
    'timer timer',
  ]);
  await hf.send(id, 'cancel');
  await drain(flows());
  assert.equal(await end(id), 3);
  return [`0 bill 1 ${id}/bill`, `30 bill 2 ${id}@1/bill`, `60 bill 3 ${id}@2/bill`];
});

pattern('agent', async ({ hf, add, drain, pass, end, flows }) => {
  const think = inTurn({ tool: 'map' }, { question: 'when' }, { answer: 'Oslo' });
  const id = await add('agents', 'trip');
  await pass(flows({ think }), '1d');
  await hf.send(id, 'reply', 'May');
  await drain(flows({ think }));
  assert.equal(await end(id), 'Oslo');
  return [
    '0 think trip',
    '0 useTool map',
    '0 think trip,useTool',
    '0 ask when',
    '1 think trip,useTool,May',
  ];
});

pattern('start_once', async ({ hf, pass, end, flows }, example) => {
  const id = await example.start(hf, 'o7');
  for (const span of ['12h', '12h', '1d']) {
    await pass(flows(), span);
    assert.equal(await example.start(hf, 'o7'), id);
  }
  assert.equal(await end(id), 'refund');
  return ['1 refund o7'];
});

pattern('new_code', async ({ add, drain, pass, flows, services }, { before }) => {
  await add('accounts', 'old');
  await pass(before(services()), '1d');
  await add('accounts', 'new');
  assert.equal((await drain(flows())).done, 2);
  return ['0 open old', '1 check new', '1 open new'];
});

pattern('cleanup', async ({ hf, add, drain, pass, end, flows }) => {
  const [cancelled, kept] = [await add('trials', 'a'), await add('trials', 'b')];
  await pass(flows(), '1d');
  await hf.cancelJob(cancelled);
  await drain(flows());
  assert.deepEqual([await end(cancelled), await end(kept)], ['cancelled', undefined]);
  return ['0 rent a', '0 rent b', '1 giveBack a', '3 giveBack b'];
});

pattern('child_timeout', async ({ node, add, drain, end, service }, example) => {
  const render = (signal) =>
    Promise.all([once(signal, 'abort'), node.advance('1d')]).then(() => service('stopped')());
  const id = await add('films');
  await drain(example.default({ render }));
  assert.equal(await end(id), 'preview only');
  return ['1 stopped'];
});

pattern('saga', async ({ hf, add, drain, end, flows }) => {
  const handlers = flows({ bookHotel: inTurn(new Error('no rooms'), 'room') });
  const id = await add('trips');
  await drain(handlers);
  await hf.kickJobs([id]);
  await drain(handlers);
  assert.match(await end(id), RegExp(`^buried no rooms.* jobs kick ${id} --step hotel$`));
  return ['0 bookFlight', '0 bookHotel', '0 cancelFlight bookFlight'];
});

pattern('fallback', async ({ add, drain, end, flows }, { Declined }) => {
  const id = await add('checkouts');
  await drain(flows({ chargeCard: inTurn(new Declined(), 'card') }));
  assert.equal(await end(id), 'chargeWallet');
  return ['0 chargeCard', '0 chargeWallet', '1 thank'];
});

pattern('reminder', async ({ hf, add, drain, pass, end, flows }) => {
  const [quick, slow] = [await add('contracts', 'ann'), await add('contracts', 'bob')];
  await pass(flows(), '12h');
  await hf.send(quick, 'signed', 'A');
  await pass(flows(), '12h', '4d');
  await hf.send(slow, 'signed', 'B');
  await drain(flows());
  assert.deepEqual([await end(quick), await end(slow)], ['A', 'B']);
  return ['1 remind bob'];
});

pattern('race', async ({ add, drain, end, flows }) => {
  const id = await add('parcels', [
    { name: 'slow', opensIn: '3d' },
    { name: 'fast', opensIn: '1d' },
  ]);
  const { left } = await drain(flows({ quote: (name) => name }));
  assert.deepEqual([await end(id), left], ['book', 0]);
  return ['1 quote fast', '1 book fast'];
});

pattern('timers', async ({ add, drain, flows }) => {
  await add('welcomes');
  assert.equal((await drain(flows())).done, 1);
  return ['1 mail 1', '3 mail 3', '7 mail 7'];
});

pattern('status_page', async ({ hf, add, pass, flows }, { statusOf }) => {
  const id = await add('deliveries');
  for (const [status, message] of [['unpaid', 'paid'], ['packing', 'packed'], ['shipped']]) {
    await pass(flows());
    assert.equal(await statusOf(hf, id), status);
    if (message) await hf.send(id, message);
  }
  return [];
});
