// What a client can expect, of a real node and of FakeHoldfast alike.

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { Client, FakeHoldfast, Item, Outbox, Snooze, Worker } from '../dist/index.mjs';
import { all, startCluster, until } from './support/cluster.mjs';

/** `connect` returns the client to try. */
function rules(connect) {
  let hf;
  before(async () => (hf = await connect()));
  after(() => hf.close());

  test('jobs come by priority, then in the order in which they were added', async () => {
    const ids = await hf.enqueueMany('order', ['a', 'b']);
    ids.unshift(await hf.enqueue('order', 'urgent', { priority: 1 }));
    const jobs = await hf.reserve('order', { maxJobs: 10 });
    assert.deepEqual(
      jobs.map(({ id }) => id),
      ids,
    );
    assert.deepEqual(
      jobs.map(({ data }) => data),
      ['urgent', 'a', 'b'],
    );
    for (const job of jobs) await hf.delete(job);
    assert.equal((await hf.getQueue('order')).counts.totalDeleted, 3);
  });

  test('jobs with the same dedupKey are one job', async () => {
    const first = await hf.enqueue('dedup', 1, { dedupKey: 'k' });
    assert.equal(await hf.enqueue('dedup', 2, { dedupKey: 'k' }), first);
    assert.notEqual(await hf.enqueue('dedup', 3, { dedupKey: 'other' }), first);
  });

  test('items have options of their own, and results name the duplicates', async () => {
    const item = (dedupKey) => new Item(0, { dedupKey, priority: 5, attributes: { own: 'a' } });
    const items = [item('a'), item('b'), item('a'), { data: 1, options: { priority: 1 } }];
    const shared = { priority: 9, attributes: { shared: 'b' } };
    const results = await hf.enqueueManyWithResults('items', items, shared);
    assert.deepEqual(
      results.map(({ duplicate }) => duplicate),
      [false, false, true, false],
    );
    const [first, plain] = [await hf.getJob(results[0].id), await hf.getJob(results[3].id)];
    assert.deepEqual(
      [first.priority, first.attributes, plain.priority],
      [5, { own: 'a', shared: 'b' }, 9],
    );
    assert.deepEqual(await hf.enqueueWithResult('items', item('a')), {
      id: first.id,
      duplicate: true,
    });
  });

  test('typed attributes stay with letters and reruns, and short strings become plain', async () => {
    const typed = {
      icon: { type: 'Binary.png', value: Buffer.from([0, 255]) },
      long: { type: 'String', value: Buffer.alloc(20_000, 'x') },
    };
    const own = { to: { type: 'String', value: 'zoë' }, width: { type: 'Number', value: 640 } };
    await hf.updateQueue('typed', {
      deadLetterQueue: 'typed.dead',
      retryPolicy: { maxAttempts: 1 },
      keepFinished: '1h',
    });
    await hf.enqueue('typed', new Item(0, { typedAttributes: own }), { typedAttributes: typed });
    const [found] = await all(hf.listJobs('typed', 'ready', { attributes: { width: '640' } }));
    const [job] = await hf.reserve('typed');
    await hf.release(job, { failed: true });
    const [letter] = await hf.reserve('typed.dead', { wait: '60s' });
    await until(async () => (await hf.getQueue('typed')).counts.finished);
    const width = { type: 'Number', value: Buffer.from('640') };
    for (const one of [found, job, letter, await hf.getJob(await hf.rerunJob(job.id))]) {
      assert.deepEqual([one.attributes, one.typedAttributes], [{ to: 'zoë' }, { ...typed, width }]);
    }
  });

  test('an update replaces labels but keeps those of protocols, and can expect a revision', async () => {
    const own = { 'holdfast:test': '1' };
    const update = (options) => hf.updateQueue('labels', options);
    await update({ labels: { team: 'é', ...own } });
    const { labels, revision: expectedRevision } = await update({ maxJobs: 5 });
    assert.deepEqual(labels, { team: 'é', ...own });
    assert.equal((await update({ labels })).revision, expectedRevision);
    assert.deepEqual((await update({ labels: {}, expectedRevision })).labels, own);
    await assert.rejects(update({ labels, expectedRevision }), { reason: 'QUEUE_CHANGED' });
  });

  test('a purge forgets dedup keys on request', async () => {
    const first = await hf.enqueue('forget', 0, { dedupKey: 'k' });
    await hf.delete((await hf.reserve('forget'))[0]);
    for (const forgetDedupKeys of [false, true]) {
      await hf.purgeQueue('forget', [], { forgetDedupKeys });
      assert.equal((await hf.enqueue('forget', 0, { dedupKey: 'k' })) !== first, forgetDedupKeys);
    }
  });

  test('the unset parts of a retry policy come from the one that the queue follows', async () => {
    const set = async (retryPolicy) =>
      Object.values((await hf.updateQueue('partial', { retryPolicy })).retryPolicy);
    assert.deepEqual(await set({ maxAttempts: 5 }), [5, 1_000, 3_600_000, 2]);
    assert.deepEqual(await set({ maxAttempts: undefined }), [5, 1_000, 3_600_000, 2]);
    assert.deepEqual(await set({ backoffMin: '2h' }), [5, 7_200_000, 7_200_000, 2]);
    assert.deepEqual(await set({ backoffMax: 500 }), [5, 500, 500, 2]);
    assert.deepEqual(await set({ maxAttempts: Infinity, backoffMin: 0 }), [0, 0, 500, 2]);
    assert.deepEqual((await set({})).slice(0, 2), [0, 0]);
  });

  test('a key counts while its job waits, or until it is done', async () => {
    const add = (dedupScope, onRepeat) =>
      hf.enqueue(dedupScope, {}, { dedupKey: 'k', dedupScope, onRepeat });
    const [waiting, replaced] = [await add('waiting'), await add('done')];
    assert.equal(await add('waiting'), waiting);
    await hf.reserve('waiting');
    assert.notEqual(await add('waiting'), waiting);

    const id = await add('done', 'replace');
    await assert.rejects(hf.getJob(replaced), { reason: 'JOB_NOT_FOUND' });
    const [job] = await hf.reserve('done');
    assert.equal(await add('done', 'replace'), id);
    await hf.bury(job);
    assert.notEqual(await add('done'), id);
    await assert.rejects(add('finished'), /one of window, waiting, done/);
  });

  test('items with one key may replace each other', async () => {
    const options = { dedupKey: 'k', dedupScope: 'waiting', onRepeat: 'replace' };
    await hf.enqueueMany('latest', [1, 2, 3], options);
    const jobs = await hf.reserve('latest', { maxJobs: 3 });
    assert.deepEqual(
      jobs.map((job) => job.data),
      [3],
    );
  });

  test('a rate and a hold limit hand-outs', async () => {
    const maxRate = { jobs: 1, period: 3_600_000, burst: 2 };
    assert.deepEqual((await hf.updateQueue('rate', { maxRate })).maxRate, maxRate);
    await hf.enqueueMany('rate', [1, 2, 3]);
    const jobs = await hf.reserve('rate', { maxJobs: 3 });
    assert.equal(jobs.length, 2);
    await hf.updateQueue('rate', { maxRate: { jobs: 0 } });
    await hf.release(jobs[0], { holdQueue: '1h' });
    assert.deepEqual(await hf.reserve('rate'), []);
    assert.ok((await hf.getQueue('rate')).heldUntil);
    await hf.resumeQueue('rate');
    assert.equal((await hf.reserve('rate', { maxJobs: 3 })).length, 2);
  });

  test('schedules are saved, paused, run and deleted', async () => {
    await hf.putSchedule('ticks', 'a', 7, { every: '300d', noOverlap: true, missed: 'all' });
    await hf.pauseSchedule('ticks', 'a');
    const [{ name, missed, paused, nextAt }] = await all(hf.listSchedules('ticks'));
    assert.deepEqual([name, missed, paused, nextAt], ['a', 'all', true, undefined]);
    assert.equal(await hf.runSchedule('ticks', 'a'), await hf.runSchedule('ticks', 'a'));
    const [job] = await hf.reserve('ticks');
    assert.deepEqual([job.data, job.attributes['holdfast.schedule']], [7, 'a']);
    await hf.resumeSchedule('ticks', 'a');
    const ticks = await hf.previewSchedule({ every: '300d' }, 1);
    assert.deepEqual([(await hf.getSchedule('ticks', 'a')).nextAt], ticks);
    await hf.deleteSchedule('ticks', 'a');
    await assert.rejects(hf.getSchedule('ticks', 'a'), { reason: 'SCHEDULE_NOT_FOUND' });
    await assert.rejects(hf.putSchedule('ticks', 'b', 7, {}), { reason: 'INVALID_FIELD' });
  });

  test('a delayed job is not handed out until it is kicked', async () => {
    const id = await hf.enqueue('delayed', {}, { delay: '1h' });
    assert.equal((await hf.getJob(id)).state, 'delayed');
    assert.deepEqual(await hf.reserve('delayed'), []);
    assert.equal(await hf.kick('delayed', 5), 0);
    await assert.rejects(hf.kick('delayed', 5, { includeSleeping: true }), /delayed: true/);
    assert.equal(await hf.kick('delayed', 5, { delayed: true }), 1);
    assert.equal((await hf.reserve('delayed'))[0].id, id);
  });

  test('a job that never started frees its key, and a follow-up takes the key of its job', async () => {
    const add = (data) => hf.enqueue('keys', data, { dedupKey: 'k' });
    await hf.deleteJobs([await add(1)]);
    await add(2);
    const [job] = await hf.reserve('keys');
    await hf.complete(job, [{ queue: 'keys', data: 3, dedupKey: 'k' }]);
    const [next] = await hf.reserve('keys', { wait: '1m' });
    assert.deepEqual([job.data, next.data], [2, 3]);
  });

  test('a batch waits for a kicked job', async () => {
    const batch = hf.batch('rejoin', 'b');
    await batch.add(1);
    await hf.bury((await hf.reserve('rejoin'))[0]);
    await hf.kick('rejoin', 1);
    const { pending, failed } = await hf.getBatch('rejoin', 'b');
    assert.deepEqual([pending, failed], [1, 0]);
  });

  test('runs wait, and their follow-ups inherit the group', async () => {
    assert.equal((await hf.updateQueue('heirs', { groupRuns: true })).groupFailure, 'wait');
    await hf.enqueue('heirs', 1, { group: 'anna' });
    await hf.complete((await hf.reserve('heirs'))[0], [{ queue: 'heirs', data: 2 }]);
    assert.equal((await hf.reserve('heirs', { wait: '20s' }))[0].group, 'anna');
  });

  test('a lease ends with its verdict', async () => {
    await hf.updateQueue('leases', { retryPolicy: {} });
    await hf.enqueue('leases', {});
    const [job] = await hf.reserve('leases');
    await hf.touch(job);
    await hf.release(job, { failed: true });
    await assert.rejects(hf.delete(job), { name: 'LeaseLost', reason: 'LEASE_INVALID' });
    const [again] = await hf.reserve('leases');
    assert.deepEqual([again.attempt, again.failures, again.token], [2, 1, 2n]);
    await hf.bury(again);
    const [buried] = await all(hf.listJobs('leases', 'buried'));
    assert.deepEqual([buried.id, buried.buriedReason], [job.id, 'worker']);
  });

  test('a job keeps its first failure record and the last four', async () => {
    const id = await hf.enqueue('records', {});
    const unprintable = Object.defineProperty(new Error(), 'message', { get: assert.fail });
    for (const error of [
      new TypeError('first'),
      'dropped',
      '€'.repeat(1e6),
      '\ud800',
      unprintable,
    ]) {
      await hf.release((await hf.reserve('records'))[0], { error, delay: 0 });
    }
    await hf.bury((await hf.reserve('records'))[0], { error: { code: 7 } });
    const { failureRecords } = await hf.getJob(id);
    assert.deepEqual(
      failureRecords.map(({ number, cause, type, message }) => [number, cause, type, message]),
      [
        [1, 'failed', 'TypeError', 'first'],
        [3, 'failed', '', '€'.repeat(341)],
        [4, 'failed', '', '\ufffd'],
        [5, 'failed', '', 'the error could not be printed'],
        [6, 'buried', '', '{ code: 7 }'],
      ],
    );
  });

  test('the retry policy of a queue decides when a failed job comes back', async () => {
    const retryPolicy = { maxAttempts: 2, backoffMin: '1h' };
    const info = await hf.updateQueue('policy', { retryPolicy, maxJobs: 5 });
    assert.deepEqual([info.retryPolicy.backoffMin, info.maxJobs], [3_600_000, 5]);
    const id = await hf.enqueue('policy', {});
    await hf.release((await hf.reserve('policy'))[0], { failed: true });
    assert.equal((await hf.getJob(id)).state, 'delayed');
    assert.deepEqual(await hf.kickJobs([id]), [undefined]);
    await hf.release((await hf.reserve('policy'))[0], { failed: true });
    assert.equal((await hf.getJob(id)).buriedReason, 'attempts');
  });

  test('a full queue refuses jobs, and takes the others of the call', async () => {
    await hf.updateQueue('full', { maxJobs: 2 });
    const error = await hf.enqueueMany('full', [1, 2, 3]).catch((caught) => caught);
    assert.deepEqual([error.name, error.outcomeKnown, error.retryable], ['QueueFull', true, true]);
    assert.equal(error.results.filter((result) => typeof result === 'number').length, 2);
  });

  test('errors name what is wrong', async () => {
    await assert.rejects(hf.enqueue('not a name', {}), { reason: 'INVALID_FIELD', field: 'queue' });
    await assert.rejects(hf.enqueue('large', Buffer.alloc(2 << 20)), { name: 'TooLarge' });
    await assert.rejects(hf.getQueue('missing'), { reason: 'QUEUE_NOT_FOUND' });
    await assert.rejects(hf.getJob(2 ** 50), { reason: 'JOB_NOT_FOUND', code: 'NOT_FOUND' });
    await assert.rejects(hf.enqueue('q', 1n), TypeError);
    await assert.rejects(hf.enqueue('q', {}, { delay: 'soon' }), TypeError);
  });

  test('a paused queue hands out nothing', async () => {
    await hf.enqueue('paused', {});
    await hf.pauseQueue('paused');
    assert.deepEqual(await hf.reserve('paused'), []);
    await hf.resumeQueue('paused');
    assert.equal((await hf.reserve('paused')).length, 1);
  });

  test('queues are listed, purged and deleted', async () => {
    await hf.enqueueMany('list-a', [1, 2]);
    await hf.enqueue('list-b', {}, { delay: 1e6 });
    const names = (await all(hf.listQueues('list-'))).map(({ name }) => name);
    assert.deepEqual(names, ['list-a', 'list-b']);
    assert.equal(await hf.purgeQueue('list-a', ['ready']), 2);
    assert.equal(await hf.deleteQueue('list-b'), 1);
  });
}

describe('a real node', () => {
  let cluster;
  after(() => cluster.stop());
  rules(async () => {
    cluster = await startCluster();
    return new Client(cluster.endpoints);
  });
});

describe('FakeHoldfast', () => {
  rules(() => new FakeHoldfast());

  test('drain runs what is ready, and advance moves the clock', async () => {
    const hf = new FakeHoldfast();
    const seen = [];
    const worker = new Worker(hf, 'mail', (job) => seen.push(job.data));
    await hf.enqueue('mail', 'now');
    await hf.enqueue('mail', 'later', { delay: '1h' });
    assert.equal(await hf.drain(worker), 1);
    hf.advance('1h');
    assert.equal(await hf.drain(worker), 1);
    assert.deepEqual(seen, ['now', 'later']);
    assert.deepEqual(hf.jobs('mail'), []);
    await worker.close();
  });

  test('the clock drives schedules, rates and holds', async () => {
    const hf = new FakeHoldfast();
    const worker = new Worker(
      hf,
      'q',
      (job) => job.attempt === 1 && new Snooze({ holdQueue: '5s' }),
    );
    await hf.putSchedule('q', 'hourly', {}, { every: '1h' });
    await hf.updateQueue('q', { maxRate: { jobs: 1 } });
    const runs = [];
    for (const step of ['3h', '4s', '1s', '500ms', '500ms']) {
      hf.advance(step);
      runs.push(await hf.drain(worker));
    }
    assert.deepEqual(runs, [1, 0, 1, 0, 1]);
    assert.equal((await hf.getSchedule('q', 'hourly')).runCount, 3);
  });

  test('an exception fails the test, unless it asks for retries', async () => {
    const hf = new FakeHoldfast();
    const attempts = [];
    const worker = new Worker(hf, 'mail', (job) => {
      attempts.push(job.attempt);
      if (job.attempt < 3) throw new Error('no luck');
    });
    await hf.enqueue('mail', {});
    await assert.rejects(hf.drain(worker), /no luck/);
    hf.advance('1m');
    await hf.drain(worker, { retry: true });
    hf.advance('1m');
    await hf.drain(worker);
    assert.deepEqual(attempts, [1, 2, 3]);
  });

  test('a lease can end, a job can be deleted and the server be away', async () => {
    const hf = new FakeHoldfast();
    const reasons = [];
    const troubles = {
      cancel: (job) => hf.cancel(job),
      expire: (job) => hf.expireLease(job),
      slow: () => hf.advance('2m'),
    };
    const worker = new Worker(hf, 'mail', (job) => {
      if (job.attempt === 1) troubles[job.data](job);
      reasons.push(job.signal.reason?.message);
    });
    for (const trouble of Object.keys(troubles)) await hf.enqueue('mail', trouble);
    await hf.drain(worker);
    assert.deepEqual(reasons, [
      'job 1: it was deleted',
      'job 2: its lease has expired',
      undefined,
      'job 3: its lease has expired',
      undefined,
    ]);
    hf.disconnect();
    await assert.rejects(hf.enqueue('mail', {}), { name: 'Unavailable', outcomeKnown: true });
    hf.connect();
    await hf.enqueue('mail', {});
  });

  test('a waiting job stops an equal one after its window', async () => {
    const [hf, later] = [new FakeHoldfast(), { dedupKey: 'k', delay: '1h' }];
    const first = await hf.enqueue('q', 1, later);
    hf.advance('6m');
    assert.equal(await hf.enqueue('q', 1, later), first);
    assert.notEqual(await hf.enqueue('q', 1, { dedupKey: 'k' }), first);
  });

  test('a guard or an adoption is an error', async () => {
    const [hf, key] = [new FakeHoldfast(), { dedupKey: 'k' }];
    await assert.rejects(hf.enqueue('q', 1, { delay: '2h', ttl: '1h' }), /delay_beyond_ttl/);
    await hf.enqueue('cancelled', 1, key);
    await hf.cancelJob((await hf.reserve('cancelled'))[0].id);
    await assert.rejects(hf.enqueue('cancelled', 1, key), /duplicate_of_cancelled_job/);
    await hf.enqueue('q', 1, { ...key, dedupScope: 'done' });
    await hf.bury((await hf.reserve('q'))[0]);
    await hf.enqueue('q', 1, key);
    await assert.rejects(hf.kick('q', 1), /kick_doubles_job/);
    await assert.rejects(hf.batch('q').add(1, key), /duplicate of a job/);
  });

  test('a handler can be called with a job of its own', () => {
    const hf = new FakeHoldfast();
    const job = hf.makeJob({ to: 'anna' }, { attempt: 3 });
    assert.deepEqual([job.data.to, job.attempt, job.token], ['anna', 3, 3n]);
  });
});

test('the outbox refuses typed attributes instead of dropping them', async () => {
  const options = { typedAttributes: { n: { type: 'Number', value: 1 } } };
  const written = new Outbox().enqueue({ query: assert.fail }, 'q', 0, options);
  await assert.rejects(written, /cannot hold typedAttributes/);
});
