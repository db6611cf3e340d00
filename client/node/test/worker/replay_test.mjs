// What generated workflows do not reach: how errors end a handler, changed data, and live events.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bury, Retry, StepFailed } from '../../dist/index.mjs';
import { noteSuspension, watchForStall } from '../../dist/modules/job/workflow/cleanup.js';
import { rebuild, toStoredError } from '../../dist/modules/job/workflow/step_errors.js';
import { RowCache, extend } from '../../dist/modules/worker/row_cache.js';
import { until } from '../support/cluster.mjs';
import { inTurn, sharedNode } from '../support/workflow_lab.mjs';
import realTime from '../../dist/modules/model/real_time.js';

const startLab = sharedNode();
let queues = 0;

/** `run` drains one job. `step` notes each try, and fails the first try of a name with `bad`. */
async function start(t) {
  const lab = await startLab(t);
  const [queue, child, tries] = [`flow${++queues}`, `child${queues}`, []];
  const id = await lab.add(queue);
  function act(name, newError) {
    const isFirst = !tries.includes(name);
    tries.push(name);
    if (isFirst && name.startsWith('bad')) throw newError(name);
    return name;
  }
  const step = (job, name, error) =>
    job.step(name, () => act(name, () => error ?? new Error(name)));
  async function run(handler, options) {
    const handlers = { [queue]: handler, [child]: ({ data }) => act(data, () => new Bury(data)) };
    await lab.drain(handlers, { maxAttempts: 3, ...options });
    return lab.end(id);
  }
  return { ...lab, id, queue, child, tries, step, run };
}

const reject = (error) => Promise.reject(error);

for (const [rule, before, ending, expected, result, warned = []] of [
  ['the same error buries', ['ok'], (error) => error, 'ok bad undo', /^buried bad.*--step bad$/],
  [
    'a wrapped error buries',
    ['ok'],
    (cause) => new Error('mine', { cause }),
    'ok bad undo',
    /^buried mine.*--step/,
  ],
  [
    'another error keeps the failure',
    ['ok'],
    () => new Error('mine'),
    'ok bad undo',
    /^buried mine$/,
  ],
  ['Retry repeats its cause', ['ok'], (error) => new Retry(error), 'ok bad undo bad', /^bad$/],
  [
    'Retry repeats nothing else',
    ['ok'],
    () => new Retry(),
    'ok bad undo',
    /^buried/,
    ['retry_keeps_failure'],
  ],
  ['a first step is retried', [], (error) => error, 'bad undo bad', /^bad$/],
]) {
  test(`after a handled failure, ${rule}`, async (t) => {
    const { run, step, tries, warnings } = await start(t);
    const end = await run(async (job) => {
      for (const name of before) await step(job, name);
      return step(job, 'bad').catch((error) => step(job, 'undo').then(() => reject(ending(error))));
    });
    assert.match(end, result);
    assert.deepEqual([tries.join(' '), warnings], [expected, warned]);
  });
}

for (const how of ['step', 'call']) {
  test(`after allSettled and an undo, only a kick that names the ${how} repeats it`, async (t) => {
    const { hf, id, child, run, step, tries } = await start(t);
    async function saga(job) {
      const act = (name) =>
        how === 'step' ? step(job, name, new Bury('full')) : job.call(child, name, { name });
      const [{ reason }] = await Promise.allSettled([act('bad'), act('ok')]);
      return reason ? act('undo').then(() => reject(reason)) : 'booked';
    }
    await run(saga);
    await hf.kickJobs([id]);
    assert.match(await run(saga), /^buried .*--step bad$/);
    await hf.kickJobs([id], { steps: ['bad'] });
    assert.deepEqual([await run(saga), tries.join(' ')], ['booked', 'bad ok undo bad']);
  });
}

test('the steps of another branch do not act on an error', async (t) => {
  const { run, step, tries } = await start(t);
  const end = await run(async (job) => {
    const other = async () => [await step(job, 'a'), await step(job, 'b')];
    const [{ reason, value }] = await Promise.allSettled([step(job, 'bad'), other()]);
    return value ?? reject(reason);
  });
  assert.deepEqual([end, tries.join(' ')], ['bad', 'bad a b bad']);
});

test('straight code with retries writes only old rows, and each value resets the failures', async (t) => {
  const { id, child, run, step, rows } = await start(t);
  const names = ['bad1', 'bad2', 'bad3', 'bad4'];
  await run(async (job) => {
    await job.call(child, 'ok', { name: 'c' });
    await job.sleep('1d');
    for (const name of names) await step(job, name);
    void step(job, 'bad, and not awaited');
  });
  const values = [...names, 'bad, and not awaited'].map((name) => `value ${name}`);
  assert.deepEqual(await rows(id), ['call c', 'end c', 'sleep sleep', ...values]);
});

test('a stored error keeps its class and simple fields, but no secrets', () => {
  const again = (error) => rebuild(JSON.parse(JSON.stringify(toStoredError(error))), assert.fail);
  const fields = { code: 7, authToken: 's', config: {}, long: 'x'.repeat(257) };
  const error = again(Object.assign(new RangeError('far'), fields));
  assert.ok(error instanceof RangeError);
  assert.deepEqual([error.message, { ...error }], ['far', { name: 'RangeError', code: 7 }]);
  for (const value of ['text', 4, null, { code: 1 }]) assert.deepEqual(again(value), value);
  assert.equal(again(globalThis.AbortSignal.abort().reason).code, 20);
  const foreign = rebuild({ type: 'Function', message: '', fields: { ['__proto__']: null } });
  assert.deepEqual([foreign instanceof StepFailed, foreign.name], [true, 'Function']);
});

test('a step gets its attempts, but no more than the job has', async (t) => {
  const { run } = await start(t);
  const counts = { few: 0, many: 0 };
  const end = await run(async (job) => {
    const tried = (name, attempts) =>
      job
        .step(name, () => reject(new Error(++counts[name])), { attempts })
        .catch(({ message }) => message);
    return [await tried('few', 2), await job.step('ok', () => 0), await tried('many', 9)];
  });
  assert.deepEqual(end, ['2', 0, '3']);
});

for (const [change, later, options, result, warned = []] of [
  ['a shorter list', 'b', {}, /^buried the map 'm' had 2 items/],
  ['an empty list', '', {}, /^buried the map 'm' had 2 items/],
  ['another order', 'ba', {}, /^buried the map 'm' had its items in another order/],
  ['new data', 'ax', {}, /^a,b$/, ['map_data_changed']],
  ['keys', 'cb', { key: (item) => item }, /^c,b$/],
]) {
  test(`a named map is replayed with ${change}`, async (t) => {
    const { child, run, warnings } = await start(t);
    const list = inTurn('ab', later);
    assert.match(
      String(await run((job) => job.map(child, [...list()], { name: 'm', ...options }))),
      result,
    );
    assert.deepEqual(warnings, warned);
  });
}

test('unnamed calls that change their order keep their results', async (t) => {
  const { child, run, tries } = await start(t);
  const list = inTurn('abc', 'cabd');
  const end = await run((job) => [...list()].map((data) => job.call(child, data)));
  assert.deepEqual([end.join(''), tries.join('')], ['cabd', 'abcd']);
});

test('a wrapper that retries the handler gets a warning for the calls that it repeats', async (t) => {
  const { child, run, warnings } = await start(t);
  const handler = async (job) => [await job.call(child, 'ok'), await job.call(child, 'bad')];
  await run((job) => handler(job).catch(() => handler(job)));
  assert.deepEqual(warnings, ['call_repeated']);
});

test('a wrapper that retries after an error outside steps gets that warning too', async (t) => {
  const { child, run, warnings } = await start(t);
  const flaky = inTurn(new Error('once'), 'fine');
  const handler = async (job) => [await job.call(child, 'ok'), flaky()];
  await run((job) => handler(job).catch(() => handler(job)));
  assert.deepEqual(warnings, ['call_repeated']);
});

test('a branch that awaits an earlier handle before its undo has acted on the failure', async (t) => {
  const { run, step, tries } = await start(t);
  async function saga(job) {
    const [hotel, flight] = [step(job, 'ok'), step(job, 'bad')];
    try {
      return await flight;
    } catch (error) {
      await hotel;
      await step(job, 'undo');
      throw error;
    }
  }
  assert.match(String(await run((job) => Promise.all([saga(job)]))), /^buried .*--step bad$/);
  assert.equal(tries.join(' '), 'ok bad undo');
});

test("a child's result is simplified for JSON, unless that would drop contents", async (t) => {
  const { id, queue, child, drain, end } = await start(t);
  const nested = new Map([[7, new Set([2n ** 64n])]]);
  const results = [nested, [undefined], new Map([[{}, 1]]), new Map().set(1, 'a').set('1', 'b')];
  await drain({
    [queue]: (job) => results.map((_, i) => job.call(child, i).catch(({ outcome }) => outcome)),
    [child]: ({ data }) => results[data],
  });
  assert.deepEqual(await end(id), [{ 7: ['18446744073709551616'] }, [null], 'lost', 'lost']);
});

test('a job that waits for a message has passed a patch, and unread ones get a warning', async (t) => {
  const { hf, id, run, warnings } = await start(t);
  await run((job) => job.receive('m'), { advance: false });
  for (const data of [1, 2]) await hf.send(id, 'm', data);
  const end = await run(async (job) => [
    job.patched('a'),
    await job.receive('m'),
    job.patched('b'),
  ]);
  assert.deepEqual(end, [false, 1, true]);
  assert.match(warnings.join(), /messages_unread/);
});

test('a kicked child with new data starts over with a warning', async (t) => {
  const { hf, id, queue, child, drain, end, warnings } = await start(t);
  const handlersFor = (address) => ({
    [queue]: (job) => job.call(child, address, { name: 'order' }),
    async [child](job) {
      const stored = await job.step('address', () => job.data);
      if (stored === 'old') throw new Bury('no such street');
      return stored;
    },
  });
  await drain(handlersFor('old'));
  await hf.kickJobs([id]);
  await drain(handlersFor('new'));
  assert.deepEqual([await end(id), warnings], ['new', ['child_starts_over']]);
});

test('a job has passed a patch between two receives of one name', async (t) => {
  const { hf, id, run } = await start(t);
  await hf.send(id, 'm', 1);
  await run(async (job) => [await job.receive('m'), await job.receive('m')], { advance: false });
  for (const data of [2, 3]) await hf.send(id, 'm', data);
  const end = await run(async (job) => {
    const seen = [];
    for (const name of 'abc') seen.push(await job.receive('m'), job.patched(name));
    return seen;
  });
  assert.deepEqual(end, [1, false, 2, true, 3, true]);
});

for (const [form, use] of Object.entries({
  'with a catch': (call) => call.catch(() => {}),
  'with two callbacks': (call) => call.then(String, String),
  'in another branch': async (call) => await call,
})) {
  test(`an undo ${form} runs although the handler throws without awaiting it`, async (t) => {
    const { child, run, step, tries } = await start(t);
    const end = await run(async (job) => {
      await step(job, 'ok');
      await step(job, 'bad').catch((error) => {
        use(job.call(child, 'undo'));
        throw error;
      });
    });
    assert.deepEqual(tries, ['ok', 'bad', 'undo']);
    assert.match(end, /^buried bad.*--step bad$/);
  });
}

for (const isAwaited of [false, true]) {
  test(`a call after a catch starts at once only if it is awaited: ${isAwaited}`, async (t) => {
    const { hf, id, child, run, tries, warnings } = await start(t);
    function handler(job) {
      const both = [job.call('inbox').catch(() => {}), job.call(child, 'later')];
      return isAwaited ? Promise.all(both) : both[0];
    }
    await run(handler, { advance: false });
    assert.deepEqual([tries, warnings], isAwaited ? [['later'], []] : [[], ['call_starts_late']]);
    await hf.finishJob({ queue: 'inbox', parentId: id, step: 'inbox' });
    await run(handler);
    assert.deepEqual(tries, ['later']);
  });
}

for (const count of [1, 2]) {
  test(`only a second onAbort gets a warning: ${count}`, async (t) => {
    const { run, warnings } = await start(t);
    await run(async (job) => {
      for (let i = 0; i < count; i++) {
        job.onAbort('cleanups', i);
        await job.sleep('1h');
      }
    });
    assert.equal(warnings.filter((code) => code === 'on_abort_replaced').length, count - 1);
  });
}

for (const undoes of [false, true]) {
  test(`the timeout of a receive buries, and a kick ${undoes ? 'respects an undo' : 'waits again'}`, async (t) => {
    const { hf, id, run, step } = await start(t);
    const handler = (job) =>
      job.receive('m', { timeout: '1d' }).catch(async (error) => {
        if (undoes) await step(job, 'undo');
        throw error;
      });
    assert.match(await run(handler), /^buried no message 'm'.* wait again/);
    await hf.kickJobs([id]);
    await hf.send(id, 'm', 'late');
    assert.match(await run(handler), undoes ? /^buried/ : /^late$/);
  });
}

test('changed data is noticed in a cached row too', async (t) => {
  const { child, run } = await start(t);
  const data = inTurn('a', 'a', 'a', 'b');
  const end = await run(async (job) => {
    await job.step('large', () => 'x'.repeat(9_000));
    await job.call(child, data());
    for (let i = 0; i < 3; ++i) await job.sleep('1h');
  });
  assert.match(end, /^buried .* first called with other data/);
});

test('a map that times out sends no more items, and a cancelled call is never sent', async (t) => {
  const { id, run, rows, day } = await start(t);
  const end = await run(async (job) => {
    const [call, timer] = [job.call('nobody', 0), job.timer('9d')];
    for (const handle of [call, timer]) handle.cancel();
    const map = job.map('nobody', [1, 2], { name: 'm', concurrency: 1, timeout: '1d' });
    const errors = (await Promise.allSettled([call, timer, map])).map(({ reason }) => reason);
    return errors.flatMap(({ failures, name }) => failures?.map(({ outcome }) => outcome) ?? name);
  });
  assert.deepEqual([end, await day()], [['cancelled', 'AbortError', 'timeout', 'timeout'], 1]);
  assert.deepEqual(
    (await rows(id)).filter((row) => row.startsWith('call')),
    ['call m[0]'],
  );
});

test('an early answer, a message and a timer reach the handler while a step runs', async (t) => {
  const { hf, id, run } = await start(t);
  const end = await run(async (job) => {
    const [seen, answer] = [[], job.call('nobody', 0)];
    const slow = job.step('slow', async () => {
      await hf.finishJob({ queue: 'nobody', parentId: id, step: 'nobody' }, { result: 'yes' });
      await hf.send(id, 'word', 'hi');
      await until(() => seen.length === 3);
      return 'slow';
    });
    seen.push(await Promise.race([slow, answer]), await Promise.race([slow, job.receive('word')]));
    seen.push(await Promise.race([slow, job.timer('100ms').then(() => 'timer')]));
    await slow;
    await job.sleep('1d');
    return seen;
  });
  assert.deepEqual(end, ['yes', 'hi', 'timer']);
});

test('a message during the last run is counted, and repeats no failed step', async (t) => {
  const { hf, id, queue, run, step, tries } = await start(t);
  await hf.send(id, 'word');
  let runs = 0;
  await run(async (job) => {
    await job.receive('word');
    await step(job, 'bad').catch(() => {});
    if (++runs === 2) await hf.send(id, 'word');
    if (runs === 1) await job.timer(new Date(0));
  });
  const { totalUnreadMessages } = (await hf.getQueue(queue)).counts;
  assert.deepEqual([runs, tries, totalUnreadMessages], [3, ['bad'], 1]);
});

test('messages, restarts, errors and keys work in a child process', async (t) => {
  const { hf, add, drain, end } = await startLab(t);
  const id = await add('remote', 'start');
  for (const word of 'aabc') await hf.send(id, 'word', word, { messageId: word });
  const module = new URL('../support/replay_handler.mjs', import.meta.url);
  assert.equal((await drain({ remote: true }, { module })).failed, 2);
  assert.deepEqual(await end(id), ['a', 'b', true, true, 'failed', `${id}@1/leaf/a%2Fb`, {}]);
  assert.equal((await hf.getJob(id, { withFinished: true })).unreadMessages, 1);
});

test('deferred functions run after each run, even if one fails', async (t) => {
  const { run, step, tries } = await start(t);
  await run(async (job) => {
    job.defer(() => tries.push('outer'));
    job.defer(() => reject(new Error(tries.push('inner'))));
    await job.sleep('1d');
    await step(job, 'bad');
  });
  assert.equal(tries.join(' '), 'inner outer bad inner outer bad inner outer');
});

test('a run that stalls outside a step after a suspension gets a warning', (t) => {
  t.mock.timers.enable({ apis: ['setInterval'] });
  t.mock.method(realTime, 'setInterval', globalThis.setInterval);
  const [codes, control] = [[], { turnCount: 0, steps: { isBusy: true } }];
  const job = { queue: 'pool', durable: { control }, logWarning: (code) => codes.push(code) };
  assert.equal(watchForStall(job), undefined);
  noteSuspension(job);
  watchForStall(job);
  t.mock.timers.tick(15_000);
  control.steps.isBusy = false;
  t.mock.timers.tick(15_000);
  assert.deepEqual(codes, ['suspension_skips_finally']);
});

test('a hidden receive that lost a race, and a wait outside a step, get warnings', async (t) => {
  const { run, warnings } = await start(t);
  await run(async (job) => {
    const word = async () => await job.receive('word');
    for (let i = 0; i < 2; ++i) await Promise.race([word(), job.timer('1d')]);
    await new Promise(setImmediate);
  });
  assert.deepEqual(warnings, ['receive_still_waiting', 'branch_outside_step']);
});

test('a long loop reads its rows once, and again after a restart', async (t) => {
  const { hf, child, run } = await start(t);
  const { mock } = t.mock.method(hf.service, 'call');
  const end = await run(async (job) => {
    await job.step('large', () => 'x'.repeat(9_000));
    let text = '';
    for (let i = 0; i < 20; ++i) text += await job.call(child, String(job.data));
    return job.data === 0 ? job.restart(1) : text;
  });
  assert.equal(end, '1'.repeat(20));
  assert.ok([2, 3].includes(mock.calls.filter((call) => call.arguments[0] === 'listSteps').length));
});

test('the row cache is bounded, and notices another history', () => {
  const [a, b, c] = [1n, 2n, 3n].map((logMicros) => ({ logMicros, name: 'x' }));
  assert.deepEqual(extend([a, b], [b, c], 1), [a, b, c]);
  assert.equal(extend([a, b], [c, c], 1), undefined);
  assert.equal(extend([a, b], [c], 2), undefined);
  const cache = new RowCache();
  for (const id of [1, 2, 3]) cache.put(id, [{ result: { value: { length: 15 << 20 } } }]);
  assert.deepEqual(
    [1, 2, 3].map((id) => cache.take(id).length),
    [0, 1, 1],
  );
});

const nap = (job) => job.sleep('1h');
const first = (job) => job.step('first', () => 1);
const briefKey = { dedupKey: 'one', dedupScope: 'done' };
const lastingKey = { dedupKey: 'one', dedupWindow: '1d' };
for (const [name, warns, handler] of [
  ['at the start', true, async (job, add) => (await add(), nap(job))],
  ['after a step', true, async (job, add) => (await first(job), await add(), nap(job))],
  ['in a step', false, async (job, add) => (await job.step('add', add), nap(job))],
  ['with a brief key', true, async (job, add) => (await add(briefKey), nap(job))],
  ['with a lasting key', false, async (job, add) => (await add(lastingKey), nap(job))],
  ['after the last wait', false, async (job, add) => (await nap(job), add())],
  ['before a restart', false, async (job, add) => job.data || (await add(), job.restart(1))],
]) {
  test(`an enqueue ${name} ${warns ? 'warns' : 'does not warn'}`, async (t) => {
    const [lab, queue] = [await startLab(t), `enqueues${++queues}`];
    const id = await lab.add(queue);
    const add = (options) => lab.hf.enqueue(`${queue}.mail`, 1, options);
    await lab.drain({ [queue]: async (job) => (await handler(job, add), 'end') });
    assert.deepEqual(
      [await lab.end(id), lab.warnings],
      ['end', warns ? ['enqueue_outside_step'] : []],
    );
  });
}

test('the enqueue of one job does not count for another that goes on beside it', async (t) => {
  const [lab, queue] = [await startLab(t), `enqueues${++queues}`];
  await lab.hf.enqueueMany(queue, [0, 1, 0, 1, 0, 1, 0, 1]);
  await lab.drain({
    async [queue](job) {
      await first(job);
      await (job.data ? lab.hf.enqueue(`${queue}.mail`) : nap(job));
    },
  });
  assert.deepEqual(lab.warnings, []);
});
