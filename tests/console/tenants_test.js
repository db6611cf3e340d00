// Edits, groups in all queues and the list of workflows, where they fail or show only a part.

import assert from 'node:assert/strict';
import { after, afterEach, describe, it } from 'node:test';
import { launch, Visitor } from './browser.js';
import { Server } from './server.js';

const FAILURE = { message: 'no' };

const [server, browser] = await Promise.all([new Server().start(), launch()]);
const user = await Visitor.arrive(browser, server.url);
const { page } = user;
const dialog = page.locator('dialog');
const body = dialog.getByLabel('Body', { exact: true });

/**
 * Buries a job, opens its form from the list, and returns the copy after `edit`.
 * @param {string} queue
 * @param {Buffer} bytes
 * @param {() => Promise<unknown>} edit
 * @param {Api.Request<Api.JobSpec>} [spec]
 */
async function edited(queue, bytes, edit, spec) {
  await server.enqueue(queue, [bytes], { ...spec, buried: true });
  await user.open('queue', { queue, state: 'buried' });
  await user.click('Edit and retry');
  await dialog.waitFor();
  await edit();
  await user.confirm(/^Replace job/);
  await user.sees('Copy: ');
  const [copy] = await server.readyJobs(queue, 1);
  return { ...copy, bytes: Buffer.from(copy.body, 'base64') };
}

async function editKeepsUntouchedBytes() {
  // The job's page shows only the first 16 KiB of it.
  const text = `{"id": 12345678901234567890,\r\n"pad": "${'ü'.repeat(10_000)}",\r\n"to": "ann"}\r\n`;
  const attributes = { gone: '1', kept: ' a\nb ', plan: 'free' };
  const typed_attributes = [{ name: 'blob', type: 'Binary', value: '/w==' }];
  const change = async () => {
    await user.sees('also keeps 2 attributes');
    const shown = await body.inputValue();
    await body.fill(shown.replace('"ann"', '"anna'));
    await user.sees('no longer valid JSON');
    await body.fill(shown.replace('"ann"', '"anna"'));
    await user.fill({ 'Attributes (NAME=VALUE, one per line)': 'plan=paid', Priority: '0' });
  };
  const copy = await edited('crlf', Buffer.from(text), change, { attributes, typed_attributes });
  assert.equal(copy.bytes.toString(), text.replace('"ann"', '"anna"'));
  assert.deepEqual(
    [copy.attributes, copy.typed_attributes, copy.priority],
    [{ kept: ' a\nb ', plan: 'paid' }, typed_attributes, 0],
  );

  const bodies = {
    'not valid UTF-8': Buffer.from('gr\xf6\xdfe', 'latin1'),
    'line endings': Buffer.from('a\r\nb\n'),
  };
  for (const [reason, bytes] of Object.entries(bodies)) {
    const same = await edited(reason.replaceAll(' ', '-'), bytes, async () => {
      await user.sees(reason, dialog);
      assert.equal(await body.count(), 0);
    });
    assert.deepEqual(same.bytes, bytes);
  }
  assert.equal((await edited('emptied', Buffer.from('x'), () => body.fill(''))).body, '');
}

async function repeatedEditLeavesOneJob() {
  const [id] = await server.fail('lost', ['old'], FAILURE);
  /** @type {string[]} */
  const ids = [];
  await page.route('**/EditJob', async (route) => {
    ids.push(route.request().postDataJSON().request_id);
    const response = await route.fetch();
    await (ids.length === 1 ? route.abort() : route.fulfill({ response }));
  });
  await user.open('job', { id });
  await user.click('Edit and retry');
  await body.fill('new');
  await user.click(/^Replace job/);
  await user.sees('does not answer', dialog);
  await user.confirm(/^Replace job/);
  const [copy] = await server.readyJobs('lost', 1);
  await user.sees(`Job ${copy.id}`, page.locator('h1'));
  assert.deepEqual([ids[1], atob(copy.body)], [ids[0], 'new']);
  assert.equal(await page.getByText('Edit and retry').count(), 0);
}

async function editAsksBeforeReordering() {
  const queue = 'ordered';
  await server.call('Holdfast/UpdateQueue', {
    queue: { name: queue, group_max_reserved: '1', group_failure: 'GROUP_FAILURE_STOP' },
  });
  const [id] = await server.fail(queue, ['first'], FAILURE, { group: 'g' });
  await server.enqueue(queue, ['second'], { group: 'g' });
  await user.open('job', { id });
  await user.click('Edit and retry');
  await user.click(/^Replace job/);
  await user.sees('order', dialog.getByRole('alert'));
  await dialog.getByRole('checkbox').check();
  await user.confirm(/^Replace job/);
  await server.readyJobs(queue, 2);
}

async function backlogOfAGroupIsLimited() {
  const queue = 'capped';
  await server.enqueue(queue, ['x'], { group: '42' });
  await user.open('queue', { queue });
  await user.click('Edit options');
  await user.fill({ 'Max jobs of each group': '100' });
  await user.confirm('Save options');
  await user.find('group:42');
  const limits = async () =>
    (await server.call('Holdfast/ListGroups', { queue })).groups[0].overrides;
  await user.click('Set limits');
  await user.field('Limit on the backlog').selectOption('Custom');
  await user.fill({ 'Max jobs': '0' });
  await user.click('Save group');
  await user.sees('must be above 0');
  await user.fill({ 'Max jobs': '1' });
  await user.confirm('Save group');
  await user.sees('Max 1 job');
  await assert.rejects(server.enqueue(queue, ['y'], { group: '42' }));
  await user.click('Set limits');
  await user.field('Limit on the backlog').selectOption('Unlimited');
  await user.confirm('Save group');
  assert.equal((await limits())?.max_jobs, '0');
  await user.click('Set limits');
  await user.field('Limit on the backlog').selectOption('As the queue (100)');
  await user.confirm('Save group');
  assert.equal(await limits(), undefined);
}

/**
 * Changes the responses of one method.
 * @param {string} method
 * @param {object} fields
 */
function respondWith(method, fields) {
  return page.route(`**/${method}`, async (route) =>
    route.fulfill({ json: { ...(await (await route.fetch()).json()), ...fields } }),
  );
}

async function backlogIsSummedOverQueues() {
  await server.enqueue('east', Array(4).fill('x'), { group: 'sum-one' });
  for (const queue of ['east', 'west'])
    await server.enqueue(queue, Array(3).fill('x'), { group: 'sum-two' });
  await user.open('groups', { search: 'sum-' });
  const first = page.locator('tbody tr').first();
  await user.sees('sum-two', first);
  await user.sees(/^6$/, first);
  assert.equal(await first.getByRole('button').count(), 0);
  await user.click('See each queue');
  await user.sees('6 jobs in 2 queues');
}

async function numberFindsJobAndTenant() {
  await server.enqueue('numbers', Array(42).fill('x')); // another test has the group 42
  const [id, gone] = await server.enqueue('numbers', ['the job', 'short-lived']);
  await user.find(id);
  await user.sees(`Job ${id}`, page.locator('h1'));

  for (const group of [id, gone]) await server.enqueue('accounts', ['x'], { group });
  await user.open('overview');
  await user.find(id);
  await user.sees(`Group ${id}`);
  await user.sees('Pause in all queues');
  await user.click(id, user.row('the job'));
  await user.sees(`Job ${id}`, page.locator('h1'));

  await server.call('Holdfast/DeleteJobs', { job_ids: [gone] });
  await user.find(gone);
  await user.sees(`Group ${gone}`);
  await user.sees('has a job with this id');

  // The tenant may be on the missing shard.
  await respondWith('ListGroups', { groups: [], missing_shards: [3] });
  await user.find(id);
  await user.sees('Not all queues could be searched');
  await user.sees('the job');
}

async function partialListsSaySo() {
  const jobs = Array.from({ length: 60 }, (_, i) => ({ group: `t${i}` }));
  await server.call('Holdfast/Enqueue', { queue: 'many', jobs });
  await user.open('groups');
  await user.sees('Only the top 50');
  await server.call('Holdfast/Enqueue', { queue: 'flows', jobs });
  const steps = [/** @type {const} */ ({ kind: 'STEP_KIND_VALUE', name: 'one' })];
  await Promise.all(
    jobs.map(() => server.complete('flows', { mode: 'COMPLETE_MODE_BURY', steps })),
  );
  await user.open('workflows', { state: 'failed' });
  await user.click('flows', page.locator('.banner', { hasText: 'This is only a part' }));
  await user.click('Next page →');
  await user.sees(/^10 workflows/);

  await respondWith('ListWorkflows', { jobs: [], omits_queues: true });
  await user.open('workflows');
  await user.sees('Some queues were not examined');
  await user.sees('No match among the jobs examined so far');
  await respondWith('ListGroups', { incomplete: true, missing_shards: [3] });
  await user.open('groups');
  await user.sees('too many groups to compare');
  await user.sees('shard 3 is unavailable');
  await user.open('group', { name: 't1' });
  await user.click('Pause in all queues');
  await user.sees('shard 3 is unavailable', dialog);
  await user.confirm(/^Pause in \d+ queues/);
  await user.sees('Not all queues could be examined');
}

async function olderNodeIsExplained() {
  await page.route('**/ListWorkflows', (route) =>
    route.fulfill({ status: 404, json: { message: 'There is no such method.' } }),
  );
  await page.route('**/ListGroups', (route) =>
    route.fulfill({ status: 400, json: { message: "request: has no field 'order'." } }),
  );
  for (const view of ['workflows', 'groups']) {
    await user.open(view);
    await user.sees('A node is too old');
  }
  await user.find('acme');
  await user.sees(/Could not search the groups.*too old/);
}

async function pauseNamesEachOutcome() {
  const group = 'globex';
  for (const queue of ['a', 'b', 'c', 'd', 'hidden']) await server.enqueue(queue, ['x'], { group });
  await server.call('Holdfast/UpdateGroup', { queue: 'd', group, overrides: { paused: true } });
  server.token = (await server.call('Tokens/CreateToken', { name: 'root' })).secret;
  const allow = [
    'inspect:a',
    'inspect:b',
    'inspect:c',
    'inspect:d',
    'manage:a',
    'manage:c',
    'work:hidden',
  ];
  await user.logIn((await server.call('Tokens/CreateToken', { name: 'some', allow })).secret);
  await page.route('**/UpdateGroup', (route) =>
    route.request().postDataJSON().queue === 'c' ? route.abort() : route.fallback(),
  );
  await user.open('group', { name: group });
  await user.click('Pause in all queues');
  await user.confirm('Pause in 3 queues');
  await user.notified('in 1 of 3 queues');
  await user.sees('Paused in a.');
  await user.sees(/^Not changed in b: .*manage/);
  await user.sees(/^Perhaps not changed in c: /);
  await user.sees(/already paused in d\..*that you may not inspect/);
  const { groups } = await server.call('Holdfast/ListGroups', { name: group });
  assert.deepEqual(
    groups.filter(({ overrides }) => overrides?.paused).map(({ queue }) => queue),
    ['a', 'd'],
  );
}

// The tests share one node, and the last one locks it.
describe('the console with tenants and edits', () => {
  afterEach(async () => {
    await page.unrouteAll({ behavior: 'ignoreErrors' });
    assert.deepEqual(user.errors.splice(0), []);
  });
  after(() => Promise.all([browser.close(), server.kill()]));

  it('ranks a tenant by its jobs in all queues', backlogIsSummedOverQueues);
  it('offers both the job and the tenant for a number', numberFindsJobAndTenant);
  it('changes only the bytes and attributes that were edited', editKeepsUntouchedBytes);
  it('repeats an edit under the same request id', repeatedEditLeavesOneJob);
  it('changes the order of a group only with consent', editAsksBeforeReordering);
  it("limits each group's backlog, and overrides the limit", backlogOfAGroupIsLimited);
  it('says when a list shows only a part', partialListsSaySo);
  it('explains what an older node lacks', olderNodeIsExplained);
  it('names the queues in which a pause worked, failed or is in doubt', pauseNamesEachOutcome);
});
