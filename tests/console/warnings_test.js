// The guards and warnings of calls, and the form fields that avoid them.

import assert from 'node:assert/strict';
import { after, afterEach, it } from 'node:test';
import { launch, Visitor } from './browser.js';
import { Server } from './server.js';

const [server, browser] = await Promise.all([new Server().start('--shards=1'), launch()]);
const user = await Visitor.arrive(browser, server.url);
const { page } = user;
const notice = page.locator('#notices .warning');
const dialog = page.locator('dialog');
const guard = page.getByRole('dialog', { name: 'Go ahead anyway?' });
afterEach(() => assert.deepEqual(user.errors, []));
after(() => Promise.all([browser.close(), server.kill()]));

/**
 * Confirms a dialog, and returns the request that it sends.
 * @param {string} label
 * @param {string} method
 */
async function requestOf(label, method) {
  const [request] = await Promise.all([page.waitForRequest(`**/${method}`), user.confirm(label)]);
  return request.postDataJSON();
}

it('keeps a warning until it is dismissed, and sends no scope by default', async () => {
  await server.cli('queue', 'set', 'mixed', '--group-ordered');
  await user.open('queue', { queue: 'mixed' });
  await user.click('Enqueue');
  await user.fill({ 'Dedup key': 'k' });
  const { jobs } = await requestOf('Enqueue job', 'Enqueue');
  assert.deepEqual([jobs[0].dedup_key, jobs[0].dedup_scope], ['k', undefined]);
  await page.locator('#notices .good').waitFor({ state: 'detached' });
  await user.sees(/^Warning for mixed: .*\[job_without_group\]$/, notice);
  await user.click('Dismiss', notice);
});

it('shows a guard, and goes ahead only on request', async () => {
  await server.cli('queue', 'set', 'short', '--ttl', '1h');
  const delayed = async () =>
    (await server.call('Holdfast/GetQueue', { name: 'short' })).counts?.delayed;
  await user.open('queue', { queue: 'short' });
  await user.click('Enqueue');
  await user.fill({ Delay: '2h' });
  await user.click('Enqueue job');
  await user.sees(/longer than the delay\. \[delay_beyond_ttl\]$/, guard);
  await user.click('Back', guard);
  await user.sees('Nothing was done', dialog.getByRole('alert'));
  assert.equal(await delayed(), '0');
  await user.click('Enqueue job');
  await user.click('Go ahead', guard);
  await user.sees('The job runs now, before it is due.');
  assert.equal(await delayed(), '1');
});

it('shows a full queue, and enqueues once when it has room', async () => {
  await server.cli('queue', 'set', 'full', '--max-jobs', '1');
  await server.enqueue('full', ['a']);
  await user.open('queue', { queue: 'full' });
  await user.click('Enqueue');
  await user.click('Enqueue job');
  await user.sees('max_jobs', dialog.getByRole('alert'));
  await server.cli('queue', 'set', 'full', '--max-jobs', '5');
  await user.confirm('Enqueue job');
  assert.equal((await server.counts('full')).ready, 2);
});

it('asks before it retries a job whose key another job has', async () => {
  const spec = /** @type {const} */ ({ dedup_key: 'k', dedup_scope: 'DEDUP_SCOPE_DONE' });
  const [id] = await server.fail('twice', ['a'], { message: 'no' }, spec);
  await server.enqueue('twice', ['a'], spec);
  await user.open('job', { id });
  await user.click(/^Retry/);
  await user.sees('[kick_doubles_job]', guard);
  assert.deepEqual(await server.counts('twice'), { ready: 1, buried: 1 });
  await user.confirm('Go ahead');
  await user.notified(`Job ${id} is ready.`);
  assert.deepEqual(await server.counts('twice'), { ready: 2, buried: 0 });
});

it('says that a cancel in an ordered queue waits for the handler', async () => {
  await server.cli('queue', 'set', 'serial', '--group-ordered');
  await server.enqueue('serial', ['a'], { group: 'g' });
  const { id } = await server.reserve('serial');
  await user.open('job', { id });
  await user.click('Cancel job');
  await user.sees('keeps its place until its handler has stopped', dialog);
  await user.confirm(`Cancel job ${id} of serial`);
  await user.notified('ends when its handler has stopped');
});

it('asks before 0 removes a limit, and keeps a backoff of 0', async () => {
  await server.cli('queue', 'set', 'backlog', '--ttl', '1h', '--backoff-min', '0');
  await server.enqueue('backlog', ['a']);
  await user.open('queue', { queue: 'backlog' });
  await user.click('Edit options');
  await user.fill({ 'Time to live': '30m', 'Max attempts': '0' });
  await user.click('Save options');
  await user.sees('Max attempts: 0 means unlimited', guard);
  await user.click('Back', guard);
  await user.sees('Nothing was saved');
  await user.fill({ 'Max attempts': 'unlimited' });
  assert(await dialog.getByText('0 means unlimited').isHidden());
  await user.field('Apply a shorter time to live to').selectOption('Existing jobs too');
  const { queue, retroactive_ttl } = await requestOf('Save options', 'UpdateQueue');
  const { max_attempts, backoff_min } = queue.retry_policy;
  assert.deepEqual([max_attempts, backoff_min, retroactive_ttl], [0, '0s', true]);
  assert.equal(await notice.count(), 0);
});

it('warns of a move before it is confirmed, as text', async () => {
  const spec = { group: '<b>g</b>' };
  await server.cli('queue', 'set', 'ordered', '--group-failure', 'stop');
  await server.fail('ordered', ['first'], { message: 'no' }, spec);
  await server.enqueue('ordered', ['second'], spec);
  await user.open('queue', { queue: 'ordered', state: 'ready' });
  await user.click(/^Move/);
  await user.sees(/The group '<b>g<\/b>' waits .*\[move_breaks_order\]/, dialog);
  await user.confirm('Cancel');
});

it('groups dead letters among the failures, and sends them back', async () => {
  await server.cli('queue', 'set', 'mail', '--ttl', '1s', '--dead-letter-queue', 'dead');
  await server.enqueue('mail', ['a', 'b']);
  await server.readyJobs('dead', 2);
  await user.open('failures', { queue: 'mail' });
  await user.sees('its time to live ended', page.locator('main'));
  await user.sees('Dead letters from mail', page.locator('main'));
  await user.click('Send back');
  await user.confirm('Send back up to 2 jobs of dead');
  await user.sees('See task', page.locator('main'));
});
