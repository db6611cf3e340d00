// Clicks through the console of a real node, and checks the effects through the API.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, afterEach, describe, it } from 'node:test';
import { DESKTOP, launch, PHONE, Visitor } from './browser.js';
import { waitUntil } from '../harness/harness.mjs';
import { Server } from './server.js';

const MARKUP = `<img src=x onerror="alert('x')">`;

const [server, browser] = await Promise.all([new Server().start(), launch()]);
const user = await Visitor.arrive(browser, server.url);
const { page } = user;

async function overviewLinksToProblems() {
  await user.open('overview');
  await user.sees('All is well');
  const queue = 'eu/mail+sms';
  await server.enqueue(queue, ['hello']);
  await user.open('queue', { queue });
  await user.click('Pause');
  await user.fill({ Reason: 'provider is down', Duration: 'soon' });
  await user.click(`Pause ${queue}`);
  await user.sees('"soon" is not a duration');
  await user.fill({ Duration: '2h' });
  await user.confirm(`Pause ${queue}`);
  await waitUntil(async () => (await server.call('Manage/GetOverview', {})).problems.length);
  await user.click('Overview');
  await user.click('See queue');
  await user.sees(/provider is down \(ends in [12]h/, page.locator('h1'));
  await user.click('Resume');
  await user.notified(`Resumed ${queue}`);
  assert.equal((await server.call('Holdfast/GetQueue', { name: queue })).paused, false);
}

async function retryOfAGroupSparesLaterJobs() {
  await server.fail('mail', ['a', 'b'], { type: 'Timeout', message: 'no answer after 30 s' });
  await server.fail('mail', ['c'], { type: 'Timeout', message: 'no answer after 31 s' });
  await server.fail('mail', ['d'], { type: 'BadAddress', message: 'no such user' });
  await user.open('failures', { queue: 'mail' });
  await user.sees('2 errors in 4 jobs');
  await server.fail('mail', ['later'], { type: 'Timeout', message: 'no answer after 32 s' });
  await user.click('Retry', user.row('Timeout'));
  await user.confirm('Retry 3 jobs of mail');
  await user.notified('Task done. Retried 3 jobs');
  assert.deepEqual(await server.counts('mail'), { ready: 3, buried: 2 });
  await user.click('1', user.row('BadAddress'));
  await user.sees(/^1 job of/);
}

async function actionsTouchOnlyTheirJobs() {
  const queue = 'billing';
  const ids = await server.fail(queue, ['first', 'second', 'third', "it's spam", 'last'], {
    message: 'declined',
  });
  await user.open('queue', { queue, state: 'buried' });
  await user.click('Retry', user.row('first'));
  await user.sees('retried', user.row('first'));
  await server.call('Holdfast/DeleteJobs', { job_ids: [ids[1]] });
  await user.click('Retry', user.row('second'));
  await user.sees(/job/, page.locator('#notices .bad'));

  await user.field(`Select job ${ids[2]}`).check();
  assert.equal(await page.getByText('Delete all').count(), 0);
  await user.click('Move 1 selected');
  await user.fill({ 'Target queue': 'parked' });
  await user.confirm('Move 1 job of billing');
  await user.notified('Task done. Moved 1 job');
  assert.deepEqual(await server.counts('parked'), { ready: 1, buried: 0 });

  await user.fill({ 'Body contains': "it's" });
  await user.click('Filter');
  await page.reload();
  await user.click('Delete all matching');
  await user.sees('Delete 1 job of billing');
  await server.fail(queue, ["it's new"], { message: 'declined' });
  await server.shell(`${await user.copy('Copy command')} --yes`);
  await user.confirm('Cancel');
  assert.deepEqual(await server.counts(queue), { ready: 1, buried: 2 });
}

async function bodiesHaveRoom() {
  const queue = 'crowded';
  const body = JSON.stringify({ text: 'word '.repeat(35), end: 'last' });
  const failure = { type: 'Timeout', message: 'no response from the server '.repeat(5) };
  const attributes = { customer: 'a customer with a long name', region: 'eu-central', a: MARKUP };
  await server.fail(queue, [body], failure, { group: 'some-tenant', attributes });
  await user.open('queue', { queue, state: 'buried' });
  const cell = page.locator('td[data-label=Body]');
  await user.sees(body, cell);
  await user.sees(MARKUP, cell);
  const widths = await page.locator('td').evaluateAll((all) => all.map((it) => it.clientWidth));
  const width = await cell.evaluate((it) => it.clientWidth);
  assert(width >= 300 && width === Math.max(...widths), `${width} among ${widths}`);
  assert(await page.locator('.table').evaluate((it) => it.scrollWidth <= it.clientWidth));
}

async function rareFiltersAreFolded() {
  const queue = 'folded';
  await server.enqueue(queue, ['north pole', 'far north']);
  await user.open('queue', { queue, state: 'ready', body: 'north' });
  assert.equal(await user.field('Body starts with').isVisible(), false);
  await page.getByText('More filters').press('Enter');
  await user.fill({ 'Body starts with': 'far' });
  await page.keyboard.press('Enter');
  await user.sees('1 job of 2 examined');
  for (const [name, label] of [
    ['prefix', 'Body starts with'],
    ['batch', 'In batch'],
    ['failures', 'Failures, at least'],
  ]) {
    await user.open('queue', { queue, state: 'ready', [name]: '1' });
    assert(await user.field(label).isVisible(), label);
  }
  // A filter that is folded away again still applies.
  await page.getByText('More filters').click();
  await user.click('Filter');
  await user.loaded();
  assert.match(page.url(), /failures=1/);
}

async function taskSurvivesACrash() {
  await server.enqueue('slow', Array(1000).fill('x'), { buried: true });
  await user.open('queue', { queue: 'slow', state: 'buried' });
  await user.click('Next page →');
  await user.sees('First page');
  await user.click('Delete all buried');
  await user.fill({ 'Jobs per second': '1', "Type the queue's name to confirm": 'slow' });
  await user.confirm('Delete 1,000 jobs of slow');
  await user.open('tasks');
  await server.kill();
  await user.returnToTab();
  await user.sees('does not answer', page.locator('main'));
  await server.start();
  await user.click('Cancel task', user.row('slow'));
  await user.sees('cancelled', user.row('slow'));
  assert.equal(await page.getByRole('alert').count(), 0);
  assert((await server.counts('slow')).buried > 0);
}

async function rowsHoldStill() {
  const names = () => page.locator('tbody td:first-child a').allTextContents();
  await server.enqueue('still-b', ['x']);
  await server.sampled('still-b');
  await user.open('queues', { order: 'name' });
  await user.fill({ 'Filter by name': 'still-' });
  await user.sees('1 of 1 queue');
  await user.row('still-b').hover();
  await server.enqueue('still-a', ['x']);
  await server.sampled('still-a');
  await user.returnToTab();
  await page.locator('[data-pending="1 new"]').waitFor();
  assert.deepEqual(await names(), ['still-b']);
  await page.mouse.move(0, 0);
  await user.returnToTab();
  await user.sees('still-a');
  assert.deepEqual(await names(), ['still-a', 'still-b']);
}

async function keyboardFindsJobs() {
  const [id] = await server.enqueue('orders', ['{"order":12345678901234567890}'], {
    attributes: { shop: 'north' },
  });
  await user.open('cluster');
  await page.keyboard.type('gw');
  await user.sees('Workers', page.locator('h1'));
  await page.keyboard.type('/shop=north\n');
  await user.sees('The search is complete');
  await page.keyboard.type('j\n');
  await user.sees('"order": 12345678901234567890');
  await user.click('Delete');
  await user.confirm(`Delete job ${id} of orders`);
  await user.find(id);
  await user.sees('There is no such job');
}

async function largeBodyIsCutAndDownloadsWhole() {
  const body = Buffer.alloc(20 << 10, 0xfe);
  const [id] = await server.enqueue('blobs', [body]);
  await user.open('job', { id });
  await user.sees('4 KiB not shown');
  const [download] = await Promise.all([page.waitForEvent('download'), user.click('Download')]);
  assert.deepEqual(readFileSync(await download.path()), body);
}

async function optionsHoldsAndPurge() {
  const name = 'hooks';
  await server.enqueue(name, ['a', 'b']);
  const { jobs } = await server.call('Holdfast/Reserve', { queues: [name] });
  await server.call('Holdfast/Release', { leases: [jobs[0].lease], hold_queue: '3000s' });
  await user.open('queue', { queue: name });
  await user.click('End hold');
  await user.click('Edit options');
  await user.fill({ 'Rate limit': '500/h', Burst: '20' });
  await server.call('Holdfast/UpdateQueue', { queue: { name, max_jobs: '77' } });
  await user.confirm('Save options');
  await user.sees('max 500/h');
  const queue = await server.call('Holdfast/GetQueue', { name });
  assert.deepEqual(
    [queue.max_rate, queue.max_jobs, queue.retry_policy_is_default, queue.hold_end_time],
    [{ jobs: 500, period: '3600s', burst: 20 }, '77', true, undefined],
  );

  await user.click('Purge');
  await user.fill({ "Type the queue's name to confirm": 'hook' });
  await user.click('Purge hooks (2 jobs)');
  await user.sees('does not match');
  await user.fill({ "Type the queue's name to confirm": name });
  await user.confirm('Purge hooks (2 jobs)');
  await user.notified('Purged 2 jobs');
}

async function repeatNamesTheExistingJob() {
  const [id] = await server.enqueue('unique', ['a'], {
    dedup_key: 'k',
    dedup_scope: 'DEDUP_SCOPE_DONE',
  });
  await user.open('queue', { queue: 'unique' });
  await user.click('Enqueue');
  await user.fill({ 'Dedup key': 'k' });
  await user.field('Unique').selectOption('Until it is done');
  await user.confirm('Enqueue job');
  await user.notified(`Job ${id} already has this key`);
}

async function scheduleLifeCycle() {
  const id = { queue: 'reports', name: 'yearly' };
  await user.open('schedules');
  await user.click('New schedule');
  await user.fill({
    Name: id.name,
    Queue: id.queue,
    When: '0 3 1 1 *',
    'Time zone': 'Europe/Berlin',
    Body: 'größe',
    Group: ' acme ',
  });
  await user.sees('01-01 03:00:00 CET');
  await user.confirm('Save schedule');
  await user.sees('größe');
  await user.click('Pause');
  await user.sees('None while it is paused');
  await user.click('Run now');
  await waitUntil(async () => (await server.counts(id.queue)).ready === 1);
  await user.click('Edit');
  await user.fill({ When: 'every 90s' });
  await user.confirm('Save schedule');
  const { schedule } = await server.call('Schedules/GetSchedule', id);
  assert.deepEqual(
    [schedule?.timing?.every, schedule?.job?.group, schedule?.job?.body],
    ['90s', 'acme', Buffer.from('größe').toString('base64')],
  );
  await user.click('Delete');
  await user.confirm('Delete schedule yearly');
  await user.sees('No schedules found');
}

/**
 * Gives a group two jobs, and reserves the first. No other group may have a turn.
 * @param {string} queue
 * @param {string} group
 */
async function startGroup(queue, group) {
  const [id, next] = await server.enqueue(queue, ['first', 'second'], { group });
  const { jobs } = await server.call('Holdfast/Reserve', {
    queues: [queue],
    lease: '3600s',
    wait: '60s',
  });
  assert.equal(jobs[0].id, id);
  return { id, next, leases: [jobs[0].lease] };
}

async function groupsSayWhyTheyWait() {
  const queue = 'ledger';
  await server.call('Holdfast/UpdateQueue', { queue: { name: queue, max_jobs: '99' } });
  await user.open('queue', { queue });
  assert.doesNotMatch((await page.locator('dt').allTextContents()).join(), /group/i);
  await user.click('Edit options');
  await user.fill({
    'Max reserved jobs per group': '1',
    'Rate limit per group': '1/h',
    'Burst per group': '2',
    'Reserved jobs at which a group yields': '4',
  });
  await user.field('When a job of a group fails').selectOption('Stop');
  await user.confirm('Save options');
  await user.sees('1/h');
  const saved = await server.call('Holdfast/GetQueue', { name: queue });
  assert.deepEqual(
    [
      saved.group_max_reserved,
      saved.group_failure,
      saved.group_max_rate,
      saved.max_rate?.jobs ?? 0,
      saved.group_balance,
    ],
    ['1', 'GROUP_FAILURE_STOP', { jobs: 1, period: '3600s', burst: 2 }, 0, '4'],
  );

  const stopped = await startGroup(queue, 'acme');
  await server.call('Holdfast/Bury', { leases: stopped.leases });
  const delayed = await startGroup(queue, 'globex');
  await server.call('Holdfast/Release', { leases: delayed.leases, delay: '3000s' });
  const held = await startGroup(queue, 'hooli');
  await server.call('Holdfast/Release', { leases: held.leases, delay: '0s', hold_group: '3000s' });
  const busy = await startGroup(queue, 'initech');
  const fast = await startGroup(queue, 'stark');
  await server.call('Holdfast/DeleteJobs', { job_ids: [fast.next] });
  await server.call('Holdfast/Delete', { leases: fast.leases });
  await server.call('Holdfast/Delete', { leases: (await startGroup(queue, 'stark')).leases });
  await server.enqueue(queue, ['free'], { group: 'umbrella' });

  const [extra] = await server.enqueue(queue, ['extra'], { group: 'acme', buried: true });
  await user.open('queue', { queue, tab: 'groups' });
  await user.click('See buried jobs', user.row('delete 2 buried jobs'));
  await user.sees('2 jobs of 2 examined');
  await server.call('Holdfast/DeleteJobs', { job_ids: [extra] });
  await user.open('job', { id: stopped.next });
  await user.sees(`Its group acme waits for the buried job ${stopped.id}.`);
  await user.open('job', { id: stopped.id });
  await user.sees(`Group acme: Stopped until you retry or delete buried job ${stopped.id}.`);
  await user.open('queue', { queue });
  await user.sees('1 group has stopped at a buried job');
  await user.click('Groups 6');
  await user.sees('umbrella');
  await user.sees(stopped.next, user.row('acme'));
  await user.sees(new RegExp(`retry of job ${delayed.id}.Next attempt in \\d+m`));
  await user.sees(/on hold by a worker.The hold ends in \d+m/, user.row('hooli'));
  await user.sees(`At its limit while workers run job ${busy.id}`, user.row('initech'));
  await user.sees(/At its rate limit.Next job in/, user.row('stark'));
  await user.click('See waiting groups');
  await user.sees(/^5 groups$/);

  await user.click(`Retry job ${stopped.id}`);
  await page.getByText('has stopped').waitFor({ state: 'detached' });
  await user.click('Delete job', user.row('globex'));
  await user.confirm(`Delete job ${delayed.id} of ${queue}`);
  await server.call('Holdfast/PauseQueue', { queue });
  await user.click('End holds', user.row('hooli'));
  await user.confirm(`End the holds in ${queue}`);
  assert((await server.call('Holdfast/GetQueue', { name: queue })).paused);
  await user.click('Resume');
  await waitUntil(async () => {
    const { groups } = await server.call('Holdfast/ListGroups', { queue, only_waiting: true });
    return groups.map(({ name }) => name).join() === 'initech,stark';
  });

  await user.click('Edit options', user.row('initech'));
  await user.fill({ 'Max reserved jobs per group': '' });
  await user.field('Runs of one group').selectOption('On');
  await user.confirm('Save options');
  await user.sees(`Waiting for its current run of job ${busy.id}`);
  await user.click(busy.id);
  await user.sees(`Job ${busy.id}`, page.locator('h1'));
}

async function groupsArePagedAndSearched() {
  const queue = 'tenants';
  await server.enqueue(queue, ['plain']);
  await user.open('queue', { queue, state: 'ready' });
  assert.equal(await user.field('In group').isVisible(), false);
  const jobs = Array.from({ length: 60 }, (_, i) => ({ group: `t${100 + i}` }));
  await server.call('Holdfast/Enqueue', { queue, jobs });
  await user.returnToTab();
  await user.fill({ 'In group': ' t107 ' });
  await user.click('Filter');
  await user.sees('1 job of 1 examined');
  await user.click('Groups 60');
  await user.click('Next page →');
  await user.sees(/^10 groups$/);
  await user.fill({ 'Name starts with': 't12' });
  await user.sees('t129');
  await user.field('Only groups that wait').click();
  await user.sees('No waiting groups found');
  assert.equal(await user.field('Name starts with').inputValue(), 't12');
}

async function actionsKeepToTheirGroup() {
  const queue = 'shops';
  const group = ` a/b#c?d=%2F&e+'f\u202e `;
  const shown = `[U+0020]a/b#c?d=%2F&e+'f[U+202E][U+0020]`;
  await server.fail(queue, ['mine', 'mine too'], { message: 'declined' }, { group });
  await server.fail(queue, ['my other error'], { message: 'timeout' }, { group });
  await server.fail(queue, ['theirs'], { message: 'declined' }, { group: group.trim() });
  await server.fail(queue, ['spared'], { message: 'timeout' }, { group: 'other' });
  await user.open('failures', { queue });
  await user.click('3', user.row('declined'));
  await user.sees('theirs');
  await user.fill({ 'In group': group.trim() });
  await user.click('Filter');
  await user.click('Retry all matching');
  await user.sees('failure group', page.locator('dialog'));
  await user.confirm('Retry 1 job of shops');
  await user.notified('Task done. Retried 1 job');

  await user.click('Groups 3');
  await user.click('3', user.row(shown));
  await user.click('Filter');
  await page.reload();
  await user.click('Delete all matching');
  await user.sees(shown, page.locator('dialog'));
  assert(
    (await user.copy('Copy command')).endsWith(
      `'--match=job-group=${group.replace("'", "'\\''")}'`,
    ),
  );
  await user.confirm('Delete 3 jobs of shops');
  await user.notified('Task done. Deleted 3 jobs');

  await user.click('Enqueue');
  await user.confirm('Enqueue job');
  await user.click(shown, page.locator('dd'));
  await user.sees('1 job of 1 examined');
  const { groups } = await server.call('Holdfast/ListGroups', { queue });
  assert.deepEqual(
    groups.map(({ name, ready, buried }) => [name, ready, buried]),
    [
      [group, '1', '0'],
      [group.trim(), '1', '0'],
      ['other', '0', '1'],
    ],
  );
}

async function batchesShowProgressAndCancel() {
  const queue = 'imports';
  const name = '-rows #1/ü';
  await server.call('Holdfast/Enqueue', {
    queue,
    jobs: Array(5).fill({}),
    batch: { name, on_end: { queue: 'summaries', job: { body: btoa('summary') } } },
  });
  const { jobs } = await server.call('Holdfast/Reserve', {
    queues: [queue],
    max_jobs: 3,
    wait: '60s',
  });
  const bar = (/** @type {string} */ text) =>
    page.locator(`[role=progressbar][aria-valuetext="5 jobs: ${text}"]`).waitFor();
  await user.open('job', { id: jobs[0].id });
  await user.click(name);
  await bar('0 done, 5 pending');
  await user.click('All batches of this queue');
  await user.sees(/^1 batch$/);
  await server.call('Holdfast/Delete', { leases: [jobs[0].lease, jobs[1].lease] });
  await server.call('Holdfast/Bury', { leases: [jobs[2].lease] });
  await bar('2 done, 1 failed, 2 pending');

  await user.click('Cancel batch');
  await user.confirm('Keep batch');
  assert.equal((await server.call('Holdfast/GetBatch', { queue, name })).cancel_requested, false);
  await user.click('Cancel batch');
  assert.equal(await user.copy('Copy command'), `holdfast batch cancel -- ${queue} '${name}'`);
  await user.confirm('Cancel batch and delete its jobs');
  await bar('2 done, 1 failed, 2 cancelled');
  await user.sees(/^cancelled$/, user.row(name));
  await user.field('Only running batches').click();
  await user.sees('No running batches found');

  await user.open('job', { id: (await server.readyJobs('summaries', 1))[0].id });
  await bar('2 done, 1 failed, 2 cancelled');
  await user.click(name);
  await user.sees(name, page.locator('h1'));

  await Promise.all(
    Array.from({ length: 52 }, (_, i) =>
      server.call('Holdfast/Enqueue', { queue: 'exports', jobs: [{}], batch: { name: `b${i}` } }),
    ),
  );
  await user.open('batches');
  await user.click('Next page →');
  await user.sees(/^3 batches$/);
  await user.sees(queue, user.row(name));
}

async function deadLettersGoBack() {
  const [queue, dead] = ['sms', 'sms.dead'];
  await server.enqueue(queue, ['north', 'south']);
  await server.enqueue(dead, ['no letter']);
  await user.open('queue', { queue });
  await user.click('Edit options');
  await user.fill({ 'Dead letter queue': ` ${dead} `, 'Max attempts': '1' });
  await user.confirm('Save options');
  const { jobs } = await server.call('Holdfast/Reserve', {
    queues: [queue],
    max_jobs: 2,
    wait: '60s',
  });
  await server.call('Holdfast/Release', {
    leases: jobs.map(({ lease }) => lease),
    mode: 'RELEASE_MODE_FAIL',
    failure: { message: 'no signal' },
  });
  const [, letter] = await server.readyJobs(dead, 3);
  await user.click(dead);
  await user.click('See and filter them');
  await user.click(letter.id, page.locator('tbody'));
  await user.sees('Became a dead letter');
  assert.match(
    await page.locator('.timeline').innerText(),
    /Enqueued in sms.*no signal.*dead letter: attempts exhausted/s,
  );
  await user.click(queue);
  await page.waitForURL(/queue=sms$/);

  await user.open('queue', { queue: dead, state: 'ready', body: 'south' });
  await user.click('Send back all matching');
  await user.fill({ 'Jobs per second': '7' });
  await user.sees('arrives exactly once');
  assert.match(
    await user.copy('Copy command'),
    /jobs move --to-origin .*--rate=7 --match=body=south/,
  );
  await user.confirm(`Send back up to 1 job of ${dead}`);
  assert.deepEqual(
    (await server.readyJobs(queue, 1)).map(({ body }) => atob(body)),
    ['south'],
  );

  await server.call('Holdfast/UpdateQueue', { queue: { name: queue, max_jobs: '1' } });
  await user.open('queue', { queue: dead });
  await user.click('Send back all ready');
  await user.confirm(`Send back up to 2 jobs of ${dead}`);
  await user.sees(/Waiting: .*'sms', which is full/, page.locator('#notices'));
  await user.open('tasks');
  await user.click('Cancel task', user.row('which is full'));
  await user.sees('still arrive', user.row(`${dead} to their origins`));
  await server.call('Holdfast/UpdateQueue', { queue: { name: queue, max_jobs: '9' } });
  await server.readyJobs(queue, 2);
  assert.deepEqual(await server.counts(dead), { ready: 1, buried: 0 });
  await page.reload();
}

async function markupStaysTextOnAPhone() {
  const queue = 'w'.repeat(200);
  const mark = (/** @type {string} */ field) => `${field}${MARKUP}`;
  const group = mark('group').padEnd(128, 'W');
  const failure = {
    type: mark('type'),
    message: mark('message'),
    stack: mark('stack'),
    worker: mark('worker'),
  };
  const [id] = await server.fail(queue, [mark('body')], failure, {
    attributes: { [mark('name')]: mark('value') },
    dedup_key: mark('key'),
    group,
  });
  const batch = mark('batch').padEnd(200, 'W');
  const { results } = await server.call('Holdfast/Enqueue', {
    queue,
    jobs: [{ delay: '3000s' }],
    batch: { name: batch },
  });
  await server.enqueue(queue, ['held']);
  await server.call('Holdfast/Reserve', {
    queues: [queue],
    lease: '3600s',
    worker: { name: mark('holder'), version: mark('version') },
  });
  await server.call('Holdfast/UpdateQueue', {
    queue: { name: queue, group_failure: 'GROUP_FAILURE_STOP' },
  });
  await server.call('Holdfast/PauseQueue', { queue, reason: mark('reason') });
  await server.call('Schedules/PutSchedule', {
    queue,
    name: queue,
    timing: { cron: '@yearly' },
    job: { body: btoa(mark('body')), group },
  });
  await server.call('Manage/StartTask', {
    spec: {
      queue,
      action: 'TASK_ACTION_RETRY',
      state: 'JOB_STATE_BURIED',
      filter: { error_contains: mark('filter'), group },
    },
  });
  await waitUntil(async () =>
    (await server.call('Manage/GetOverview', {})).problems.some(
      (problem) => problem.queue === queue && problem.kind === 'queue_paused',
    ),
  );
  /** @type {[string, Record<string, string>, string[]][]} */
  const views = [
    ['overview', { problems: 'all' }, ['reason']],
    ['queues', {}, ['reason']],
    ['queue', { queue }, ['reason']],
    ['queue', { queue, state: 'buried' }, ['body', 'type', 'message', 'group']],
    ['queue', { queue, state: 'ready', job_group: group }, ['group']],
    ['queue', { queue, tab: 'groups' }, ['group']],
    ['groups', { search: 'group' }, ['group']],
    ['group', { name: group }, ['group']],
    ['queue', { queue, state: 'reserved' }, ['holder']],
    ['job', { id }, ['body', 'name', 'value', 'key', 'group', ...Object.keys(failure)]],
    ['job', { id: results[0].job_id }, ['batch']],
    ['queue', { queue, state: 'delayed' }, ['batch']],
    ['queue', { queue, tab: 'batches' }, ['batch']],
    ['batch', { queue, name: batch }, ['batch']],
    ['batches', {}, []],
    ['failures', { queue }, ['type', 'message']],
    ['find', { queue, text: MARKUP }, ['Find "', 'body', 'group']],
    ['key', { queue, key: mark('miss') }, ['miss']],
    ['transit', { queue }, []],
    ['workflow', { id }, ['type', 'message']],
    ['workflow', { id, tab: 'timeline' }, []],
    ['workflows', {}, []],
    ['follow-ups', { id, queue, selector: `${id}-${id}-${id}`, jobs: '2' }, ['body', 'group']],
    ['workers', {}, ['holder', 'version']],
    ['schedules', {}, []],
    ['schedule', { queue, name: queue }, ['body', 'group']],
    ['tasks', {}, ['filter', 'group']],
    ['cluster', {}, []],
    ['placement', {}, []],
    ['tokens', {}, []],
  ];
  await page.setViewportSize(PHONE);
  for (const [view, params, fields] of views) {
    await user.open(view, params);
    const text = await page.locator('main').textContent();
    for (const field of fields)
      assert(text?.includes(mark(field)), `${view} lacks ${field}: ${text}`);
    assert.equal(await page.locator('main img, [role=alert]').count(), 0, `${view}: ${text}`);
    assert(
      (await page.evaluate(() => document.documentElement.scrollWidth)) <= PHONE.width,
      `${view} is too wide`,
    );
  }
  await page.setViewportSize(DESKTOP);
  const policy = (await fetch(server.url)).headers.get('Content-Security-Policy');
  assert.match(policy ?? '', /default-src 'self'.*frame-ancestors 'none'.*trusted-types 'none'/);
}

async function settingsSurviveAReload() {
  const background = () => page.evaluate(() => getComputedStyle(document.body).backgroundColor);
  await user.open('overview');
  const light = await background();
  await user.click('Settings');
  await user.field('Theme').selectOption('Dark');
  await user.field('Times').selectOption('UTC');
  await user.confirm('Save');
  await page.reload();
  await user.sees(/:\d\d UTC/);
  assert.notEqual(await background(), light);
}

async function loginAndPermissions() {
  const [id] = await server.fail('guarded', ['private'], { message: 'failed' }, { group: 'acme' });
  await server.call('Holdfast/Enqueue', { queue: 'guarded', batch: { name: 'nightly' } });
  server.token = (
    await server.call('Tokens/CreateToken', { name: 'root', allow: ['admin'] })
  ).secret;
  const { secret } = await server.call('Tokens/CreateToken', {
    name: 'viewer',
    allow: ['inspect:guarded'],
  });
  await user.open('job', { id });
  await server.kill();
  await server.start('--auth=required');
  await user.returnToTab();
  await user.fill({ Token: 'wrong' });
  await page.keyboard.press('Enter');
  await page.getByRole('alert').waitFor();
  await user.fill({ Token: ` ${secret} ` });
  await page.keyboard.press('Enter');
  await user.sees('private');
  assert.doesNotMatch(
    await page.evaluate(() =>
      JSON.stringify([document.cookie, localStorage, sessionStorage, location.href]),
    ),
    /hf_/,
  );
  await user.click('Retry');
  await user.sees('manage', page.locator('#notices .bad'));
  assert.deepEqual(await server.counts('guarded'), { ready: 0, buried: 1 });
  await user.open('queue', { queue: 'guarded', tab: 'groups' });
  await user.click('Pause group');
  await user.sees('manage', page.locator('#notices .bad').nth(1));
  await user.open('batches');
  await user.sees(/^1 batch$/);
  await user.click('Cancel batch', user.row('nightly'));
  await user.click('Cancel batch and delete its jobs');
  await user.sees('enqueue', page.locator('dialog').getByRole('alert'));
  await user.confirm('Keep batch');
  await user.open('overview');
  assert.deepEqual(await page.getByRole('alert').allTextContents(), []);
  await user.click('Log out');
  await user.sees('Log in to Holdfast');
}

// The tests share one node. The first needs it empty, and the last locks it.
describe('the console', () => {
  afterEach(() => assert.deepEqual(user.errors.splice(0), []));
  after(() => Promise.all([browser.close(), server.kill()]));

  it('links from a problem to its queue', overviewLinksToProblems);
  it(
    'retries a failure group in two clicks, without jobs that failed later',
    retryOfAGroupSparesLaterJobs,
  );
  it('acts on one job, on selected jobs and on matching jobs', actionsTouchOnlyTheirJobs);
  it('gives the body the widest column of a crowded list', bodiesHaveRoom);
  it('folds away the rare filters, unless one is set', rareFiltersAreFolded);
  it('recovers from a crash of the node, and cancels its task', taskSurvivesACrash);
  it('does not move rows under the pointer', rowsHoldStill);
  it('finds and opens a job by keyboard', keyboardFindsJobs);
  it('cuts a large body, and downloads all of it', largeBodyIsCutAndDownloadsWhole);
  it('saves only changed options, and purges only by name', optionsHoldsAndPurge);
  it('names the existing job after a repeated enqueue', repeatNamesTheExistingJob);
  it('previews, saves, runs, edits and deletes a schedule', scheduleLifeCycle);
  it('says why each group waits, and frees it', groupsSayWhyTheyWait);
  it(
    'pages and searches groups, and hides their filter in a queue without any',
    groupsArePagedAndSearched,
  );
  it('keeps lists and actions to one group, whatever its name', actionsKeepToTheirGroup);
  it('shows the progress of batches, and cancels one', batchesShowProgressAndCancel);
  it('sends dead letters back, and says why the task waits', deadLettersGoBack);
  it('shows markup as text, and fits a phone, in every view', markupStaysTextOnAPhone);
  it('remembers the theme and the form of times', settingsSurviveAReload);
  it('logs in with a token, and shows refusals', loginAndPermissions);
});
