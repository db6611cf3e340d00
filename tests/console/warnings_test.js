// The warnings of calls, and the form fields that avoid them.

import assert from 'node:assert/strict';
import { after, afterEach, it } from 'node:test';
import { launch, Visitor } from './browser.js';
import { Server } from './server.js';

const [server, browser] = await Promise.all([new Server().start('--shards=1'), launch()]);
const user = await Visitor.arrive(browser, server.url);
const { page } = user;
const notice = page.locator('#notices .warning');
const dialog = page.locator('dialog');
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
  await server.cli('queue', 'set', 'short', '--ttl', '1h');
  await user.open('queue', { queue: 'short' });
  await user.click('Enqueue');
  await user.fill({ Delay: '2h', 'Dedup key': 'k' });
  const { jobs } = await requestOf('Enqueue job', 'Enqueue');
  assert.deepEqual([jobs[0].dedup_key, jobs[0].dedup_scope], ['k', undefined]);
  await page.locator('#notices .good').waitFor({ state: 'detached' });
  await user.sees(/^Warning for short: .*\[delay_beyond_ttl\]$/, notice);
  await user.sees('The job runs now, before it is due.');
  await user.click('Dismiss', notice);
});

it('applies a ttl to existing jobs, and says that 0 is unlimited', async () => {
  await server.cli('queue', 'set', 'backlog', '--ttl', '1h');
  await server.enqueue('backlog', ['a']);
  await user.open('queue', { queue: 'backlog' });
  await user.click('Edit options');
  await user.fill({ 'Time to live': '2h', 'Max attempts': '0' });
  await user.sees('Max attempts: 0 means unlimited', dialog);
  await user.fill({ 'Max attempts': 'unlimited' });
  assert(await dialog.getByText('0 means unlimited').isHidden());
  await user.field('Apply the time to live to').selectOption('Existing jobs too');
  const { queue, retroactive_ttl } = await requestOf('Save options', 'UpdateQueue');
  assert.deepEqual([queue.retry_policy.max_attempts, retroactive_ttl], [0, true]);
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
