// The workflows of durable_test.mjs, by queue. It also runs in child processes.

import { setTimeout as pause } from 'node:timers/promises';
import { Bury, ChildFailed, Item } from '../../dist/index.mjs';

const messageOf = (work) => work().catch((error) => error.message);

const USES = {
  step: (job) => job.step('x', () => 0),
  call: (job) => void job.call('echo', 0, { name: 'x' }),
  map: (job) => void job.map('echo', [0], { name: 'x' }),
  sleep: (job) => job.sleep(0, 'x'),
  unnamed: (job) => void job.call('x', 0),
  item: (job) => job.step('x[0]', () => 0),
};

export const HANDLERS = {
  echo: ({ data }) => data,
  double: ({ data }) => data * 2,
  kin: ({ parentId, stepName, group, priority, attributes }) => [
    parentId,
    stepName,
    group ?? null,
    priority,
    attributes,
  ],
  broken() {
    throw new Bury(new RangeError('no stock'));
  },
  async video(job) {
    const sizes = await job.step('probe', () => (job.log('probe'), [1, 2, 3]));
    job.followUp('after', 0);
    return await job.call('echo', await job.map('double', sizes));
  },
  async diamond(job) {
    const dump = await job.call('echo', job.data);
    const sides = [job.call('double', dump), job.call('double', dump + 1)];
    return job.call('echo', await Promise.all(sides));
  },
  family: (job) => [
    job.call('kin'),
    job.map('kin', [0, new Item(0, { priority: 2 })], { name: 'own', group: null, priority: 0 }),
    job.map('kin', []),
  ],
  nested: async (job) => (job.data === 0 ? 0 : 1 + (await job.call('nested', job.data - 1))),
  wide: (job) => job.map('double', Array(job.data).keys()),
  approval: (job) =>
    job.call('inbox', 0, { name: 'manager', ttl: '3d' }).catch((error) => error.outcome),
  async sleeper(job) {
    job.call('echo', 0);
    await job.sleep('2d');
    await job.sleep('1d');
  },
  async undo(job) {
    const [good, bad] = await Promise.allSettled([job.call('echo', 1), job.map('broken', [1, 2])]);
    const { step, queue, outcome, failure, failures } = bad.reason;
    const facts = [bad.reason instanceof ChildFailed, step, queue, outcome, failure.message];
    return [good.value, ...facts, failures.length, await job.call('echo', 'undone')];
  },
  async uncaught(job) {
    await job.call('broken').catch(() => {});
    return Promise.all([job.call('echo', 1), job.call('shaky', 2), job.map('shaky', [3])]);
  },
  unasked: (job) => void job.call('broken').then(() => {}),
  wrapped: (job) =>
    job.call('broken').catch((cause) => Promise.reject(new Error('mine', { cause }))),
  patient: (job) => job.call('shaky', 5, { onFailure: 'wait' }),
  async random(job) {
    await job.call('echo', Math.random(), { name: 'named' });
    await messageOf(async () => job.call('echo', Math.random()));
  },
  async overlap(job) {
    const slow = job.step('slow', () => pause(50).then(() => (job.log('slow'), new Date(0))));
    const second = job.step('second', async () => typeof (await slow));
    return Promise.all([slow, second, job.call('echo', 1)]);
  },
  halfway: (job) =>
    Promise.all([job.step('slow', () => pause(100)), job.step('bad', HANDLERS.broken)]),
  nothing() {},
  nothings: (job) => [job.call('nothing', 0), job.map('nothing', [0])],
  async misuse(job) {
    const handle = job.call('echo', 0);
    const inside = [
      () => job.call('echo'),
      () => job.map('echo', []),
      () => job.step('inner', () => 0),
      () => pause(1).then(() => job.sleep(1)),
      () => job.followUp('after'),
      () => handle,
    ];
    const outside = [
      () => job.call('echo', 0, { dedupKey: 'k' }),
      () => job.map('echo', [1, new Map()]),
      () => job.step('a\n', () => 0),
      () => job.sleep(1, 'x'.repeat(201)),
    ];
    const tries = [...inside.map((work, i) => () => job.step(`outer ${i}`, work)), ...outside];
    return tries.map((work) => messageOf(async () => work()));
  },
  async twice(job) {
    await USES[job.data[0]](job);
    await messageOf(async () => USES[job.data[1]](job));
  },
  avoiding: (job) => [job.step('echo', () => 1), job.step('echo#2', () => 2), job.call('echo', 3)],
  async widest(job) {
    if (job.data !== 'fits') await job.step('one more row', () => 0);
    const handle = job.map('inbox', Array(10_000).keys());
    if (job.data !== 'returns') await messageOf(async () => await handle);
  },
  huge: (job) => job.step('huge', () => 'x'.repeat(300_000)).catch(() => {}),
};

export default (job) => HANDLERS[job.queue](job);
