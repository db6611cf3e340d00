// Seven daily tasks, each within its number of clicks from the overview. An operator does them
// first, and then a tenant whose token covers only its own queues. Every text has markup.

import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import { waitUntil } from '../harness/harness.mjs';
import { DESKTOP, launch, PHONE, Visitor } from './browser.js';
import { Server } from './server.js';

const mark = (/** @type {string} */ field) => `${field}<img src=x onerror="alert('x')">`;
const TENANT = mark('tenant');
const KEEP = { keep_finished: '3600s' };

const [server, browser] = await Promise.all([new Server().start(), launch()]);
server.token = (await server.call('Tokens/CreateToken', { name: 'root' })).secret;
const user = await Visitor.arrive(browser, server.url);
const { page } = user;
const rows = page.locator('tbody tr');

/** The start of the names of the current user's queues. */
let own = '';
let clicks = 0;
await page.exposeFunction('countClicks', (/** @type {number} */ count) => (clicks += count));
await page.addInitScript(() => {
  const count = Reflect.get(window, 'countClicks');
  addEventListener('pointerdown', () => count(1), true);
  // A person opens the list, and then chooses.
  addEventListener('change', ({ target }) => target instanceof HTMLSelectElement && count(2), true);
});

/** @param {string} text */
const result = (text) => /** @type {const} */ ({ value: btoa(text), format: 'RESULT_FORMAT_TEXT' });

/** @param {string} name */
const step = (name) => rows.filter({ has: page.locator('.step').getByText(name, { exact: true }) });

/** @param {string} id */
const workflow = (id) => page.locator(`tr[data-key="${id}"]`);

/**
 * Does a task, and checks its clicks and its last page. The task must type only into the field that
 * has the focus, because any other field would cost a click.
 * @param {string} name
 * @param {number} expected
 * @param {() => Promise<unknown>} task
 */
async function inClicks(name, expected, task) {
  await user.open('overview');
  clicks = 0;
  await task();
  await user.loaded();
  assert.equal(clicks, expected, name);
  const text = await page.locator('main').innerText();
  assert.equal(await page.locator('main img, [role=alert]').count(), 0, text);
  if (own === 'acme-') assert.doesNotMatch(text, /house-/);
  await page.setViewportSize(PHONE);
  assert(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), name);
  await page.setViewportSize(DESKTOP);
}

/**
 * Enqueues a job, and suspends it after these steps.
 * @param {string} queue
 * @param {Api.Request<Api.CompleteRequest>} request
 */
async function startWorkflow(queue, request) {
  await server.enqueue(queue, [mark('body')], { ...KEEP, group: TENANT });
  return server.complete(queue, { mode: 'COMPLETE_MODE_SUSPEND', ...request });
}

/** @param {string} queue */
function awaitDecision(queue) {
  return startWorkflow(queue, {
    wait: { wake_after: 1 },
    steps: [{ kind: 'STEP_KIND_NOTE', name: 'receives', result: result(mark('decision')) }],
  });
}

/** @param {string} queue */
function failStep(queue) {
  const failure = { type: mark('type'), message: mark('message') };
  return startWorkflow(queue, {
    mode: 'COMPLETE_MODE_BURY',
    failure,
    steps: [{ kind: 'STEP_KIND_ERROR', name: mark('card'), failure, result: result('x') }],
  });
}

async function findsLargestAndOldestTenant() {
  await server.enqueue(`${own}mail`, ['old'], { group: mark('oldest') });
  await server.enqueue(`${own}mail`, ['a', 'b'], { group: 'another' });
  // The operator's tenant stays larger and older than any that the tenant may see.
  await server.enqueue(`${own}sms`, Array(own === 'acme-' ? 30 : 40).fill('x'), { group: TENANT });
  await inClicks('largest', 1, async () => {
    await user.click('Groups');
    await user.sees(TENANT, rows.first().filter({ hasText: `${own}sms` }));
  });
  await inClicks('oldest', 3, async () => {
    await user.click('Groups');
    await user.field('Order').selectOption('Oldest ready job');
    await user.sees(mark('oldest'), rows.first().filter({ hasText: `${own}mail` }));
  });
}

async function pausesTenantEverywhere() {
  await server.enqueue(`${own}mail`, ['x'], { group: TENANT });
  await server.call('Holdfast/UpdateQueue', { queue: { name: `${own}drained`, max_jobs: '9' } });
  const paused = async () => {
    const { groups } = await server.call('Holdfast/ListGroups', { only_overridden: true });
    return groups
      .filter(({ name, overrides }) => name === TENANT && overrides?.paused)
      .map(({ queue }) => queue);
  };
  await inClicks('pause', 2, async () => {
    await page.keyboard.type(`/${TENANT}\n`);
    await user.sees(/jobs in 2 queues$/);
    await user.click('Pause in all queues');
    await user.confirm('Pause in 3 queues');
    await user.sees(`Paused in ${own}drained, ${own}mail, ${own}sms.`);
    await user.sees('does not cover queues that are created later');
  });
  assert.deepEqual(await paused(), [`${own}drained`, `${own}mail`, `${own}sms`]);
  await user.click('Resume in all queues');
  await user.confirm('Resume in 3 queues');
  assert.deepEqual(await paused(), []);
  await user.find('idle-tenant');
  await user.click('Open it as a group that has no jobs now');
  await user.click('Pause in all queues');
  await user.confirm('Pause in 3 queues');
  await user.sees('paused in 3 queues');
  await user.click('Resume in all queues');
  await user.confirm('Resume in 3 queues');
}

async function readsRunningLog() {
  const queue = `${own}imports`;
  await server.enqueue(queue, [mark('body')]);
  const { id, lease } = await server.reserve(queue);
  await server.call('Holdfast/Touch', { leases: [lease], log: mark('first line') });
  await server.sampled(queue);
  await inClicks('log', 3, async () => {
    await user.click('Queues');
    await page.locator(`a[href$="queue=${queue}&state=reserved"]`).click();
    await user.click(id, rows);
    await user.sees(mark('first line'), page.locator('.log'));
  });
  await server.call('Holdfast/Touch', { leases: [lease], log: mark('second line') });
  await user.sees(mark('second line'), page.locator('.log'));
}

async function editsFailedJob() {
  const queue = `${own}orders`;
  const attributes = { [mark('name').replaceAll('=', '')]: mark('value') };
  const failure = { type: mark('Invalid'), message: mark('message') };
  await server.fail(queue, [mark('typo')], failure, { attributes, group: mark('shop') });
  await server.sampled(queue);
  await waitUntil(async () =>
    (await server.call('Manage/GroupFailures', {})).groups.some((each) => each.queue === queue),
  );
  await inClicks('edit', 4, async () => {
    await user.click('Failures');
    await user.click(mark('Invalid'), user.row(queue));
    await user.click('Edit and retry');
    await user.sees(mark('message'), page.locator('dialog'));
    assert.equal(await page.locator('dialog img').count(), 0);
    await page.keyboard.press('Control+a');
    await page.keyboard.type(mark('mended'));
    await user.confirm(/^Replace job/);
    await user.sees('Waiting for a worker');
  });
  const [copy] = await server.readyJobs(queue, 1);
  assert.deepEqual([atob(copy.body), copy.attributes], [mark('mended'), attributes]);
  assert.deepEqual(await server.counts(queue), { ready: 1, buried: 0 });
}

async function listsWorkflowsByState() {
  const queue = `${own}flows`;
  const ids = { Waiting: await awaitDecision(queue), Failed: await failStep(queue), Running: '' };
  await server.enqueue(queue, ['root']);
  const { id, lease } = await server.reserve(queue);
  await server.call('Holdfast/AddSteps', {
    lease,
    steps: [{ kind: 'STEP_KIND_VALUE', name: 'a' }],
  });
  ids.Running = id;
  const texts = { Waiting: TENANT, Failed: mark('message'), Running: 'A worker has it' };
  for (const state of /** @type {const} */ (['Running', 'Waiting', 'Failed'])) {
    await inClicks(state, 2, async () => {
      await user.click('Workflows');
      await user.click(state);
      await user.sees(/^1 workflow in/);
      await user.sees(texts[state], workflow(ids[state]));
      await user.sees(state.toLowerCase(), workflow(ids[state]).locator('.badge'));
    });
  }
}

async function showsTimeline() {
  const id = await startWorkflow(`${own}videos`, {
    steps: [{ kind: 'STEP_KIND_VALUE', name: mark('probe') }],
    children: ['encode', 'upload'].map((name) => ({
      step: mark(name),
      queue: `${own}${name}`,
      job: KEEP,
    })),
  });
  await server.complete(`${own}encode`, { mode: 'COMPLETE_MODE_DELETE' });
  await server.readyJobs(`${own}upload`, 1);
  const kinds = (/** @type {string} */ name) =>
    step(mark(name))
      .locator('rect')
      .evaluateAll((all) => all.map((rect) => rect.getAttribute('class')));
  await inClicks('timeline', 3, async () => {
    await user.click('Workflows');
    await user.click(id, workflow(id));
    await user.click('Timeline');
    await user.sees('The axis covers');
    await user.sees('done', step(mark('encode')));
  });
  await user.sees(/^~\d/, step(mark('probe')));
  await user.sees(/\+$/, step(mark('upload')));
  await waitUntil(async () => (await kinds('encode')).join() === 'open,queued,run');
  assert.deepEqual(await kinds('probe'), ['gap', 'stored']);
  assert.deepEqual(await kinds('upload'), ['open', 'queued']);
}

async function answersAndRepeats() {
  const queue = `${own}expenses`;
  const failed = await failStep(queue);
  const [first, second] = [await awaitDecision(queue), await awaitDecision(queue)];
  const asks = await startWorkflow(queue, {
    children: [{ step: mark('manager'), queue: `${own}approvals`, job: {} }],
  });
  const lastRow = async (/** @type {string} */ job_id) => {
    const row = (await server.call('Holdfast/ListSteps', { job_id })).steps.at(-1);
    return [row?.kind, row?.name, atob(row?.result?.value ?? '')].join();
  };
  /** @type {(button: string | RegExp) => Promise<void>} */
  const answer = async (button) => {
    await page.locator('dialog').waitFor();
    await page.keyboard.type('true');
    await user.confirm(button);
  };
  await inClicks('message from the tree', 4, async () => {
    await user.click('Workflows');
    await user.click(first, workflow(first));
    await user.click('Send message', step(mark('decision')));
    await answer('Send');
  });
  await inClicks('message from the list', 4, async () => {
    await user.click('Workflows');
    await user.click('Waiting');
    await user.loaded();
    await user.click('Send message', workflow(second));
    await answer('Send');
  });
  for (const id of [first, second])
    assert.equal(await lastRow(id), `STEP_KIND_MESSAGE,${mark('decision')},true`);
  await inClicks('finish a child', 4, async () => {
    await user.click('Workflows');
    await user.click(asks, workflow(asks));
    await user.click('Finish', step(mark('manager')));
    await answer(/^Finish job/);
  });
  await waitUntil(async () => (await lastRow(asks)) === `STEP_KIND_END,${mark('manager')},true`);
  await inClicks('run a step again', 4, async () => {
    await user.click('Workflows');
    await user.click(failed, workflow(failed));
    await user.click('Run again', step(mark('card')));
    await user.confirm(`Retry job ${failed}`);
  });
  assert.equal(await lastRow(failed), `STEP_KIND_RESET,${mark('card')},`);
}

/** @type {Record<string, string[]>} The permissions of each user. */
const USERS = {
  house: ['admin'],
  acme: ['inspect', 'manage', 'enqueue', 'work'].map((verb) => `${verb}:acme-*`),
};

describe('daily tasks in the console', () => {
  after(() => Promise.all([browser.close(), server.kill()]));

  for (const [name, allow] of Object.entries(USERS)) {
    describe(`with ${allow}`, () => {
      before(async () => {
        own = `${name}-`;
        await user.logIn((await server.call('Tokens/CreateToken', { name, allow })).secret);
      });
      afterEach(() => assert.deepEqual(user.errors.splice(0), []));

      it('finds the largest and the oldest backlog in 3 clicks', findsLargestAndOldestTenant);
      it('pauses a tenant in all queues with a search and 2 clicks', pausesTenantEverywhere);
      it("reads a running job's log in 3 clicks", readsRunningLog);
      it('edits a failed job and runs it again in 4 clicks', editsFailedJob);
      it('lists running, waiting and failed workflows in 2 clicks', listsWorkflowsByState);
      it("shows a workflow's timeline in 3 clicks", showsTimeline);
      it('answers an approval, or runs a failed step again, in 4 clicks', answersAndRepeats);
    });
  }
});
