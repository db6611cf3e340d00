// Data arrives as it was given or is refused with its path; codecs; bulk enqueues; failure records.
// The library does all this before it calls a server, so the fake stands in for one.

import assert from 'node:assert/strict';
import { Blob } from 'node:buffer';
import { test } from 'node:test';
import { URLSearchParams } from 'node:url';
import { deserialize, serialize } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { Bury, FakeHoldfast, Item, Retry, TypedJson, Worker } from '../dist/index.mjs';

async function arriving(data, options) {
  const hf = new FakeHoldfast(options);
  await hf.enqueue('q', data);
  return (await hf.reserve('q'))[0];
}

class Secretive {
  #value = 1;
  get value() {
    return this.#value;
  }
}

const LOST_BY_JSON = [
  ...[new Map([[1, 2]]), new Set([1]), new WeakMap(), new Blob(['x']), new Float32Array(1), /x/],
  ...[NaN, Infinity, new Date(NaN), () => {}, Symbol('s'), new Error('x'), Promise.resolve()],
  ...[new URLSearchParams('a=1'), [1].values(), new Secretive(), runInNewContext('new Map()')],
];

test('what JSON would lose is refused with its path, at any depth and with either codec', async () => {
  for (const codec of [undefined, TypedJson]) {
    const also = codec ? [] : [1n, new Uint8Array(1), new ArrayBuffer(1)];
    for (const value of LOST_BY_JSON) {
      await assert.rejects(arriving(value, { codec }), /^TypeError: data: JSON cannot/);
    }
    for (const value of [...LOST_BY_JSON, ...also]) {
      await assert.rejects(arriving({ a: [0, { b: value }] }, { codec }), /data\.a\[1\]\.b: JSON/);
    }
    await assert.rejects(arriving([undefined], { codec }), /data\[0\]: JSON/);
    const ring = { next: {} };
    ring.next.next = ring;
    await assert.rejects(arriving(ring, { codec }), /data\.next\.next contains itself/);
  }
});

test('invalid dates of libraries and arrays with only named items are rejected', async () => {
  const date = (isValid) => ({ isValid, toJSON: () => null });
  for (const value of [date(false), date(() => false), Object.assign([], { a: 1 })]) {
    await assert.rejects(arriving({ value }), /^TypeError: data\.value: JSON cannot/);
  }
  const rows = Object.assign(new (class Rows extends Array {})(), { count: 0 });
  const { data } = await arriving([date(undefined), rows, Object.assign([1], { total: 5 })]);
  assert.deepEqual(data, [null, [], [1]]);
});

test('a whole number that would lose digits fails the decoding', async () => {
  const read = async (text) => (await arriving(Buffer.from(text))).data;
  const lossy = ['9007199254740993', '{"id": -9223372036854775807}', '["\\\\",9007199254740993]'];
  for (const text of [...lossy, '9'.repeat(400)]) {
    const readAll = async () => Object.values(await read(text));
    await assert.rejects(readAll, /^RangeError: the number 9.*TypedJson/);
  }
  const partly = await read('{"to": "anna", "id": 9007199254740993}');
  assert.equal(partly.to, 'anna');
  partly.id = 7;
  assert.deepEqual(partly, { to: 'anna', id: 7 });
  const exact = [2n ** 53n, 2n ** 60n, 10n ** 23n].map(String);
  const others = ['0.9007199254740993', '9007199254740993.5', '9007199254740993e2'];
  for (const text of [...exact, ...others, '"\\" 9007199254740993"']) {
    assert.equal(await read(text), JSON.parse(text));
  }
  const doubles = [2 ** 60, 1e21, ...Array.from({ length: 999 }, (_, i) => 2 ** 53 * 1.013 ** i)];
  assert.deepEqual((await arriving(doubles)).data, doubles);
});

test('a generator may reuse one object for all items', async () => {
  const hf = new FakeHoldfast();
  function* reusing() {
    for (const item = { n: 0 }; item.n < 3; ++item.n) yield item;
  }
  await hf.enqueueMany('q', reusing());
  assert.deepEqual(
    hf.jobs('q').map((job) => job.data.n),
    [0, 1, 2],
  );
});

test('everything else is written as JSON.stringify writes it', async () => {
  const twice = { n: 1 };
  const values = [
    ...[
      new Date(0),
      new URL('http://a/b'),
      new (class Point {
        x = 1;
      })(),
      new (class Ping {})(),
    ],
    ...[{ gone: undefined }, [twice, twice], { file: Buffer.from('ab') }, Object(5), '\ud800'],
    ...[JSON.parse('{"__proto__":{"a":1}}'), Object.create(null), runInNewContext('({ a: {} })')],
    { exact: JSON.rawJSON?.('1e1000') },
  ];
  for (const value of values)
    assert.equal(String((await arriving(value)).body), JSON.stringify(value));
  assert.equal((await arriving(undefined)).data, null);
});

test('bytes and attributes are copied when they are passed', async () => {
  const hf = new FakeHoldfast();
  const [memory, attributes] = [new Uint8Array([1, 2, 3]), { n: 'first' }];
  const views = [memory, memory.buffer, new DataView(memory.buffer, 1), Buffer.from(memory.buffer)];
  const added = views.map((view) => hf.enqueue('q', view, { attributes }));
  memory.fill(0);
  attributes.n = 'changed';
  await Promise.all(added);
  const stored = (await hf.reserve('q', { maxJobs: 9 })).map(
    (job) => job.body.toString('hex') + job.attributes.n,
  );
  assert.deepEqual(stored, ['010203first', '010203first', '0203first', '010203first']);
});

test('TypedJson carries dates, BigInt and bytes, and escapes $type', async () => {
  const own = { $type: 'bigint', value: { $type: 'x', at: new Date(1) } };
  const data = { at: new Date(8e15), n: -(2n ** 80n), bytes: new Uint8Array([0, 255]), own };
  for (const codec of [TypedJson, new TypedJson()]) {
    assert.deepEqual((await arriving(data, { codec })).data, data);
  }
  const wire = '[{"$type":"bigint","value":"5"},{"$type":"object","value":{"$type":1}}]';
  assert.equal(String(TypedJson.encode([5n, { $type: 1 }])), wire);
});

test("TypedJson reads Python's values, and names what it cannot read", () => {
  const read = ($type, value) => TypedJson.decode(Buffer.from(JSON.stringify({ $type, value })));
  const time = new Date('2027-01-05T09:00:00.123Z');
  assert.deepEqual(read('datetime', '2027-01-05T10:00:00.123456+01:00'), time);
  assert.deepEqual(read('datetime', '2027-01-05T09:00:00.123000'), time);
  for (const type of ['date', 'decimal', 'uuid']) assert.equal(read(type, '1.10'), '1.10');
  assert.throws(() => read('money', '1'), /\$type 'money'/);
  for (const type of ['datetime', 'bigint', 'bytes', 'object']) {
    assert.throws(() => read(type, '?'), /cannot read '\?'/);
  }
});

test('a codec applies to jobs, items, schedules, workers and the fake', async () => {
  const hf = new FakeHoldfast({ codec: { encode: serialize, decode: deserialize } });
  const data = new Map([[1, new Set([2])]]);
  await hf.enqueueMany('q', [data, new Item(data)]);
  await hf.putSchedule('q', 'hourly', data, { every: '1h' });
  hf.advance('1h');
  const seen = [hf.jobs('q')[0].data, hf.makeJob(data).data];
  await hf.drain(new Worker(hf, 'q', (job) => seen.push(job.data)));
  assert.deepEqual(seen, new Array(5).fill(data));
  const codec = { encode: async () => Buffer.alloc(1), decode: String };
  await assert.rejects(arriving(1, { codec }), /encode returned Promise/);
});

test('a bulk enqueue checks all items before it sends one', async () => {
  const hf = new FakeHoldfast();
  for (const wrong of [new Set(), new Item(3, { delay: 'soon' }), new Item(3, { jobId: 'a' })]) {
    const error = await hf.enqueueMany('q', [1, 2, wrong, 4]).catch((caught) => caught);
    assert.match(String(error), /^TypeError: item 2: .*no item was added/);
    assert.deepEqual(error.results, [error, error, error, error]);
  }
  for (const items of ['abc', { a: 1 }, null, Buffer.from('ab'), (async function* () {})()]) {
    await assert.rejects(hf.enqueueMany('q', items), /^TypeError: items: /);
  }
  await assert.rejects(hf.enqueueMany('q', [1, 2], { dedupKey: 'k' }), /new Item/);
  assert.deepEqual(hf.jobs('q'), []);
});

test('failure records show every cause, and never [object Object]', async () => {
  const inner = new AggregateError([new RangeError('b', { cause: { status: 502 } }), { code: 7 }]);
  const ring = new Error('ring');
  ring.cause = new AggregateError([ring]);
  const cases = [
    [
      new AggregateError([new TypeError('a'), inner], 'all'),
      /^all \[TypeError: a; AggregateError: \[RangeError: b; { code: 7 }]]/,
    ],
    [inner, /Contains: RangeError: b[^]*Caused by: { status: 502 }/],
    [new Error({ code: 7 }), /an object that was converted/],
    [Object.assign(new Error(), { message: { code: 7 } }), /^{ code: 7 }/],
    [new Bury({ code: 7 }), /^{ code: 7 }/],
    [new Retry(new RangeError('full')), /^full[^]*Caused by: RangeError: full/],
    [new Bury('gone', new RangeError('404')), /^gone[^]*Caused by: RangeError: 404/],
    [new Retry('busy', new RangeError('429')), /^busy[^]*Caused by: RangeError: 429/],
    [ring, /^ring[^]*Caused by: AggregateError/],
  ];
  for (const [error, expected] of cases) {
    const hf = new FakeHoldfast();
    await hf.enqueue('q');
    await hf.drain(new Worker(hf, 'q', () => Promise.reject(error), { name: 'mailer' }), {
      retry: true,
    });
    const [{ message, stack, worker }] = hf.jobs('q')[0].failureRecords;
    assert.match(`${message}\n${stack}`, expected);
    assert.doesNotMatch(message + stack, /\[object Object]/);
    assert.equal(worker, 'mailer');
  }
});
