// No way of racing receives with Promise.race loses a message: it is received, or the job is buried.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Item } from '../../dist/index.mjs';
import { sharedNode } from '../support/workflow_lab.mjs';

const startLab = sharedNode();
let queues = 0;

const inner = async (job, name) => await job.receive(name);
const RECEIVES = {
  bare: (job, name) => job.receive(name),
  then: (job, name) => job.receive(name).then((word) => word),
  catch: (job, name) => job.receive(name).catch(() => undefined),
  finally: (job, name) => job.receive(name).finally(() => undefined),
  resolve: (job, name) => Promise.resolve(job.receive(name)),
  promised: (job, name) => new Promise((resolve) => job.receive(name).then(resolve)),
  awaited: inner,
  returned: async (job, name) => job.receive(name),
  nested: async (job, name) => await inner(job, name),
  late: async (job, name) => (await null, await job.receive(name)),
};
const RIVALS = {
  'another receive': (job, receive) => receive(job, 'b'),
  'a bare receive': (job) => job.receive('b'),
  'a timer': (job) => job.timer('30m'),
  'a hidden timer': async (job) => void (await job.timer('30m')),
  'a sleep': (job) => job.sleep('30m'),
  'a hidden sleep': async (job) => void (await job.sleep('30m')),
};
const BETWEEN = {
  nothing: () => undefined,
  'a sleep': (job) => job.sleep('50m'),
};

/** Runs all handlers side by side, and sends each its words 40 minutes apart. Returns their ends. */
async function play(t, handlers, words) {
  const { node, hf, add, drain, end } = await startLab(t);
  const named = Object.entries(handlers).map(([name, run]) => [`race${++queues}`, run, name]);
  const ids = await Promise.all(named.map(([queue]) => add(queue)));
  const run = (advance) => drain(Object.fromEntries(named), { advance });
  for (const word of words) {
    await run(false);
    await node.advance('40m');
    await run(false);
    await Promise.all(ids.map((id) => hf.send(id, word[0], word)));
  }
  await run(true);
  return Promise.all(ids.map(async (id, index) => [named[index][2], await end(id)]));
}

for (const [rivalForm, rival] of Object.entries(RIVALS)) {
  test(`a loop that races a receive with ${rivalForm} gets each message, or is buried`, async (t) => {
    const words = rivalForm.includes('receive') ? ['b1', 'a1', 'a2', 'b2'] : ['a1', 'a2'];
    const handlers = {};
    for (const [form, receive] of Object.entries(RECEIVES)) {
      for (const [pause, between] of Object.entries(BETWEEN)) {
        handlers[`${form}, then ${pause}`] = async (job) => {
          const seen = [];
          for (let round = 0; round < 9 && seen.length < words.length; ++round) {
            const word = await Promise.race([receive(job, 'a'), rival(job, receive)]);
            if (typeof word === 'string') seen.push(word);
            await between(job);
          }
          return seen.sort().join();
        };
      }
    }
    const all = words.toSorted().join();
    const isRight = ([name, end]) =>
      end === all || (!name.startsWith('bare') && /^buried .*job\.first/.test(end));
    const ends = await play(t, handlers, words);
    assert.deepEqual(
      ends.filter((one) => !isRight(one)),
      [],
    );
  });
}

test('a message that the handler uses later buries nothing', async (t) => {
  const uses = {
    'awaits the loser again': async (job, word) => {
      await Promise.race([word, job.timer('30m')]);
      await job.sleep('20m');
      return word;
    },
    'has awaited it with Promise.all': async (job, word) => {
      const slow = async () => (await job.sleep('30m'), job.sleep('20m'));
      return (await Promise.all([word, slow()]))[0];
    },
    'lets a callback keep it': async (job, word) => {
      let kept;
      await Promise.any([word.then((value) => void (kept = value)), job.timer('30m')]);
      await job.sleep('20m');
      return kept;
    },
  };
  const handlers = {};
  for (const [form, receive] of Object.entries(RECEIVES)) {
    for (const [name, use] of Object.entries(uses)) {
      handlers[`${form} ${name}`] = async (job) =>
        `${await use(job, receive(job, 'a'))},${await job.receive('a')}`;
    }
  }
  const ends = await play(t, handlers, ['a1', 'a2']);
  assert.deepEqual(
    ends.filter(([, end]) => end !== 'a1,a2'),
    [],
  );
});

test('a window of receives that keeps its losers gets every message', async (t) => {
  const { hf, add, drain, end } = await startLab(t);
  for (const receive of [RECEIVES.then, RECEIVES.awaited]) {
    const queue = `race${++queues}`;
    const id = await add(queue);
    for (const word of 'xyz') await hf.send(id, 'a', word);
    await drain({
      async [queue](job) {
        const open = (slot) => receive(job, 'a').then((word) => [slot, word]);
        const [window, seen] = [[open(0), open(1)], []];
        while (seen.length < 3) {
          const [slot, word] = await Promise.race(window);
          window[slot] = open(slot);
          await job.step(word, () => word);
          await job.sleep('1m');
          seen.push(word);
        }
        return seen.sort().join('');
      },
    });
    assert.equal(await end(id), 'xyz');
  }
});

test('a plain receive after a dropped message buries the job', async (t) => {
  const handler = async (job) => {
    await Promise.race([inner(job, 'a'), job.timer('30m')]);
    await job.sleep('20m');
    return job.receive('a');
  };
  const [[, end]] = await play(t, { handler }, ['a1']);
  assert.match(end, /^buried .*job\.first/);
});

test('a dropped message goes to a successor, and stops a restart', async (t) => {
  const { node, hf, drain, end } = await startLab(t);
  const [queue, seen] = [`race${++queues}`, []];
  async function handler(job) {
    const word = await Promise.race([inner(job, 'a'), job.timer('1h')]);
    await job.step('note', () => void (word && seen.push(word)));
    await job.sleep('1h');
    if (job.data === 'restarts') return job.restart('restarted');
  }
  const options = (dedupKey) => ({ dedupKey, keepFinished: '9d' });
  await hf.enqueue(queue, 'returns', options('returns'));
  const restarting = await hf.enqueue(queue, 'restarts', options('restarts'));
  await drain({ [queue]: handler }, { advance: false });
  await node.advance('61m');
  await drain({ [queue]: handler }, { advance: false });
  for (const dedupKey of ['returns', 'restarts'])
    await hf.send({ queue, dedupKey }, 'a', dedupKey, { orEnqueue: new Item('successor') });
  await drain({ [queue]: handler });
  assert.deepEqual(seen, ['returns']);
  assert.match(await end(restarting), /^buried .*job\.first/);
});

test('the combinators keep their names, their errors and their timing', async (t) => {
  async function observe() {
    const order = [];
    const [slow, race] = [Promise.resolve().then(() => 'slow'), Promise.race];
    void Promise.race([slow, 'fast']).then((value) => order.push(value));
    void slow.then().then((value) => order.push(value));
    void Promise.any([Promise.reject(new Error('no')), slow]).then(() => order.push('any'));
    await Promise.race(7).catch((error) => order.push(error.name));
    await new Promise((resolve) => setImmediate(resolve));
    return [race.name, race.length, ...order].join();
  }
  const plain = await observe();
  const handler = (job) => job.step('observe', observe);
  assert.deepEqual(await play(t, { handler }, []), [['handler', plain]]);
});
