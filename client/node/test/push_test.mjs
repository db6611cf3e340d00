// Push queues on a real node, with a receiver on loopback.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { after, before, test } from 'node:test';
import { inspect, promisify } from 'node:util';
import { Client, FakeHoldfast } from '../dist/index.mjs';
import { startCluster, until } from './support/cluster.mjs';

const SECRET = `whsec_${'A'.repeat(32)}`;

const requests = [];
// Answers /500 with that status, and so on.
const receiver = createServer((request, response) => {
  requests.push(request.headers);
  if (request.url === '/429') response.setHeader('Retry-After', '3600');
  response.writeHead(Number(request.url.slice(1)) || 200).end('said');
});
let cluster;
let hf;
let address;
let url;

before(async () => {
  await once(receiver.listen(0, '127.0.0.1'), 'listening');
  address = `127.0.0.1:${receiver.address().port}`;
  url = `http://${address}/`;
  cluster = await startCluster(1, ['--push-allow=only,127.0.0.1']);
  hf = new Client(cluster.endpoints);
});

after(async () => {
  receiver.close();
  await hf.close();
  await cluster.stop();
});

/** A client whose calls go through `call`. */
const through = (call) => Object.create(hf, { service: { value: { call } } });

test('an update changes only what it names', async () => {
  const first = await hf.updatePush('a', { subscribers: [url], ackLater: true, timeout: '3s' });
  assert.deepEqual([first.mode, first.timeout, first.concurrency], ['multicast', 3000, 32]);
  assert.equal((await hf.getQueue('a')).pushes, true);
  assert.deepEqual(await hf.updatePush('a', { subscribers: [new URL(url)] }), first);
  const changes = { mode: 'unicast', ackLater: false, ackTime: 7000, concurrency: 2 };
  const expectedVersion = first.version;
  const second = await hf.updatePush('a', { ...changes, timeout: 0, expectedVersion });
  assert.deepEqual(second, { ...first, ...changes, timeout: 30_000, version: second.version });
  await assert.rejects(hf.updatePush('a', { timeout: '1s', expectedVersion }), { code: 'ABORTED' });
  await assert.rejects(hf.updatePush('a', { subscribers: [] }), /subscriber_removed/);
  await hf.unsubscribe('a', url);
  await hf.enqueue('a', 'stays');
  await hf.deletePush('a');
  assert.deepEqual([await hf.getPush('a'), (await hf.getQueue('a')).pushes], [undefined, false]);
  await assert.rejects(hf.getPush('absent'), { reason: 'QUEUE_NOT_FOUND' });
});

test('hidden values cannot be written back', async () => {
  const given = { url: `http://me:hush@${address}/?key=hush`, name: 'app', headers: { K: 'hush' } };
  await hf.updatePush('b', { subscribers: [given], secret: SECRET });
  const hidden = await hf.getPush('b');
  assert.doesNotMatch(inspect(hidden, { depth: 9 }), /hush|whsec/);
  const { subscribers } = hidden;
  await assert.rejects(hf.updatePush('b', { subscribers }), /subscribers\[0\].*showSecrets/);
  const shown = await hf.getPush('b', { showSecrets: true });
  assert.deepEqual(shown.subscribers, [{ ...given, queue: '', redacted: false }]);
  assert.equal(shown.secrets[0].secret, SECRET);
  assert.deepEqual(await hf.updatePush('b', { subscribers: shown.subscribers }), shown);
});

test('a repeated rotation adds one secret', async () => {
  await hf.updatePush('c', { secret: SECRET });
  const twice = through((...call) => hf.service.call(...call).then(() => hf.service.call(...call)));
  const secret = await twice.rotatePushSecret('c', { keepOld: '1h' });
  const { secrets } = await hf.getPush('c', { showSecrets: true });
  assert.deepEqual(secrets, [
    { secret, expiresAt: undefined },
    { secret: SECRET, expiresAt: new Date(secrets[1].expiresAt) },
  ]);
  await hf.rotatePushSecret('c', { keepOld: 0 });
  assert.equal((await hf.getPush('c')).secrets.length, 1);
});

test('the newer settings are set, kept and cleared', async () => {
  const plain = await hf.updatePush('g', { subscribers: [url] });
  const ironmq = { project: 'shop', name: 'new orders' };
  const newer = { sendAttributes: true, noRetryStatuses: [410, 422], errorQueue: 'errors', ironmq };
  await hf.updatePush('g', newer);
  const kept = await hf.updatePush('g', { subscribers: [url] });
  assert.deepEqual(kept, { ...plain, ...newer, version: kept.version });
  const off = { sendAttributes: false, noRetryStatuses: [], errorQueue: '', ironmq: false };
  const cleared = await hf.updatePush('g', off);
  assert.deepEqual(cleared, { ...plain, version: cleared.version });
  for (const pace of ['fixed', 'adaptive']) {
    assert.equal((await hf.updatePush('g', { pace })).pace, pace);
  }
});

test('each subscriber has its own secrets', async () => {
  const first = await hf.updatePush('h', {
    subscribers: ['a', 'b'].map((name) => ({ url: url + name, name })),
    secretPerSubscriber: true,
    subscriberSecrets: { a: SECRET },
  });
  const added = await hf.rotateSubscriberSecret('h', 'a', { keepOld: '1h' });
  const { subscribers, subscriberSecrets, version } = await hf.getPush('h', { showSecrets: true });
  assert.deepEqual(
    subscriberSecrets.a.map(({ secret }) => secret),
    [added, SECRET],
  );
  assert.deepEqual(subscriberSecrets.b, first.subscriberSecrets.b);
  assert.equal((await hf.updatePush('h', { subscribers })).version, version);
  assert.doesNotMatch(inspect(await hf.getPush('h'), { depth: 9 }), /whsec/);
});

test('a hold is shown', async () => {
  await hf.updatePush('i', { subscribers: [{ url: `${url}429`, name: 'busy' }] });
  const id = await hf.enqueue('i', 1);
  const isHeld = (activity) => activity?.subscriber === 'busy' && activity.holdEndsAt > new Date();
  await until(async () => isHeld((await hf.getPush('i', { showActivity: true })).activities[0]));
  await until(async () => isHeld((await hf.getPushStatus(id))[0].activity));
  assert.deepEqual((await hf.getPush('i')).activities, []);
  const { progress } = await hf.getPush('i', { showActivity: true });
  assert.equal(progress.backlogs[0].jobs, 1);
  assert.equal(progress.backlogs[0].missedJobs, 0);
});

test('statuses follow answers and acknowledgements', async () => {
  await hf.updateQueue('d', { retryPolicy: { maxAttempts: 1 } });
  const subscribers = ['202', '500'].map((name) => ({ url: url + name, name }));
  await hf.updatePush('d', { subscribers, ackLater: true, ackTime: '1h' });
  const id = await hf.enqueue('d', 1);
  const states = async () => (await hf.getPushStatus(id)).map(({ state }) => state).join();
  await until(async () => (await states()) === 'accepted,failed');
  const [accepted, failed] = await hf.getPushStatus(id);
  assert.ok(accepted.dueAt > accepted.lastTryAt);
  assert.deepEqual([failed.tries, failed.statusCode, failed.message], [1, 500, 'said']);
  const headers = requests.find((each) => each['holdfast-subscriber'] === '202');
  await hf.ackPush(headers['holdfast-ack'], headers['holdfast-subscriber']);
  assert.equal(await states(), 'done,failed');
  await assert.rejects(hf.getPushStatus(2 ** 40), /keepFinished/);
});

test('wrong arguments are named', async () => {
  for (const [options, message] of [
    [{ subscribers: url }, /subscribers: .* not an array/],
    [{ url }, /use 'subscribers'/],
    [{ subscribers: [{ url, header: {} }] }, /did you mean 'headers'/],
    [{ subscribers: [{ url, headers: { A: undefined } }] }, /subscribers\[0\].headers.A/],
    [{ mode: 'all' }, /mode/],
    [{ timeout: 'soon' }, /timeout/],
    [{ secret: '' }, /secret is empty/],
    [{ noRetryStatuses: 410 }, /noRetryStatuses: .* not an array/],
    [{ ironmq: { project: 'shop' } }, /ironmq.name/],
    [{ expectedVersion: -1n }, /expectedVersion/],
  ]) {
    await assert.rejects(hf.updatePush('e', options), { name: 'TypeError', message });
  }
  await assert.rejects(hf.updatePush('e', { subscribers: ['audit'] }), {
    reason: 'INVALID_FIELD',
    field: /subscribers\[0\]/,
  });
});

test('the fake refuses clearly', async () => {
  await assert.rejects(new FakeHoldfast().updatePush('f', {}), /updatePush.*startTemporaryNode/);
  await assert.rejects(new FakeHoldfast().rotateSubscriberSecret('f', 'a'), /startTemporaryNode/);
});

test('push.mjs delivers its job', async () => {
  const cwd = new URL('../examples/', import.meta.url);
  const code = readFileSync(new URL('push.mjs', cwd), 'utf8')
    .replace('127.0.0.1:7400', cluster.endpoints[0])
    .replace('127.0.0.1:8000', address);
  const words = ['--input-type=module', '--eval', code];
  const { stdout } = await promisify(execFile)(process.execPath, words, { cwd, timeout: 100_000 });
  assert.deepEqual(stdout.trim().split('\n').slice(1).sort(), ['audit done', `${url}jobs done`]);
});
