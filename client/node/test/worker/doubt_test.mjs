// A workflow stops rather than guesses: patches, rebuilt errors, native races and late messages.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { inspect } from 'node:util';
import { Item, registerErrors } from '../../dist/index.mjs';
import { inTurn, sharedNode } from '../support/workflow_lab.mjs';

const startLab = sharedNode();
let queues = 0;

/** `run` drains one job, and `now` does so without moving the clock. `step` notes its name. */
async function start(t) {
  const lab = await startLab(t);
  const [queue, tries] = [`doubt${++queues}`, []];
  const id = await lab.add(queue);
  const step = (job, name, error) =>
    job.step(name, () => (tries.push(name), error ? Promise.reject(error) : name));
  async function run(handler, options) {
    await lab.drain({ [queue]: handler }, { maxAttempts: 3, ...options });
    return lab.end(id);
  }
  const now = (handler) => run(handler, { advance: false });
  const send = (name, data) => lab.hf.send(id, name, data);
  return { ...lab, id, queue, tries, step, run, now, send };
}

function loan(step, version) {
  return async (job) => {
    if (version === 'new' ? job.patched('check') : version === 'final') {
      await step(job, 'check');
      await job.sleep('1m');
    }
    return step(job, 'pay');
  };
}

for (const [form, oldCode] of Object.entries({
  'with a step': (step) => loan(step, 'old'),
  'with a call': () => (job) => job.call('nobody').catch(() => 'caught'),
  'with a restart': () => (job) => job.restart(1),
  'without any workflow call': () => () => 'done',
})) {
  test(`old code ${form} gives back a job that has entered a patch`, async (t) => {
    const { node, hf, id, now, run, step, tries, warnings, rows } = await start(t);
    await now(loan(step, 'new'));
    const before = await rows(id);
    await node.advance('1m');
    assert.equal(await now(oldCode(step)), 'delayed');
    assert.deepEqual(await rows(id), [...before, 'note patch_skipped']);
    assert.deepEqual([(await hf.getJob(id)).failures, warnings], [0, ['patch_skipped']]);
    assert.deepEqual([await run(loan(step, 'new')), tries], ['pay', ['check', 'pay']]);
  });
}

test('an hour of skips buries the job, and a kick can forget the patch', async (t) => {
  const { node, hf, id, now, run, step, tries } = await start(t);
  await now(loan(step, 'new'));
  for (const span of ['1m', '59m']) {
    await node.advance(span);
    assert.equal(await now(loan(step, 'old')), 'delayed');
  }
  await node.advance('61s');
  assert.match(await now(loan(step, 'old')), /^buried .*'check'.* --step patched:check$/);
  await hf.kickJobs([id], { steps: ['patched:check'] });
  assert.deepEqual([await run(loan(step, 'old')), tries], ['pay', ['check', 'pay']]);
});

test('removing only the call of patched is safe', async (t) => {
  const { now, run, step, warnings } = await start(t);
  await now(loan(step, 'new'));
  assert.deepEqual([await run(loan(step, 'final')), warnings], ['pay', []]);
});

test('code that still has the call follows a job that began without it', async (t) => {
  const { now, run, step, tries, warnings, rows, id } = await start(t);
  await now(loan(step, 'final'));
  let isPatched;
  await run((job) => ((isPatched = job.patched('check')), loan(step, 'new')(job)));
  assert.deepEqual([isPatched, tries, warnings], [true, ['check', 'pay'], []]);
  assert.ok((await rows(id)).includes('note patch_doubted'));
});

test('a flag that old code has passed doubles no step', async (t) => {
  const { node, hf, id, now, run, step, tries } = await start(t);
  const billing = (isNew) => async (job) => {
    const charge = isNew && job.patched('flag') ? 'charge2' : 'charge';
    for (const name of ['reserve', charge]) await step(job, name).then(() => job.sleep('1m'));
    return charge;
  };
  for (const isNew of [true, false]) await now(billing(isNew)).then(() => node.advance('1m'));
  assert.match(await now(billing(true)), /^buried .* --step patched:flag$/);
  await hf.kickJobs([id], { steps: ['patched:flag'] });
  assert.deepEqual([await run(billing(true)), tries], ['charge', ['reserve', 'charge']]);
});

for (const [form, branch] of Object.entries({
  'has a step': (job, step) => step(job, 'check'),
  'fails for old data': (job) => job.data.new.field,
})) {
  test(`an old job stays old if a step was removed, and the patch ${form}`, async (t) => {
    const { now, run, step, tries } = await start(t);
    await now(async (job) => (await step(job, 'removed'), job.sleep('1m')));
    async function handler(job) {
      if (job.patched('check')) await branch(job, step);
      await job.sleep('1m');
      return step(job, 'pay');
    }
    assert.deepEqual([await run(handler, { maxAttempts: 1 }), tries], ['pay', ['removed', 'pay']]);
  });
}

test('what began before a patch is not its follower', async (t) => {
  const { node, now, run, step, tries, warnings } = await start(t);
  const early = (version) => async (job) => {
    if (job.data === 0) return job.restart(1); // Then the rows of calls have a suffix.
    const handles = [job.timer('1d'), job.call('nobody', 1, { timeout: '1d' })];
    handles.push(job.map('nobody', [1, 2]), job.receive('other', { timeout: '1d' }));
    if (version === 'new' ? job.patched('check') : version === 'final') await job.sleep('1m');
    await step(job, 'pay');
    for (const handle of handles) handle.cancel();
    return 'paid';
  };
  await now(early('new'));
  await node.advance('1m');
  assert.deepEqual([await now(early('old')), tries, warnings], ['delayed', [], ['patch_skipped']]);
  assert.deepEqual([await run(early('final')), tries], ['paid', ['pay']]);
});

test('a child process checks patches, and its worker does not', async (t) => {
  const { node, now, run, step, warnings } = await start(t);
  const options = (name) => ({ module: new URL(`../support/${name}.mjs`, import.meta.url) });
  await now(loan(step, 'new'));
  await node.advance('1m');
  assert.equal(await run(null, { ...options('old_loan_handler'), advance: false }), 'delayed');
  assert.deepEqual(
    [await run(null, options('loan_handler')), warnings],
    ['paid', ['patch_skipped']],
  );
});

test('a new step waits for another branch to reach its patch', async (t) => {
  const { now, run, step, warnings } = await start(t);
  const patched = async (job) => (await step(job, 'first'), loan(step, 'new')(job));
  await now(patched);
  const end = await run((job) => Promise.all([step(job, 'added'), patched(job)]));
  assert.deepEqual([end, warnings], [['added', 'pay'], []]);
});

for (const [change, before, after, warns] of [
  ['replaces a step', 'card -', 'wallet -', true],
  ['replaces the last step', '- card =', '- wallet', true],
  ['adds a step', 'card -', 'check card - mail', false],
  ['removes a step', 'card -', '- mail', false],
]) {
  test(`a replay that ${change} ${warns ? 'warns' : 'does not warn'}`, async (t) => {
    const { pass, queue, run, step, warnings } = await start(t);
    const handler = (words) => async (job) => {
      for (const word of words.split(' '))
        await (/\w/.test(word) ? step(job, word) : job.sleep('1d', word));
    };
    await pass({ [queue]: handler(before) }, ...(before.endsWith('=') ? ['1d'] : []));
    await run(handler(after));
    assert.deepEqual(warnings, warns ? ['replay_left_path'] : []);
  });
}

/** As in axios, its `toJSON` reads a field that is left out. As in got, `response` is hidden. */
class HttpError extends Error {
  status = 402;
  config = { url: '/' };

  constructor() {
    super('declined', { cause: Object.assign(new Error('inner'), { code: 7 }) });
    Object.defineProperty(this, 'response', { value: { status: 402, statusCode: 402, data: 1 } });
  }

  toJSON() {
    return { config: this.config };
  }
}
registerErrors(HttpError);

for (const [use, read, isBuried] of [
  ['reads the status', (e) => [e.status, e.response.status, e.response.statusCode], false],
  ['logs it', (e) => void [inspect(e), String(e), e.stack, JSON.stringify([e, e.response])], false],
  ["logs its cause's message", (e) => e.cause.message, false],
  ['reads the body', (e) => e.response?.data, true],
  ['tests for the body', (e) => 'data' in e.response, true],
  ['reads another object', (e) => e.config, true],
  ["reads its cause's code", (e) => e.cause.code, true],
]) {
  test(`a catch that ${use} is ${isBuried ? 'buried' : 'right'}`, async (t) => {
    const { run, step, tries } = await start(t);
    const end = await run(async (job) => {
      const caught = step(job, 'card', new HttpError()).catch(read);
      const seen = await caught.catch(() => 'swallowed');
      await job.sleep('1d');
      return JSON.stringify([seen]);
    });
    if (isBuried) assert.match(end, /^buried .*inside the step.* --step card$/);
    else assert.equal(end, JSON.stringify([read(new HttpError())]));
    assert.deepEqual(tries, ['card']);
  });
}

test('a replay that cannot rebuild an error and takes another path is buried', async (t) => {
  const { run, step, tries } = await start(t);
  class Sealed extends Error {
    #code = 402;
    static has = (error) => #code in error && error.#code === 402;
  }
  const end = await run(async (job) => {
    await step(job, 'card', new Sealed()).catch((e) => step(job, Sealed.has(e) ? 'right' : 'no'));
    await job.sleep('1d');
  });
  assert.match(end, /^buried .*inside the step.* --step card$/);
  assert.deepEqual(tries, ['card', 'right']);
});

test('new code may follow the catch of an error whose left-out fields are watched', async (t) => {
  const { now, run, step } = await start(t);
  const error = Object.assign(new Error('declined'), { response: { status: 402 } });
  const handler = (next) => (job) => step(job, 'card', error).catch(() => next(job));
  await now(handler((job) => job.sleep('1d')));
  assert.equal(await run(handler((job) => step(job, 'wallet'))), 'wallet');
});

const nested = async (depth, run) => await (depth > 0 ? nested(depth - 1, run) : run());
for (const [form, depth, settings] of [
  ['20 calls deep', 20, {}],
  ['without stacks', 0, { stackTraceLimit: 0 }],
  ['with rewritten stacks', 0, { prepareStackTrace: () => 'as source-map-support writes them' }],
]) {
  test(`another branch does not act on an error: ${form}`, async (t) => {
    const { run, step } = await start(t);
    const { stackTraceLimit, prepareStackTrace } = Error;
    t.after(() => Object.assign(Error, { stackTraceLimit, prepareStackTrace }));
    Object.assign(Error, settings);
    const flaky = inTurn(new Error('once'), 'fine');
    const end = await run(async (job) => {
      const other = () => nested(depth, async () => [await step(job, 'a'), await step(job, 'b')]);
      const [{ reason, value }] = await Promise.allSettled([job.step('flaky', flaky), other()]);
      return value ?? Promise.reject(reason);
    });
    assert.equal(end, 'fine');
  });
}

const pathOf = (name) => fileURLToPath(new URL(name, import.meta.url));
for (const [name, value] of Object.entries({
  INTERPRETER_DEPTH: '20',
  INTERPRETER_STACK_LIMIT: '0',
  INTERPRETER_SOURCE_MAPS: pathOf('../support/source_maps.cjs'),
})) {
  test(`the interpreter handles a failure beside another branch with ${name}`, async (t) => {
    const { node, hf, queue } = await start(t);
    const words = [pathOf('../interpreter.mjs'), node.endpoint, `${queue}.generated`];
    const env = { ...process.env, [name]: value };
    const child = spawn(process.execPath, words, { env, stdio: ['ignore', 'ignore', 'inherit'] });
    t.after(() => child.kill('SIGKILL'));
    const [bad, undo, a, b] = ['bad', 'undo', 'a', 'b'].map((name) => ({ op: 'step', name }));
    const failing = { op: 'try', body: [{ ...bad, fails: 1 }], catch: [undo] };
    const body = [
      { op: 'all', branches: [[failing], [a, b]] },
      { op: 'sleep', name: 'replay', hours: 0 },
    ];
    const end = await hf.enqueueAndWait(words[2], { id: name, last: '', body }, { timeout: '60s' });
    assert.equal(end, 'undo(declined:bad)+b(a())');
  });
}

test('an undo counts if a catch has left the error in a variable', async (t) => {
  const { run, step, tries } = await start(t);
  const end = await run(async (job) => {
    let failure;
    void step(job, 'bad', new Error('bad')).catch((error) => (failure = error));
    await step(job, 'ok');
    await step(job, 'undo');
    throw failure;
  });
  assert.match(end, /^buried .*--step bad$/);
  assert.deepEqual(tries, ['bad', 'ok', 'undo']);
});

const RACES = {
  'two receives': (job) => [job.receive('a'), job.receive('b')],
  'receives and a timer': (job) => [job.timer('9d'), job.receive('a'), job.receive('b')],
};
for (const [form, race] of Object.entries(RACES)) {
  for (const pace of ['in a backlog', 'one by one', 'during a sleep']) {
    test(`a loop that races ${form} gets every message ${pace}`, async (t) => {
      const { node, now, run, send, warnings } = await start(t);
      const words = ['a1', 'a2', 'b1', 'b2', 'a3', 'b3'];
      async function handler(job) {
        const seen = [];
        while (seen.length < words.length) {
          seen.push(await Promise.race(race(job)));
          if (pace === 'during a sleep') await job.sleep('1h');
        }
        return seen;
      }
      for (const word of words) {
        await send(word[0], word);
        if (pace !== 'in a backlog') await now(handler);
        await node.advance('40m');
      }
      assert.deepEqual([await run(handler), warnings], [words, []]);
    });
  }
}

test('a restart keeps a message that came after its receive had lost', async (t) => {
  const { node, now, run, send } = await start(t);
  async function handler(job) {
    const word = await Promise.race([job.receive('a'), job.timer('1d')]);
    await job.sleep('1d');
    return job.data ? word : job.restart(1);
  }
  await now(handler);
  await node.advance('1d');
  await now(handler);
  await send('a', 'late');
  assert.equal(await run(handler), 'late');
});

test('Promise.all gives each of its receives one message', async (t) => {
  const { hf, id, run, send, step } = await start(t);
  for (const data of [1, 2, 3, 4]) await send('a', data);
  const end = await run(async (job) => {
    const helper = async () => await job.receive('b', { timeout: 0 }).then(String, String);
    const branch = async () => (await nested(1, () => step(job, 'x')), job.sleep('1d'));
    const both = await Promise.all([job.receive('a'), job.receive('a')]);
    const [third] = await Promise.all([job.receive('a'), branch(), helper()]);
    return [...both, third, await job.receive('a')];
  });
  const { unreadMessages } = await hf.getJob(id, { withFinished: true });
  assert.deepEqual([end, unreadMessages], [[1, 2, 3, 4], 0]);
});

test('a message that a loser has taken in 0.4.0 stays taken', async (t) => {
  const { now, run, send } = await start(t);
  const handler = (dropsOne) => async (job) => {
    // This writes the rows that 0.4.0 wrote for the race.
    const race = () => Promise.race([job.receive('a'), job.receive('b')]);
    const first = dropsOne ? (await Promise.all([job.receive('a'), job.receive('b')]))[0] : race();
    const seen = [await first, await job.receive('b')];
    await job.sleep('1d');
    return seen;
  };
  for (const word of ['a1', 'b1', 'b2']) await send(word[0], word);
  await now(handler(true));
  assert.deepEqual(await run(handler(false)), ['a1', 'b2']);
});

const tagged = (job, name) => job.receive(name).then((data) => ({ data }));
const hidden = async (job, name) => ({ data: await job.receive(name) });
for (const [rule, receive, sleeps, result] of [
  ['a loser with a callback leaves its message to a newer receive', tagged, false, /^1,2$/],
  ["a callback's dropped value buries the job", tagged, true, /^buried .*job\.first/],
  ['a hidden loser that swallows a message buries the job', hidden, false, /^buried .*job\.first/],
]) {
  test(rule, async (t) => {
    const { run, send } = await start(t);
    await send('a', 1);
    await send('b', 2);
    const end = await run(async (job) => {
      const race = () => Promise.race([receive(job, 'a'), receive(job, 'b')]);
      const first = await race();
      if (sleeps) await job.sleep('1h');
      return [first.data, (await race()).data];
    });
    assert.match(String(end), result);
  });
}

for (const [form, receive] of Object.entries({ tagged, hidden })) {
  test(`a ${form} loser that the handler races again keeps its message`, async (t) => {
    const { run, send } = await start(t);
    for (const word of ['a1', 'b1', 'b2']) await send(word[0], word);
    const end = await run(async (job) => {
      const [open, seen] = [{ a: receive(job, 'a'), b: receive(job, 'b') }, []];
      while (seen.length < 3) {
        const { data } = await Promise.race([open.a, open.b]);
        seen.push(data);
        await job.sleep('1h');
        open[data[0]] = receive(job, data[0]);
      }
      return seen;
    });
    assert.deepEqual(end, ['a1', 'b1', 'b2']);
  });
}

test('a successor gets the unread messages, and skips the ids of received ones', async (t) => {
  const { hf, queue, drain, warnings } = await start(t);
  const [key, seen] = [{ queue: `${queue}.carts`, dedupKey: 'ann' }, []];
  const tell = (id) => hf.send(key, 'item', id, { messageId: id, orEnqueue: new Item(0) });
  for (const id of 'abc') await tell(id);
  await drain({
    async [key.queue](job) {
      const item = await job.receive('item');
      await job.step('note', () => (seen.push(item), tell('a')));
      return item === 'b' ? job.restart(1) : job.patched('fresh');
    },
  });
  assert.deepEqual([seen, warnings], [['a', 'b', 'c'], []]);
});

for (const [form, warns, tell] of [
  ['outside a step', true, (job, send) => send()],
  ['with an id', false, (job, send) => send({ messageId: 'one' })],
  ['in a step', false, (job, send) => job.step('tell', send)],
]) {
  test(`a send ${form} ${warns ? 'warns' : 'does not warn'}`, async (t) => {
    const { hf, add, queue, run, warnings } = await start(t);
    const other = await add(`${queue}.other`);
    await run(async (job) => {
      await tell(job, (options) => hf.send(other, 'word', 1, options));
      await job.sleep('1h');
    });
    assert.deepEqual(warnings, warns ? ['send_outside_step'] : []);
  });
}

test('nothing starts after a restart, whatever the handler does', async (t) => {
  const { run, step, tries } = await start(t);
  const end = await run(async (job) => {
    if (job.data) return 'restarted';
    void job.restart(1);
    void job.call('nobody');
    void step(job, 'close');
    throw new Error('too late');
  });
  assert.deepEqual([end, tries], ['restarted', []]);
});

test('a wait whose time has passed ends at once', async (t) => {
  const { run, day } = await start(t);
  const end = await run(async (job) => {
    await job.sleep(-5);
    await Promise.all([job.timer('-1d'), job.timer(new Date(0))]);
    return job.receive('word', { timeout: -1 }).catch(({ name }) => name);
  });
  assert.deepEqual([end, await day()], ['ReceiveTimeout', 0]);
});

test("undefined in an array of a step's value becomes null, but a Map still buries", async (t) => {
  const { run } = await start(t);
  let mails;
  const end = await run(async (job) => {
    mails = await job.step('mails', () => [undefined, { sent: [undefined] }]);
    await job.step('map', () => new Map());
  });
  assert.deepEqual(mails, [null, { sent: [null] }]);
  assert.match(end, /^buried the value of the step 'map'/);
});

test('a cleanup follows the running step of a cancelled handler that has given up', async (t) => {
  const { hf, queue, drain, tries } = await start(t);
  const handlers = {
    [`${queue}.undo`]: () => tries.push('undo'),
    async [queue](job) {
      const cancelled = new Promise((_, reject) => job.signal.addEventListener('abort', reject));
      job.onAbort(`${queue}.undo`);
      const create = () => hf.cancelJob(job.id).then(() => pause(700));
      await Promise.race([
        cancelled,
        job.step('create', () => create().then(() => tries.push('create'))),
      ]);
    },
  };
  await drain(handlers, { timeoutGrace: 1 });
  assert.deepEqual(tries, ['create', 'undo']);
});
