// The fake accepts and refuses the same calls as a real node, with the same field.

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { Client, FakeHoldfast, Worker, startTemporaryNode } from '../dist/index.mjs';
import { all, until } from './support/cluster.mjs';
import { startProgram } from './support/program.mjs';

const text = (length) => 'x'.repeat(length);
const pairs = (count) => Object.fromEntries(Array.from({ length: count }, (_, i) => [`k${i}`, '']));
const typed = (name, type = 't', size = 0) => ({ [name]: { type, value: text(size) } });
const LEASE = { id: 2 ** 50, token: 1n };
const NAMES = [
  [text(200), 'a-+/;.$_()'],
  ['', 'tenant:42', '-a', 'ä', 'a b', 'a\n', text(201)],
];

const job = (name) => (hf, value) => hf.enqueue('q', {}, { [name]: value });
const queue = (name) => (hf, value) => hf.updateQueue('options', { [name]: value });
const schedule = (hf, options) => hf.putSchedule('ticks', 's', {}, { cron: '@yearly', ...options });

/** [a call, values that are valid, values that are not] */
const TABLE = [
  [(hf, name) => hf.enqueue(name), ...NAMES],
  [(hf, name) => hf.reserve(name), ...NAMES],
  [(hf, name) => hf.updateQueue(name, { retryPolicy: { maxAttempts: 1 } }), ...NAMES],
  ...['getQueue', 'pauseQueue', 'resumeQueue', 'purgeQueue', 'deleteQueue'].map((method) => [
    (hf, name) => hf[method](name),
    ...NAMES,
  ]),
  [(hf, name) => hf.kick(name, 1), ...NAMES],
  [(hf, name) => all(hf.listJobs(name, 'ready')), ...NAMES],
  [(hf, name) => hf.putSchedule(name, 's', {}, { every: '300d' }), ...NAMES],
  ...['getSchedule', 'pauseSchedule', 'resumeSchedule', 'runSchedule', 'deleteSchedule'].map(
    (method) => [(hf, name) => hf[method]('ticks', name), ...NAMES],
  ),
  [(hf, name) => all(hf.listSchedules(name)), [''], ['a:b']],
  [(hf, size) => all(hf.listQueues(text(size))), [200], [201]],
  [(hf, size) => hf.enqueue('q', Buffer.alloc(size)), [0, 1 << 20], [(1 << 20) + 1]],
  [job('dedupKey'), [text(255)], [text(256), 'ä'.repeat(128)]],
  [
    job('attributes'),
    [pairs(32), { [text(255)]: '' }, { a: text(16383) }],
    [pairs(33), { '': 'a' }, { [text(256)]: '' }, { a: text(16384) }],
  ],
  [
    job('typedAttributes'),
    [typed(text(256), text(256)), typed('n', 't', (1 << 20) - 4)],
    [typed(''), typed('n', ''), typed(text(257)), typed('n', 't', (1 << 20) - 3)],
  ],
  [
    (hf, attributes) => hf.enqueue('q', {}, { attributes, typedAttributes: typed('n') }),
    [pairs(31)],
    [pairs(32), { n: '' }],
  ],
  [(hf, typedAttributes) => schedule(hf, { typedAttributes }), [{}], [typed('n')]],
  [
    queue('labels'),
    [pairs(100), { [text(512)]: text(4096) }],
    [pairs(101), { '': '' }, { [text(513)]: '' }, { a: text(4097) }],
  ],
  [job('group'), [text(128), 'ä b', 0], [text(129), 'ä'.repeat(65), 'a\n', '\x7f']],
  [(hf, name) => all(hf.listGroups(name)), ...NAMES],
  ...['name', 'prefix'].map((option) => [
    (hf, size) => all(hf.listGroups('q', { [option]: text(size) })),
    [128],
    [129],
  ]),
  [(hf, size) => all(hf.listJobs('q', 'ready', { group: text(size) })), [128], [129]],
  [
    queue('groupMaxRate'),
    [{ jobs: 1, period: '1d' }],
    [
      { jobs: 0, burst: 1 },
      { jobs: 1, period: 999 },
    ],
  ],
  [job('delay'), [0, '3650d'], ['3650d1ms', 1e300]],
  [job('lease'), [0, 1, '30d'], [0.5, '30d1ms']],
  [job('ttl'), [0, '3650d'], [0.5, '3651d']],
  [job('dedupWindow'), ['30d'], ['31d']],
  [job('dedupScope'), ['window'], ['waiting', 'done']],
  [job('onRepeat'), ['keep'], ['replace']],
  [
    (hf, dedupScope) => hf.enqueue('q', {}, { dedupKey: 'k', dedupScope, dedupWindow: 1 }),
    ['window'],
    ['done'],
  ],
  [
    (hf, count) => hf.reserve(Array.from({ length: count }, (_, i) => `none${i}`)),
    [1_000],
    [0, 1_001],
  ],
  [
    (hf, options) => hf.reserve('none', options),
    [{ maxJobs: 1_000 }],
    [{ maxJobs: 1_001 }, { wait: '2d' }, { lease: '31d' }],
  ],
  [
    (hf, options) => hf.release(LEASE, options),
    [{ holdQueue: '1h', holdGroup: '1h' }],
    [{ holdQueue: '61m' }, { holdGroup: '61m' }, { delay: '3651d' }],
  ],
  [(hf, length) => hf.touch(LEASE, length), ['30d'], ['31d']],
  [
    (hf, lease) => hf.delete(lease),
    [LEASE],
    [
      { ...LEASE, id: 0 },
      { ...LEASE, token: 0n },
    ],
  ],
  [(hf, id) => hf.getJob(id), [LEASE.id], [0]],
  ...['kickJobs', 'deleteJobs'].map((method) => [
    (hf, ids) => hf[method](ids),
    [new Array(1_000).fill(LEASE.id)],
    [[], [0], new Array(1_001).fill(LEASE.id)],
  ]),
  [(hf, span) => hf.pauseQueue('paused', span), [undefined, '3650d'], [0, '3651d']],
  [queue('defaultLease'), [0, '30d'], ['31d']],
  [queue('ttl'), [0], ['3651d']],
  [queue('dedupWindow'), [0], ['31d']],
  [queue('alertAge'), [1], [0.5, '3651d']],
  [
    queue('retryPolicy'),
    [{ backoffMin: '1d' }, { multiplier: 10 }],
    [
      { backoffMin: '25h' },
      { backoffMax: '25h' },
      { backoffMin: 9, backoffMax: 8 },
      { multiplier: 0.5 },
      { multiplier: 11 },
    ],
  ],
  [
    queue('maxRate'),
    [{ jobs: 0 }, { jobs: 1, period: '1d' }],
    [
      { jobs: 0, burst: 1 },
      { jobs: 1, period: 999 },
      { jobs: 1, period: '25h' },
    ],
  ],
  [
    (hf, cron) => schedule(hf, { cron }),
    [
      ' @Daily ',
      '0 9-17/2 * * MON-fri',
      '0,30 0 0 ? jan *',
      '0 0 29 2 *',
      '0 0 30 2 fri-sun',
      '10/20 0 1 1 *',
      '0 5-1 * * *',
      '0 0 L * *',
      '0 0 15W * *',
      '0 0 * * 1#2',
      '0 0 * * friL',
      'CRON_TZ=Asia/Tokyo 0 3 * * *',
    ],
    [
      '',
      'daily',
      '@reboot',
      '* * * *',
      '60 * * * *',
      '0 0 L-31 * *',
      '0 0 31W 4 *',
      '0 10 * * ? *',
      'TZ=Mars @daily',
      '0 0 ? * 5#3',
      '*/0 * * * *',
      '*/61 * * * *',
      '0 0 * * L',
      '0 0 30 2 *',
      '0, 0 * * *',
      '0 0 0 * * * 2030',
    ],
  ],
  [
    (hf, timeZone) => schedule(hf, { timeZone }),
    ['', 'UTC', 'Asia/Tokyo', 'CET', 'europe/berlin'],
    ['Mars/Olympus', '+01:00', 'PST', 'CEST'],
  ],
  [(hf, every) => hf.previewSchedule({ every }), ['1s', '366d'], [0, 999, 1000.5, '367d']],
  [(hf, count) => hf.previewSchedule({ every: '1h' }, count), [100], [101]],
  [
    (hf, size) => hf.putSchedule('ticks', 's', Buffer.alloc(size), { every: '300d' }),
    [65_536],
    [65_537],
  ],
  [
    schedule,
    [{ attributes: pairs(30) }, { noOverlap: true }],
    [
      { every: '1h' },
      { cron: undefined, every: '1h', timeZone: 'UTC' },
      { attributes: pairs(31) },
      { attributes: { a: text(15 << 10) } },
      { attributes: { 'holdfast.tick': '' } },
      { noOverlap: true, dedupKey: 'k' },
      { ttl: '3651d' },
    ],
  ],
];

/** The class of the error and its field, if the call is invalid. */
function refusalOf(call) {
  return call.then(
    () => undefined,
    (error) => (error.code === 'NOT_FOUND' ? undefined : `${error.name} ${error.field ?? error}`),
  );
}

test('the fake refuses what a real node refuses', async (t) => {
  const node = await startTemporaryNode();
  const [real, fake] = [new Client(node.endpoint, { timeout: '60s' }), new FakeHoldfast()];
  t.after(() => real.close().then(node.stop));
  const differences = [];
  for (const [call, valid, invalid] of TABLE) {
    for (const value of [...valid, ...invalid]) {
      const [there, here] = [
        await refusalOf(call(real, value)),
        await refusalOf(call(fake, value)),
      ];
      if (there === here && (there === undefined) === valid.includes(value)) continue;
      differences.push(`${call} with ${inspect(value).slice(0, 80)}: node ${there}, fake ${here}`);
    }
  }
  assert.deepEqual(differences, []);
});

test('the fake refuses an invalid worker, and says what it does not model', async () => {
  const fake = new FakeHoldfast();
  await assert.rejects(fake.drain(new Worker(fake, 'a:b', () => {})), { reason: 'INVALID_FIELD' });
  await assert.rejects(fake.previewSchedule({ cron: '@daily' }), /use startTemporaryNode/);
  for (const name of ['deadLetterChain', 'deadLetterMustExist']) {
    await assert.rejects(fake.updateQueue('q', { [name]: true }), /does not model/);
  }
  for (const call of [
    () => fake.updateQueue('q', { cancelMode: 'wait' }),
    () => fake.updateQueue('q', { backAfterAttempts: 3 }),
    () => fake.updateQueue('q', { groupBalance: 30 }),
    () => fake.batch('q', { strict: true }).add(0),
    () => fake.listJobs('q', 'ready', { batch: 'b' }).next(),
    () => fake.call('why', { queue: 'q' }),
  ]) {
    await assert.rejects(call, /does not model/);
  }
});

test('a temporary node cleans up, and says why it cannot start', async () => {
  const node = await startTemporaryNode();
  const { spawnargs } = node.process;
  const folder = dirname(spawnargs[spawnargs.indexOf('--data-dir') + 1]);
  assert.ok(existsSync(folder));
  await node.stop();
  assert.deepEqual([existsSync(folder), node.process.signalCode], [false, 'SIGKILL']);
  await assert.rejects(startTemporaryNode({ binary: './missing' }), /ENOENT.*HOLDFAST_BIN/);
  await assert.rejects(startTemporaryNode({ flags: ['--shards', 'many'] }), /exit code[^]*shards/);
});

test('a temporary node ends with a process that is killed', async (t) => {
  const source = `const { endpoint, process: { spawnargs } } = await startTemporaryNode();
    console.log(JSON.stringify([endpoint, spawnargs[spawnargs.indexOf('--data-dir') + 1]]));
    process.kill(process.pid, 'SIGKILL');`;
  const program = startProgram(t, source, []);
  await program.ended;
  const [endpoint, dataDir] = JSON.parse(program.output);
  await until(() => !existsSync(dirname(dataDir)));
  const hf = new Client(endpoint, { timeout: '500ms', onEvent: () => {} });
  t.after(() => hf.close());
  await assert.rejects(hf.getQueue('q'), { name: 'Unavailable' });
});
