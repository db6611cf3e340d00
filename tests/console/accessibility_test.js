// axe-core finds nothing in any view or dialog: in light and dark, on a desktop and on a phone.

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { after, describe, it } from 'node:test';
import { waitUntil } from '../harness/harness.mjs';
import { violations } from './axe.js';
import { DESKTOP, launch, PHONE, Visitor } from './browser.js';
import { startServers } from './server.js';

const WEB = new URL('../../console/web/', import.meta.url);
const KEEP = { keep_finished: '3600s' };
const BODY = JSON.stringify({ to: 'ann@example.com', text: 'many words '.repeat(200) });
const LINES = 'a line\n'.repeat(50);
const FAILURE = { type: 'Timeout', message: 'no response', stack: `${LINES}\nLog:\n${LINES}` };

const [servers, browser] = await Promise.all([
  startServers(3, () => ['--shards=1', '--replicas=3']),
  launch(),
]);
const [server] = servers;
const user = await Visitor.arrive(browser, server.url);
const { page } = user;

/** Fills the node so that each view has rows, and each button appears. */
async function addJobs() {
  const queue = 'mail';
  const spec = { ...KEEP, group: 'acme', attributes: { plan: 'free' } };
  await server.enqueue('full', ['filler']);
  await server.shell('holdfast queue set full --max-jobs 1');
  await server.enqueue(queue, [BODY], spec);
  const done = await server.complete(queue, { follow_ups: [{ queue: 'full', job: {} }] });
  const [buried] = await server.fail(queue, [BODY], FAILURE, spec);
  await server.enqueue(queue, [BODY], { group: 'held' });
  const held = await server.reserve(queue);
  await server.enqueue(queue, [BODY], { ...spec, delay: '3000s' });
  await server.call('Holdfast/Enqueue', { queue, jobs: [spec], batch: { name: 'news' } });
  const { id: reserved } = await server.reserve(queue);
  await server.enqueue(queue, [BODY], { group: 'held' });
  await server.call('Holdfast/Release', { leases: [held.lease], delay: '0s', hold_group: '3000s' });
  await server.call('Schedules/PutSchedule', { queue, name: 'new', timing: { cron: '@yearly' } });
  await server.call('Manage/StartTask', {
    spec: { queue: 'full', action: 'TASK_ACTION_RETRY', state: 'JOB_STATE_BURIED' },
  });
  const subscribers = [{ queue: 'audit' }, { queue: 'archive' }];
  await server.call('Push/UpdatePush', { queue: 'topic', settings: { subscribers } });
  await server.call('Holdfast/PauseQueue', { queue: 'full', reason: 'migration' });
  server.token = (await server.call('Tokens/CreateToken', { name: 'root' })).secret;
  await waitUntil(async () => (await server.call('Manage/GetOverview', {})).problems.length);
  await server.sampled(queue);
  return { done, buried, reserved };
}

async function addWorkflows() {
  await server.enqueue('orders', [BODY], { ...KEEP, dedup_key: 'order-1' });
  const failed = await server.complete('orders', {
    mode: 'COMPLETE_MODE_BURY',
    steps: [{ kind: 'STEP_KIND_ERROR', name: 'card', failure: FAILURE }],
  });
  await server.enqueue('orders', [BODY], { ...KEEP, dedup_key: 'order-2' });
  const waiting = await server.complete('orders', {
    mode: 'COMPLETE_MODE_SUSPEND',
    steps: [{ kind: 'STEP_KIND_VALUE', name: 'check' }],
    children: [{ step: 'manager', queue: 'approvals', job: {} }],
  });
  await server.readyJobs('approvals', 1);
  return { failed, waiting };
}

const { done, buried, reserved } = await addJobs();
const { failed, waiting } = await addWorkflows();
const queue = 'mail';

/**
 * A view, its parameters, and the buttons that open dialogs. After ">" comes the dialog's button.
 * @type {[string, Record<string, string>, ...string[]][]}
 */
const PAGES = [
  ['overview', {}, 'Settings'],
  ['queues', {}, 'Enqueue'],
  ['queue', { queue }, 'Pause', 'Edit options', 'Purge', 'Turn on push'],
  ['queue', { queue: 'topic' }, 'Edit push', 'Remove', 'Show secret > Rotate…', 'Turn off'],
  ['queue', { queue, state: 'delayed', batch: 'news' }],
  ['queue', { queue, state: 'reserved' }],
  ['queue', { queue, state: 'buried' }, 'Edit and retry', 'Move all buried'],
  ['queue', { queue, state: 'finished' }, 'Turn on history', 'Purge all records', 'Run again'],
  ['queue', { queue, tab: 'groups' }, 'Set limits', 'Limit or pause a group', 'End holds'],
  ['job', { id: buried }, 'Delete'],
  ['job', { id: reserved }, 'Cancel job'],
  ['job', { id: done }],
  ['follow-ups', { id: done, queue, selector: `${done}-${done}-${done}`, jobs: '1' }],
  ['groups', {}],
  ['group', { name: 'acme' }, 'Pause in all queues'],
  ['workflows', {}],
  ['workflow', { id: waiting }, 'Finish'],
  ['workflow', { id: waiting, tab: 'timeline' }],
  ['workflow', { id: failed }, 'Run again'],
  ['job', { id: waiting }, 'Send message'],
  ['failures', { queue }],
  ['workers', {}],
  ['schedules', {}, 'New schedule'],
  ['schedule', { queue, name: 'new' }, 'Delete'],
  ['batches', {}],
  ['batch', { queue, name: 'news' }, 'Cancel batch'],
  ['tasks', {}],
  ['find', { text: buried }],
  ['key', { queue, key: 'missing' }],
  ['transit', {}],
  ['transit', { from: queue, to: 'full' }, 'Delete all'],
  ['cluster', {}],
  ['placement', {}, 'Edit placement', 'Pin > Preview'],
  ['tokens', {}],
  ['login', {}],
];

/** @param {string} place */
async function check(place) {
  const found = [];
  await page
    .locator('details')
    .evaluateAll((all) => all.forEach((it) => it.setAttribute('open', '')));
  await page.emulateMedia({ colorScheme: 'dark' });
  await page.setViewportSize(PHONE);
  found.push(...(await violations(page)).map((line) => `${place}, dark phone: ${line}`));
  await page.emulateMedia({ colorScheme: 'light' });
  await page.setViewportSize(DESKTOP);
  found.push(...(await violations(page)).map((line) => `${place}: ${line}`));
  return found;
}

/** The place of each call of `ask` in the sources, like "job.js:48". */
function dialogsInSources() {
  return readdirSync(new URL('actions', WEB)).flatMap((file) =>
    readFileSync(new URL(`actions/${file}`, WEB), 'utf8')
      .split('\n')
      .flatMap((line, i) => (/\bask\(/.test(line) ? [`${file}:${i + 1}`] : [])),
  );
}

async function nothingIsReported() {
  await user.logIn(server.token);
  await page.evaluate(() => {
    const { showModal } = HTMLDialogElement.prototype;
    HTMLDialogElement.prototype.showModal = function () {
      this.dataset.caller = /actions\/(\w+\.js:\d+)/.exec(new Error().stack ?? '')?.[1];
      showModal.call(this);
    };
  });
  const unseen = new Set(dialogsInSources());
  const found = [];
  for (const [view, params, ...dialogs] of PAGES) {
    await user.open(view, params);
    found.push(...(await check(`${view} ${JSON.stringify(params)}`)));
    for (const buttons of dialogs) {
      let caller = '';
      for (const button of buttons.split(' > ')) {
        await page.getByRole('button', { name: button, exact: true }).first().click();
        const dialog = page.locator(`dialog[open]:not([data-caller="${caller}"])`);
        caller = (await dialog.getAttribute('data-caller')) ?? '';
        unseen.delete(caller);
        found.push(...(await check(`${view}, ${button}`)));
      }
      await page.keyboard.press('Escape');
      await page.locator('dialog').waitFor({ state: 'detached' });
    }
  }
  assert.equal(found.length, 0, found.join('\n'));
  assert.deepEqual([...unseen], [], 'add these dialogs to PAGES');
  assert.deepEqual(user.errors, []);
}

async function errorsAreAccessible() {
  await user.open('job', { id: reserved });
  await page.route('**/v1/**', (route) => route.abort());
  await user.returnToTab();
  await page.locator('.stale').waitFor();
  assert.deepEqual(await check('a stale page'), []);
  await user.open('job', { id: buried });
  await user.sees('Could not load this page');
  assert.deepEqual(await check('a page that did not load'), []);
  await page.unrouteAll();
  await user.returnToTab();
  await user.sees(`Job ${buried}`);
  assert.equal(await page.locator('h1').count(), 1);
}

function everyViewIsListed() {
  const views = readFileSync(new URL('main.js', WEB), 'utf8').matchAll(/name: '(.+?)', draw/g);
  assert.deepEqual(new Set(PAGES.map(([view]) => view)), new Set([...views].map((it) => it[1])));
}

describe('the accessibility of the console', () => {
  after(() => Promise.all([browser.close(), ...servers.map((each) => each.kill())]));

  it('has a page for every view', everyViewIsListed);
  it('breaks no rule of axe-core in any view or dialog', nothingIsReported);
  it('breaks none while the node does not respond', errorsAreAccessible);
});
