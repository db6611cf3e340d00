// Names and values of options. SEED=N repeats a run of the property test.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { inspect } from 'node:util';
import { Client, FakeHoldfast, Retry, Snooze, Worker } from '../dist/index.mjs';
import { all, startCluster } from './support/cluster.mjs';

const SEED = Number(process.env.SEED ?? Math.floor(Math.random() * 2 ** 31));
const VALUES_PER_OPTION = 12;

let cluster;
let hf;

before(async () => {
  cluster = await startCluster();
  hf = new Client(cluster.endpoints, { timeout: '60s' });
});

after(async () => {
  await hf.close();
  await cluster.stop();
});

let state = SEED;
function below(limit) {
  state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
  return Math.floor((state / 2 ** 32) * limit);
}

const MAKERS = [
  ...[NaN, Infinity, 2 ** 53, true, false, Symbol('s'), 'a\ud800', '5 weeks'].map(
    (value) => () => value,
  ),
  () => -1 - below(9),
  () => 2 + below(7),
  () => 2.5 + below(7),
  () => String(2 + below(7)),
  () => BigInt(2 + below(7)),
  () => [anyValue()],
  () => new Map([['a', anyValue()]]),
  () => new Date(below(1e9)),
  () => Buffer.from('ab'),
  () => Promise.resolve(1),
  () => () => {},
];

function anyValue() {
  return MAKERS[below(MAKERS.length)]();
}

let names = 0;
const fresh = () => `q${++names}`;
const noop = () => {};

async function stored(options) {
  return hf.getJob(await hf.enqueue(fresh(), {}, options));
}

async function leased() {
  const queue = fresh();
  await hf.enqueue(queue);
  return (await hf.reserve(queue))[0];
}

/** For options that no answer shows: only a value of the right type may be accepted. */
function accepts(isRight, call) {
  return async (value) => (await call(value), isRight(value) ? value : 'a value of the wrong type');
}

const isNumber = (value) => Number.isFinite(value) && value >= 0;
const isWhole = (value) => /^\d+$/.test(typeof value === 'string' ? value : inspect(value));
const isFlag = (value) => typeof value === 'boolean';
const isFunction = (value) => typeof value === 'function';
const isText = (value) => ['string', 'number', 'bigint'].includes(typeof value);
const never = () => false;

/** A row for each of the named options. `call` gets the options, and the name. */
function rows(owner, list, isRight, call) {
  return list.split(' ').map((name) => {
    const attempt = (value) => call({ [name]: value }, name);
    return [owner, name, isRight === undefined ? attempt : accepts(isRight, attempt)];
  });
}

const echoed = undefined;
const worker = (options) => new Worker(new FakeHoldfast(), 'q', noop, options);
const client = (options) => new Client('127.0.0.1', options);
const schedule = (options) => hf.putSchedule(fresh(), 's', {}, { cron: '@daily', ...options });
const update = (options) => hf.updateQueue(fresh(), options);

/** [owner, name, a function that passes a value and returns what arrived] */
const OPTIONS = [
  ...rows('enqueue', 'priority dedupKey', echoed, async (o, name) => (await stored(o))[name]),
  ...rows('enqueue', 'delay lease ttl dedupWindow', isNumber, (o) => hf.enqueue(fresh(), {}, o)),
  ...rows('enqueue', 'timeout', isNumber, (o) => new FakeHoldfast().enqueue('q', {}, o)),
  ...rows('enqueue', 'attributes', (v) => !v, stored),
  ...rows('enqueue', 'dedupScope onRepeat', never, stored),
  ...rows(
    'attributes',
    'user',
    echoed,
    async (o) => (await stored({ attributes: o })).attributes.user,
  ),
  ...rows(
    'enqueue',
    'queue',
    echoed,
    async (o) => (await hf.getJob(await hf.enqueue(o.queue))).queue,
  ),
  ...rows('enqueueMany', 'priority', isWhole, (o) => hf.enqueueMany(fresh(), [1], o)),
  ...rows(
    'putSchedule',
    'cron timeZone missed noOverlap every',
    echoed,
    async (o, name) => (await schedule(o))[name],
  ),
  ...rows(
    'putSchedule',
    'name',
    echoed,
    async (o) => (await hf.putSchedule(fresh(), o.name, 0, { every: '9d' })).name,
  ),
  ...rows(
    'previewSchedule',
    'count',
    echoed,
    async (o) => (await hf.previewSchedule({ every: '1h' }, o.count)).length,
  ),
  ...rows(
    'updateQueue',
    'defaultLease ttl expiryAction maxJobs maxBytes maxReserved dedupWindow alertAge',
    echoed,
    async (o, name) => (await update(o))[name],
  ),
  ...rows('updateQueue', 'retryPolicy maxRate', never, update),
  ...rows(
    'retryPolicy',
    'maxAttempts',
    echoed,
    async (o) => (await update({ retryPolicy: o })).retryPolicy.maxAttempts || Infinity,
  ),
  ...rows(
    'retryPolicy',
    'backoffMin backoffMax multiplier',
    echoed,
    async (o, name) => (await update({ retryPolicy: o })).retryPolicy[name],
  ),
  ...rows(
    'maxRate',
    'jobs period burst',
    echoed,
    async (o, name) => (await update({ maxRate: { jobs: 1, ...o } })).maxRate[name],
  ),
  ...rows('pauseQueue', 'duration', isNumber, (o) => hf.pauseQueue(fresh(), o.duration)),
  ...rows('purgeQueue', 'states', never, (o) => hf.purgeQueue('q1', o.states)),
  ...rows('listQueues', 'prefix', isText, (o) => all(hf.listQueues(o.prefix))),
  ...rows('listJobs', 'state', never, (o) => all(hf.listJobs('q1', o.state))),
  ...rows('getJob', 'id', isWhole, (o) =>
    hf.getJob(o.id).catch((error) => assert.equal(error.reason, 'JOB_NOT_FOUND', error)),
  ),
  ...rows(
    'kick',
    'maxJobs',
    (v) => isWhole(v) || v === Infinity,
    async (o) => hf.kick((await leased()).queue, o.maxJobs),
  ),
  ...rows(
    'kickJobs',
    'ids',
    (v) => Array.isArray(v) && isWhole(v[0]),
    (o) => hf.kickJobs(o.ids),
  ),
  ...rows('deleteJobs', 'cancelReserved', isFlag, (o) => hf.deleteJobs([2 ** 50], o)),
  ...rows('reserve', 'maxJobs', isWhole, (o) => hf.reserve('empty', o)),
  ...rows('reserve', 'wait lease', isNumber, (o) => hf.reserve('empty', o)),
  ...rows('release', 'delay holdQueue', isNumber, async (o) => hf.release(await leased(), o)),
  ...rows('release', 'priority', isWhole, async (o) => hf.release(await leased(), o)),
  ...rows('release', 'failed', isFlag, async (o) => hf.release(await leased(), o)),
  ...rows('touch', 'lease', isNumber, async (o) => hf.touch(await leased(), o.lease)),
  ...rows('Retry', 'delay holdQueue', isNumber, (o) => new Retry(o)),
  ...rows('Snooze', 'delay holdQueue', isNumber, (o) => new Snooze(o)),
  ...rows('Worker', 'concurrency prefetch', isWhole, worker),
  ...rows('Worker', 'maxAttempts', (v) => isWhole(v) || v === Infinity, worker),
  ...rows('Worker', 'lease timeout stopTimeout', isNumber, worker),
  ...rows('Worker', 'backoff', (v) => isNumber(v) || isFunction(v), worker),
  ...rows('Worker', 'middleware', (v) => Array.isArray(v) && isFunction(v[0]), worker),
  ...rows('Worker', 'name', isText, worker),
  ...rows('Worker', 'processes', isFlag, worker),
  ...rows('Worker', 'onDisconnect', never, worker),
  ...rows('Worker', 'onEvent', isFunction, worker),
  ...rows('Client', 'timeout', isNumber, client),
  ...rows('Client', 'maxBufferedJobs maxBufferedBytes', isWhole, client),
  ...rows('Client', 'inject onEvent', isFunction, client),
  ...rows('Client', 'token', (v) => typeof v === 'string' || isFunction(v), client),
  ...rows('Client', 'tls followLeaders', isFlag, client),
  ...rows('Client', 'codec warnings', never, client),
  ...rows('tls', 'ca cert key', never, (tls) => client({ tls })),
];

function namesIt(error, owner, name) {
  if (error.reason === 'INVALID_FIELD') return Boolean(error.field);
  return error instanceof TypeError && [owner, name].some((word) => error.message.includes(word));
}

test(`each value of each option is refused by name, or arrives unchanged (SEED=${SEED})`, async () => {
  for (const [owner, name, pass] of OPTIONS) {
    const checks = Array.from({ length: VALUES_PER_OPTION }, anyValue).map(async (value) => {
      const what = `${owner} ${name}: ${inspect(value)}`;
      let arrived;
      try {
        arrived = await pass(value);
      } catch (error) {
        return assert.ok(namesIt(error, owner, name), `${what} gave ${error.stack}`);
      }
      // A number may arrive as its digits, and the other way round.
      const same = arrived === value || (typeof value !== 'object' && `${arrived}` === `${value}`);
      assert.ok(same, `${what} arrived as ${inspect(arrived)}`);
    });
    await Promise.all(checks);
  }
});

test('null means that an option is not set, and is refused as a name', async () => {
  const nulls = (list) => Object.fromEntries(list.split(' ').map((name) => [name, null]));
  const options = nulls('dedupKey delay priority lease ttl attributes dedupScope timeout');
  await hf.enqueueMany('nulls', [1, 2], options);
  await hf.enqueue('nulls', 3, null);
  const jobs = await all(hf.listJobs('nulls', 'ready'));
  assert.deepEqual(
    jobs.map((job) => [job.dedupKey, job.priority]),
    new Array(3).fill(['', 1024]),
  );
  assert.equal((await schedule(nulls('timeZone every noOverlap missed'))).noOverlap, false);
  worker(nulls('name backoff maxAttempts middleware onEvent processes'));
  client(nulls('token tls codec inject onEvent'));

  await assert.rejects(hf.enqueue(null), /^TypeError: queue: null/);
  await assert.rejects(hf.reserve([null]), /^TypeError: queues\[0]: null/);
  await assert.rejects(hf.getSchedule('q', null), /^TypeError: name: null/);
  await assert.rejects(stored({ attributes: { user: null } }), /attributes\.user: null/);
  await assert.rejects(update({ maxRate: null }), /^TypeError: maxRate: null/);
  await assert.rejects(hf.delete({ id: 1, token: null }), /^TypeError: token: null/);
});

test('misspellings and options of other libraries are refused, with advice', async () => {
  const cases = [
    [stored, { dedupkey: 'k' }, /'dedupkey': did you mean 'dedupKey'/],
    [stored, { dedup_key: 'k' }, /did you mean 'dedupKey'/],
    [stored, { priorty: 1 }, /did you mean 'priority'/],
    [stored, { dealy: 1 }, /did you mean 'delay'/],
    [stored, { delayMs: 1 }, /did you mean 'delay'/],
    [stored, { jobId: 'a' }, /'jobId': use 'dedupKey'/],
    [stored, { attempts: 3 }, /retryPolicy/],
    [stored, { startAfter: 3 }, /use 'delay'/],
    [schedule, { tz: 'Asia/Tokyo' }, /use 'timeZone'/],
    [schedule, { timezone: 'Asia/Tokyo' }, /did you mean 'timeZone'/],
    [worker, { concurency: 3 }, /did you mean 'concurrency'/],
    [worker, { limiter: {} }, /maxRate/],
    [client, { connection: {} }, /first argument/],
    [update, { retryPolicy: { attempts: 3 } }, /use 'maxAttempts'/],
    [update, { maxRate: { max: 3 } }, /use 'jobs'/],
    [update, { maxRate: { jobs: 3, per: 60 } }, /'per': use 'period'/],
    [update, { groupMaxRate: { jobs: 3, interval: 'minute' } }, /use 'period'/],
    [update, { maxRate: { jobs: 3, windowMs: 60_000 } }, /use 'period'/],
    [update, { colour: 'red' }, /no option 'colour'/],
    [(o) => new Retry(o), { delai: 3 }, /did you mean 'delay'/],
    [(o) => hf.enqueue('q', 'welcome', {}, o), { delay: 1 }, /a job has no name/],
    [(o) => new Worker('q', noop, o), {}, /\(client, queues, handler, options\)/],
  ];
  for (const [call, options, message] of cases) {
    await assert.rejects(async () => call(options), { name: 'TypeError', message });
  }
});

// `{ jobs: 10, per: '1m' }` once set 10 a second.
test('a rate has the period that its author meant', async (t) => {
  const warn = t.mock.method(console, 'warn', noop);
  for (const [given, period] of [
    [{ per: '1m' }, 60_000],
    [{ window: '1h30m' }, 5_400_000],
    [{ per: 'second' }, 1_000],
    [{ interval: 1_000 }, 1_000],
    [{ every: '1h', period: '1m' }, 60_000],
  ]) {
    await hf.updateQueue('rated', { maxRate: { jobs: 10, ...given } });
    assert.deepEqual((await hf.getQueue('rated')).maxRate, { jobs: 10, period, burst: 1 });
  }
  assert.match(warn.mock.calls[0].arguments[0], /no option 'per', and takes it as 'period'/);
});

test("BullMQ's (name, data) is refused, also if the data has fields like options", async () => {
  const data = [
    { to: 'a' },
    { to: 'a', subject: 'b' },
    { priority: 1, userId: 7 },
    { delay: 5, url: 'u' },
    { delay: 5, ttl: 9, url: 'u' },
    [1],
    'text',
    7,
  ];
  for (const name of ['welcome', 'send mail', 'user.created', 'mail/send', 'größe']) {
    for (const one of data) await assert.rejects(hf.enqueue('named', name, one), /has no name/);
  }
  await assert.rejects(hf.enqueue('named', '17', { to: 'a', subject: 'b' }), /has no name/);
  await assert.rejects(hf.getQueue('named'), { code: 'NOT_FOUND' });
});

test('options may be the result of `condition && options`', async () => {
  for (const unset of [false, 0, '']) {
    for (const data of [{}, 'text']) await hf.enqueue('optional', data, unset);
    await hf.enqueueMany('optional', [1], { attributes: unset });
  }
  assert.equal((await hf.getQueue('optional')).counts.ready, 9);
});

test('any other unknown option gets one warning', async (t) => {
  const warn = t.mock.method(console, 'warn', noop);
  const texts = [
    '{"is":"no name"}',
    'https://a.example/b',
    '/var/a.pdf',
    '17',
    'anna@example.com',
    'ab1f09c2-0000-4000-8000-000000000000',
    'this is a sentence',
  ];
  for (const data of [{ to: 'anna' }, 17, Buffer.from('a'), ...texts]) {
    await hf.enqueue('warned', data, { tenant: 'a' });
    await hf.enqueue('warned', data, { priority: 1, tenant: 'a' });
  }
  const lines = warn.mock.calls.map((call) => call.arguments[0]);
  assert.deepEqual(lines, ["holdfast: enqueue has no option 'tenant', and ignores it"]);
});
