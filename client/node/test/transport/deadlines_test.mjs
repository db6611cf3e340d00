// What the calls share to save CPU time: timers and the buffer of the encoder. The tests move the
// clock themselves.

import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { test } from 'node:test';

const load = createRequire(import.meta.url);
const { Deadlines } = load('../../dist/modules/transport/deadlines.js');
const { DEADLINE_MS, Demand, EnqueueStream, IDLE_MS, SILENCE_MS_MAX } = load(
  '../../dist/modules/transport/enqueue_stream.js',
);
const { EnqueueRequest } = load('../../dist/modules/generated/holdfast/v1/enqueue.js');
const { NodeHints } = load('../../dist/modules/transport/node_hints.js');
const realTime = load('../../dist/modules/model/real_time.js');
const { toBytes } = load('../../dist/modules/transport/messages.js');

/** Runs `body` with a clock that starts at 0. `body` must not be asynchronous. */
function withClock(t, body) {
  const timers = new Set();
  let [now, created] = [0, 0];
  t.mock.method(performance, 'now', () => now);
  t.mock.method(realTime, 'clearTimeout', (timer) => timers.delete(timer));
  t.mock.method(realTime, 'setTimeout', (run, ms) => {
    const timer = { run, due: now + ms, holds: true };
    timer.ref = () => Object.assign(timer, { holds: true });
    timer.unref = () => Object.assign(timer, { holds: false });
    timers.add(timer);
    created += 1;
    return timer;
  });
  const block = (ms) => {
    now += ms;
    for (const timer of [...timers]) if (timer.due <= now && timers.delete(timer)) timer.run();
  };
  const pass = (ms) => {
    for (let i = 0; i < ms; ++i) block(1);
  };
  const holds = () => [...timers].some((timer) => timer.holds);
  try {
    body({ timers, block, pass, holds, created: () => created });
  } finally {
    t.mock.restoreAll();
  }
}

function record() {
  const expired = [];
  const deadlines = new Deadlines(({ name }) => expired.push([name, performance.now()]));
  return { expired, deadlines };
}

test('each item is given up at its own deadline, unless it is deleted', (t) => {
  withClock(t, ({ pass }) => {
    const { expired, deadlines } = record();
    const [late, deleted] = [{ name: 'late' }, { name: 'deleted' }];
    deadlines.add(late, 2_500);
    deadlines.add(deleted, 50);
    deadlines.add({ name: 'early' }, 100);
    deadlines.add({ name: 'distant' }, 2 ** 40);
    assert.equal(deadlines.delete(deleted), true);
    pass(5_000);
    assert.deepEqual(expired, [
      ['early', 100],
      ['late', 2_500],
    ]);
    assert.equal(deadlines.delete(late), false);
  });
});

test('answers share a timer, which holds the process only while something waits', (t) => {
  withClock(t, ({ timers, pass, holds, created }) => {
    const { deadlines } = record();
    for (let i = 0; i < 100; ++i) {
      const item = {};
      deadlines.add(item, performance.now() + 15_000);
      deadlines.tidy();
      assert.equal(holds(), true);
      pass(1);
      deadlines.delete(item);
      assert.equal(holds(), false);
    }
    assert.equal(created(), 1);
    pass(5_000);
    assert.equal(timers.size, 0);
  });
});

test('a deadline that passes while the event loop is blocked is extended once', (t) => {
  withClock(t, ({ block, pass }) => {
    const { expired, deadlines } = record();
    deadlines.add({ name: 'blocked' }, 100);
    block(500);
    deadlines.add({ name: 'after' }, 600);
    pass(200);
    block(2_000);
    assert.deepEqual(expired, [
      ['after', 600],
      ['blocked', 2_700],
    ]);
  });
});

// The timer of a user's fake clock once stayed in use, and no deadline passed again.
test('deadlines pass while a test has replaced the timers', async (t) => {
  t.mock.method(globalThis, 'setTimeout', () => ({}));
  const silent = {};
  const expired = new Promise((giveUp) => new Deadlines(giveUp).add(silent, performance.now()));
  assert.equal(await expired, silent);
});

const streamOn = (rpc) => new EnqueueStream({ start: () => rpc, close() {} }, {});

test('a stream closes after it has been idle, but not during a slow answer', (t) => {
  withClock(t, ({ pass }) => {
    const rpc = { send() {}, halfClose() {}, cancel() {} };
    const stream = streamOn(rpc);
    stream.message({ window: {} });
    for (const answerMs of [1, SILENCE_MS_MAX - 7, 1]) {
      pass(IDLE_MS - 1);
      assert.equal(stream.takes({}), true);
      stream.send({}, { answered() {} });
      pass(answerMs);
      stream.message({ acknowledgements: [{}] });
    }
    pass(IDLE_MS);
    assert.equal(stream.over, true);
  });
});

test('a silent stream hands its message back, but not after blocks of the event loop', (t) => {
  withClock(t, ({ block, pass, holds }) => {
    const onSilence = t.mock.fn();
    const stream = streamOn({ send() {}, cancel() {} });
    stream.message({ window: {} });
    stream.send({}, { answered() {} }, onSilence);
    block(IDLE_MS);
    block(IDLE_MS);
    assert.deepEqual([stream.over, holds()], [false, false]);
    stream.message({ acknowledgements: [{}] });
    stream.send({}, {}, onSilence);
    pass(499);
    assert.equal(onSilence.mock.callCount(), 0);
    pass(SILENCE_MS_MAX - 499);
    assert.deepEqual([onSilence.mock.callCount(), stream.over], [1, true]);
    stream.ended({ details: 'it was closed' });
  });
});

test('the messages of a stream share a timer, and one that is given up is not repeated', (t) => {
  withClock(t, ({ pass, created }) => {
    const stream = streamOn({ send() {}, cancel() {} });
    for (let i = 0; i < 1_000; ++i) {
      stream.send({}, { answered() {} }, assert.fail);
      pass(1);
      stream.message({ acknowledgements: [{}] });
    }
    assert.ok(created() < 10, `${created()} timers`);
    stream.send({}, {}, assert.fail)();
    pass(IDLE_MS);
  });
});

test('a job a second is worth a stream, and asks for a hint with every eleventh', (t) => {
  withClock(t, ({ block }) => {
    const every = (ms, step) =>
      [...Array(13).keys()].filter(() => {
        block(ms);
        return step();
      });
    const demand = new Demand();
    const opens = () => demand.count() ?? demand.opens();
    assert.deepEqual(every(1_100, opens), [9]);
    assert.deepEqual(every(60_000, opens), []);
    const hints = new NodeHints({});
    assert.deepEqual(
      every(1_100, () => hints.isDue('slow')),
      [0, 11],
    );
    assert.deepEqual(
      every(1, () => hints.isDue('fast')),
      [0],
    );
  });
});

test('a busy stream closes before its deadline', (t) => {
  withClock(t, ({ pass }) => {
    const rpc = { send() {}, halfClose: t.mock.fn(), cancel() {} };
    const stream = streamOn(rpc);
    stream.message({ window: {} });
    while (stream.takes({})) {
      stream.send({}, { answered() {} });
      pass(100);
      stream.message({ acknowledgements: [{}] });
      assert.ok(performance.now() < DEADLINE_MS);
    }
    assert.equal(rpc.halfClose.mock.callCount(), 1);
  });
});

test('a message is not changed by later ones, or by one that cannot be encoded', () => {
  const requests = [10, 100_000, 20, 5].map((size) => ({
    queue: 'q',
    jobs: [{ body: Buffer.alloc(size, size) }],
  }));
  const encoded = requests.map((request) => {
    const first = toBytes(EnqueueRequest, request);
    assert.throws(() => toBytes(EnqueueRequest, { queue: 'q', jobs: [{ priority: -1 }] }));
    return [first, toBytes(EnqueueRequest, request), toBytes(EnqueueRequest, { queue: 'other' })];
  });
  requests.forEach((request, i) => {
    const expected = Buffer.from(EnqueueRequest.encode(request).finish());
    assert.deepEqual(encoded[i].slice(0, 2), [expected, expected]);
  });
});
