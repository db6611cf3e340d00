// The parts that need no server: texts, backoff and the producer.

import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';

const load = createRequire(import.meta.url);
const { describe, fromDuration, toDuration, toMs } = load('../dist/modules/model/duration.js');
const { parseEndpoints, toText } = load('../dist/modules/transport/endpoints.js');
const { waitMs } = load('../dist/modules/worker/backoff.js');
const { Producer } = load('../dist/modules/client/producer.js');
const { HoldfastError } = load('../dist/modules/model/errors.js');
const { fromEnding } = load('../dist/modules/transport/call_error.js');
const { Credentials } = load('../dist/modules/transport/credentials.js');
const { Nodes } = load('../dist/modules/transport/nodes.js');
const { Warnings } = load('../dist/modules/model/warnings.js');

test('a failed leader is also left as an endpoint', () => {
  const endpoints = parseEndpoints('127.0.0.1:1,127.0.0.1:2');
  const options = { followLeaders: false, warnings: new Warnings({}) };
  const nodes = new Nodes(endpoints, new Credentials(), 1_000, () => {}, options);
  const first = nodes.current;
  const leader = { isHinted: true, name: first.name };
  const second = nodes.moveFrom(leader);
  assert.notEqual(second, first);
  assert.equal(nodes.moveFrom(leader), second);
});

test('a span is milliseconds or a text with units', () => {
  const cases = { '250ms': 250, '5s': 5_000, '1h30m': 5_400_000, '1.5s': 1_500, '7d': 604_800_000 };
  for (const [text, ms] of Object.entries(cases)) assert.equal(toMs(text, 'delay'), ms);
  assert.equal(toMs(17, 'delay'), 17);
  for (const wrong of ['', '5', 's', '5 weeks', '-1s', -1, NaN, Infinity, null, {}]) {
    assert.throws(() => toMs(wrong, 'delay'), /^TypeError: delay: .* is not a duration/);
  }
  assert.equal(describe(5_400_000), '1h30m');
});

test('a span keeps its microseconds on the wire', () => {
  assert.deepEqual(toDuration(1_500.0004), { seconds: 1n, nanos: 500_001_000 });
  assert.equal(fromDuration(toDuration(86_400_250)), 86_400_250);
});

test('endpoints are hosts with ports, in one text or several', () => {
  const names = (endpoints) => parseEndpoints(endpoints).map(toText);
  assert.deepEqual(names('a:1, b c:3'), ['a:1', 'b:7400', 'c:3']);
  assert.deepEqual(names(['[::1]', '10.0.0.1:7400', '[::1]:7400']), [
    '[::1]:7400',
    '10.0.0.1:7400',
  ]);
  for (const wrong of ['', ' , ', 'http://a', 'a:0', 'a:x', ':1', '::1', '[a]:1', 'a/b']) {
    assert.throws(() => parseEndpoints(wrong), TypeError);
  }
  assert.throws(() => parseEndpoints('redis://u:secret,x@a'), /is not shown/);
});

test('the wait is a quarter more or less, unless a function gives it', () => {
  assert.deepEqual(
    [0, 1].map((random) => waitMs('2s', 1, () => random)),
    [1_500, 2_500],
  );
  assert.equal(
    waitMs((failures) => failures * 10, 3, Math.random),
    30,
  );
});

test('only an error with a reason of Holdfast says that nothing was done', () => {
  const error = fromEnding({ code: 14, details: 'connection dropped' }, 'proxy:1');
  assert.deepEqual(
    [error.reason, error.code, error.outcomeKnown, error.retryable],
    ['OUTCOME_UNKNOWN', 'UNAVAILABLE', false, true],
  );
});

test('a reset by a proxy is retried, whatever its code', () => {
  for (const [code, details] of [
    [7, 'Protocol not secure enough'],
    [8, 'Bandwidth exhausted or memory limit exceeded'],
    [13, 'Received RST_STREAM with code 2'],
  ]) {
    const error = fromEnding({ code, details });
    assert.deepEqual(
      [error.name, error.outcomeKnown, error.retryable],
      ['Unavailable', false, true],
    );
  }
});

/** A service that records its enqueues and answers them when told. */
function recorder() {
  const calls = [];
  let id = 0;
  const call = ({ queue, jobs }) =>
    new Promise((resolve, reject) => {
      const answer = () => resolve({ results: jobs.map(() => ({ jobId: BigInt(++id) })) });
      calls.push({ queue, bodies: jobs.map(({ body }) => String(body)), answer, reject });
    });
  return { calls, call };
}

const LIMITS = { jobsMax: 10_000, bytesMax: 1 << 20 };
const idsOf = async (added) => (await Promise.all(added)).map(({ id }) => id);
const spec = (text) => ({ body: Buffer.from(text) });

test('while a message is under way, the next one collects', async () => {
  const service = recorder();
  const producer = new Producer(service.call, LIMITS);
  const first = [producer.add('q', spec('1'), 5_000), producer.add('q', spec('2'), 5_000)];
  await pause(1);
  const rest = [producer.add('q', spec('3'), 5_000), producer.add('q', spec('4'), 5_000)];
  const other = producer.add('other', spec('5'), 5_000);
  await pause(1);
  assert.deepEqual(
    service.calls.map(({ bodies }) => bodies),
    [['1', '2'], ['5']],
  );
  service.calls[0].answer();
  service.calls[1].answer();
  assert.deepEqual(await idsOf(first), [1, 2]);
  await pause(1);
  assert.deepEqual(service.calls[2].bodies, ['3', '4']);
  service.calls[2].answer();
  assert.deepEqual(await idsOf([other, ...rest]), [3, 4, 5]);
});

test('beyond the limit a job waits for room', async () => {
  const service = recorder();
  const producer = new Producer(service.call, { ...LIMITS, jobsMax: 2 });
  const added = ['1', '2', '3'].map((text) => producer.add('q', spec(text), 5_000));
  await pause(1);
  assert.deepEqual(service.calls[0].bodies, ['1', '2']);
  service.calls[0].answer();
  await pause(1);
  assert.deepEqual(service.calls[1].bodies, ['3']);
  service.calls[1].answer();
  assert.deepEqual(await idsOf(added), [1, 2, 3]);
  await producer.close();
});

test('an invalid job does not harm those that it travels with', async () => {
  const service = recorder();
  const producer = new Producer(service.call, LIMITS);
  const added = ['1', 'bad', '3'].map((text) => producer.add('q', spec(text), 5_000));
  await pause(1);
  const field = 'jobs[1].body';
  service.calls[0].reject(new HoldfastError('too long', { reason: 'INVALID_FIELD', field }));
  await assert.rejects(added[1], { reason: 'INVALID_FIELD' });
  await pause(1);
  assert.deepEqual(service.calls[1].bodies, ['1', '3']);
  service.calls[1].answer();
  assert.deepEqual(await idsOf([added[0], added[2]]), [1, 2]);
});

test('a job that is not answered in time fails, and says whether it was sent', async () => {
  const producer = new Producer(recorder().call, { ...LIMITS, jobsMax: 1 });
  const [sent, waiting] = [producer.add('q', spec('1'), 50), producer.add('q', spec('2'), 50)];
  const closed = producer.close();
  await assert.rejects(sent, { outcomeKnown: false, retryable: true });
  await assert.rejects(waiting, { outcomeKnown: true, retryable: true });
  await closed;
});
