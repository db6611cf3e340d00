// Push queues in the console of a real node, with a receiver on loopback.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { after, afterEach, describe, it } from 'node:test';
import { DESKTOP, launch, PHONE, Visitor } from './browser.js';
import { waitUntil } from '../harness/harness.mjs';
import { Server } from './server.js';

/** @import { AddressInfo } from 'node:net' */

const MARKUP = `<img src=x onerror="alert('x')">`;
const ALLOW = '--push-allow=only,127.0.0.1';

// Answers /500 with that status, and so on.
let holdsToAskFor = 1;
const receiver = createServer((request, response) => {
  if (request.url === '/busy' && holdsToAskFor-- > 0)
    response.writeHead(429, { 'Retry-After': 3600 });
  else response.writeHead(Number(request.url?.slice(1)) || 200);
  response.end(`answer${MARKUP}`);
});
await once(receiver.listen(0, '127.0.0.1'), 'listening');
const address = `127.0.0.1:${/** @type {AddressInfo} */ (receiver.address()).port}`;
const PRIVATE = {
  name: 'billing',
  url: `http://me:hush@${address}/jobs?key=hush`,
  queue: '',
  headers: { 'X-Key': 'hush: hush' },
  secrets: [],
  match: [{ attribute: 'a b', values: ['x,y', ' z'], prefixes: [''] }],
};

const [server, browser] = await Promise.all([new Server().start(ALLOW), launch()]);
const user = await Visitor.arrive(browser, server.url);
const { page } = user;
const dialog = page.locator('dialog');
const FILTER = 'Filter, one attribute per line';

/** @param {string} queue */
async function settingsOf(queue) {
  const { settings } = await server.call('Push/GetPush', { queue, show_secrets: true });
  return settings ?? assert.fail(`${queue} does not push`);
}

async function pushGoesOnAndOff() {
  const queue = 'orders';
  await server.enqueue(queue, ['first']);
  await user.open('queue', { queue });
  await user.click('Turn on push');
  await user.fill({ 'URL or queue': 'audit', 'Headers, one per line': 'X-Key 1' });
  await user.click('Turn on push', dialog);
  await user.sees('"X-Key 1" is not a header');
  await user.fill({ 'Headers, one per line': ' X-Key : 1\n\n' });
  await user.click('Turn on push', dialog);
  await user.sees(/url/i, dialog.getByRole('alert'));
  await user.fill({ 'URL or queue': ` http://${address}/jobs ` });
  await user.confirm('Turn on push');
  await user.sees('X-Key', user.row(`${address}/jobs`));
  await user.sees('push', page.locator('h1'));
  assert.deepEqual((await settingsOf(queue)).subscribers[0].headers, { 'X-Key': '1' });
  await server.readyJobs(queue, 0);

  await server.sampled(queue);
  await user.open('queues');
  await user.sees('push', user.row(queue));
  await user.open('workers', { queue });
  await user.sees('it needs no workers');

  await user.open('queue', { queue });
  await user.click('Turn off');
  await server.shell(await user.copy('Copy command'));
  await user.confirm('Turn off push');
  await user.sees('Send jobs to URLs');
  assert.equal((await server.call('Holdfast/GetQueue', { name: queue })).pushes, false);
}

/**
 * Clicks a dialog's button, and goes ahead despite the guard that the change must meet.
 * @param {string} label
 * @param {string} code
 */
async function confirmDespite(label, code) {
  const guard = page.getByRole('dialog', { name: 'Go ahead anyway?' });
  await user.click(label, dialog);
  await user.sees(`[${code}]`, guard);
  await user.click('Go ahead', guard);
  await dialog.first().waitFor({ state: 'detached' });
}

async function editKeepsWhatItDoesNotShow() {
  const queue = 'edited';
  const subscribers = [PRIVATE, { url: `http://${address}/old` }, { queue: 'gone' }];
  await server.call('Push/UpdatePush', { queue, settings: { subscribers } });
  await user.open('queue', { queue });
  await user.click('Edit push');
  await user.fill({ 'Requests at once': '5' });
  await server.call('Push/UpdatePush', { queue, settings: { timeout: '7s' } });
  await user.click('Save settings');
  await user.sees('Someone else has changed');
  await user.confirm('Cancel');

  await user.click('Edit push');
  await user.fill({ 'Requests at once': '5' });
  await user.confirm('Save settings');
  await user.click('Edit', user.row('billing'));
  await user.confirm('Save subscriber');
  const url = `http://${address}/new`;
  await user.click('Edit', user.row('/old'));
  await user.fill({ 'URL or queue': url });
  await confirmDespite('Save subscriber', 'subscriber_removed');
  await user.click('Remove', user.row('gone'));
  await user.confirm('Remove subscriber');
  const saved = await settingsOf(queue);
  const moved = { ...PRIVATE, name: url, url, headers: {}, match: [] };
  assert.deepEqual(saved.subscribers, [PRIVATE, moved]);
  assert.deepEqual([saved.concurrency, saved.timeout], [5, '7s']);
}

async function subscriberGetsAFilter() {
  const queue = 'topic';
  await server.call('Holdfast/UpdateQueue', { queue: { name: queue, keep_finished: '3600s' } });
  await server.call('Push/PutSubscriber', { queue, subscriber: { queue: 'archive' } });
  await user.open('queue', { queue });
  await user.click('Add subscriber');
  await user.field('Type').selectOption('Queue');
  await user.fill({ 'URL or queue': 'archive' });
  await user.click('Add subscriber', dialog);
  await user.sees('archive already subscribes');
  await user.fill({ 'URL or queue': 'ledger', [FILTER]: 'type=refund.*' });
  await user.click('Add subscriber', dialog);
  await user.sees('"type=refund.*" is not a condition');
  await user.fill({ [FILTER]: ` type = paid, ${JSON.stringify(MARKUP)}\ntype^=refund.\n` });
  await server.call('Push/PutSubscriber', { queue, subscriber: { queue: 'meanwhile' } });
  // The markup has an equals sign, so it looks like a condition.
  await confirmDespite('Add subscriber', 'filter_is_plain_text');
  await user.sees(`type=paid, ${JSON.stringify(MARKUP)}`, user.row('ledger'));
  const matches = async () =>
    Object.fromEntries(
      (await settingsOf(queue)).subscribers.map(({ name, match }) => [name, match]),
    );
  const ledger = [{ attribute: 'type', values: ['paid', MARKUP], prefixes: ['refund.'] }];
  assert.deepEqual(await matches(), { archive: [], meanwhile: [], ledger });

  const [id] = await server.enqueue(queue, ['x'], { attributes: { type: 'shipped' } });
  await server.readyJobs('archive', 1);
  await user.open('job', { id });
  await user.sees(/^skipped$/, user.row('ledger'));

  await user.open('queue', { queue });
  await user.click('Edit', user.row('ledger'));
  await user.fill({ [FILTER]: '' });
  await confirmDespite('Save subscriber', 'filter_removed');
  await user.click('Remove', user.row('meanwhile'));
  await server.shell(await user.copy('Copy command'));
  assert.deepEqual(await matches(), { archive: [], ledger: [] });
  await user.confirm('Remove subscriber');
}

async function secretIsShownAndRotated() {
  const queue = 'signed';
  await server.call('Push/UpdatePush', { queue });
  const [old] = (await settingsOf(queue)).secrets;
  await user.open('queue', { queue });
  await user.sees('There are no subscribers');
  await user.click('Show secret');
  assert.equal(await user.copy('Copy secret'), old.secret);
  await user.click('Rotate…');
  await user.fill({ 'Keep the old secret for': '2h' });
  await user.click('Rotate secret');
  await user.sees(/Ends in [12]h/);
  const shown = await dialog.locator('pre').allTextContents();
  assert.deepEqual(shown, [(await settingsOf(queue)).secrets[0].secret, old.secret]);
  await user.confirm('Close');
}

async function newerSettingsAreEdited() {
  const queue = 'newer';
  const subscribers = ['alpha', 'beta'].map((name) => ({ name, url: `http://${address}/${name}` }));
  await server.call('Push/UpdatePush', { queue, settings: { subscribers } });
  await user.open('queue', { queue });
  await user.click('Edit push');
  await user.fill({ 'Do not retry': '4xx' });
  await user.click('Save settings');
  await user.sees('"4xx" is not an HTTP status');
  await user.fill({
    'Do not retry': '422, 410',
    'Error queue': 'errors',
    'IronMQ project': 'shop',
    'IronMQ name': MARKUP,
  });
  await user.field('Attributes').selectOption('Sent as headers');
  await user.field('Pace').selectOption('Fixed');
  await user.field('Secret').selectOption('One for each subscriber');
  await user.confirm('Save settings');
  await user.sees(`${MARKUP} in the project shop`);
  const saved = await settingsOf(queue);
  assert.deepEqual(
    [saved.no_retry_statuses, saved.send_attributes, saved.error_queue, saved.ironmq],
    [[410, 422], true, 'errors', { project: 'shop', name: MARKUP }],
  );

  await user.click('Show secret', user.row('beta'));
  await user.click('Rotate…');
  await user.fill({ 'Keep the old secret for': '0s' });
  await user.click('Rotate secret');
  const shown = await user.copy('Copy secret');
  await user.confirm('Close');
  await user.click('Edit', user.row('beta'));
  await user.fill({ Name: 'gamma' });
  await confirmDespite('Save subscriber', 'subscriber_removed');
  await user.click('Edit push');
  await user.fill({ 'Do not retry': '', 'IronMQ project': '', 'IronMQ name': '' });
  await user.confirm('Save settings');
  const after = await settingsOf(queue);
  assert.deepEqual(
    [after.no_retry_statuses, after.ironmq, after.send_attributes],
    [[], undefined, true],
  );
  assert.equal(after.pace, 'PUSH_PACE_FIXED');
  assert.notEqual(shown, saved.subscribers[1].secrets[0].secret);
  assert.deepEqual(
    after.subscribers.map(({ name, secrets }) => [name, secrets[0].secret]),
    [
      ['alpha', saved.subscribers[0].secrets[0].secret],
      ['gamma', shown],
    ],
  );
}

async function holdIsShownAndEnded() {
  const queue = 'held';
  const subscribers = [{ url: `http://${address}/busy` }, { queue: 'held-copies' }];
  await server.call('Push/UpdatePush', { queue, settings: { subscribers } });
  const [id] = await server.enqueue(queue, ['x']);
  await waitUntil(async () => {
    const { statuses } = await server.call('Push/GetPushStatus', { job_id: id });
    return statuses[0].activity?.hold_end_time;
  });
  await user.open('job', { id });
  await user.sees('on hold', user.row('pending'));
  await user.open('queue', { queue });
  await user.sees('0 in flight', user.row('/busy'));
  await server.enqueue(queue, ['y']);
  await user.sees('2 jobs', user.row('/busy'));
  await user.sees(/Lag \d/, user.row('/busy'));
  await user.sees('0 jobs', user.row('held-copies'));
  await user.click('End hold');
  await user.confirm(`End the holds in ${queue}`);
  await waitUntil(() => holdsToAskFor < 0);
}

async function missedJobsAreShown() {
  const queue = 'missed';
  const subscribers = [404, 202].map((code) => ({ url: `http://${address}/${code}` }));
  await server.call('Push/UpdatePush', {
    queue,
    settings: { subscribers, no_retry_statuses: [404], ack_later: true, ack_time: '3600s' },
  });
  await server.enqueue(queue, ['x', 'y', 'z']);
  await user.open('queue', { queue });
  await user.sees(/missed\s+3 jobs/, user.row('/404'));
  await user.sees(/failing\s*HTTP 404/, user.row('/404'));
}

async function statusesStayTextOnAPhone() {
  const queue = 'fanned';
  const name = `name${MARKUP}`.padEnd(200, 'W');
  const subscribers = [200, 202, 500].map((code) => ({ url: `http://${address}/${code}` }));
  Object.assign(subscribers[2], { name, headers: { ['H'.repeat(64)]: '1' } });
  await server.call('Holdfast/UpdateQueue', {
    queue: { name: queue, retry_policy: { max_attempts: 1 } },
  });
  await server.call('Holdfast/PauseQueue', { queue });
  await server.call('Push/UpdatePush', {
    queue,
    settings: { subscribers, ack_later: true, ack_time: '3600s' },
  });
  const [id] = await server.enqueue(queue, ['x']);
  await user.open('job', { id });
  await user.sees('Waiting to be pushed');
  await user.sees('pending', user.row('/200'));
  await server.call('Holdfast/ResumeQueue', { queue });
  await waitUntil(async () =>
    (await server.call('Push/GetPushStatus', { job_id: id })).statuses.every(({ tries }) => tries),
  );
  await user.returnToTab();
  await user.sees('done', user.row('/200'));
  await user.sees('Deadline in', user.row('accepted'));
  await user.sees(`HTTP 500: answer${MARKUP}`, user.row('failed'));
  await user.sees(/^HTTP 500 from name/, page.locator('.banner'));

  await page.setViewportSize(PHONE);
  for (const view of ['job', 'queue']) {
    await user.open(view, { id, queue });
    await user.sees(name);
    assert.equal(await page.locator('main img, [role=alert]').count(), 0);
    assert((await page.evaluate(() => document.documentElement.scrollWidth)) <= PHONE.width);
  }
  for (const open of [() => user.click('Edit push'), () => user.click('Edit', user.row(name))]) {
    await open();
    assert(await dialog.evaluate((element) => element.scrollWidth <= element.clientWidth));
    await user.confirm('Cancel');
  }
  await page.setViewportSize(DESKTOP);
}

async function viewerGetsNoSecrets() {
  const queue = 'guarded';
  await server.call('Push/UpdatePush', { queue, settings: { subscribers: [PRIVATE] } });
  server.token = (
    await server.call('Tokens/CreateToken', { name: 'root', allow: ['admin'] })
  ).secret;
  const { secret } = await server.call('Tokens/CreateToken', {
    name: 'viewer',
    allow: [`inspect:${queue}`],
  });
  await server.kill();
  await server.start(ALLOW, '--auth=required');
  /** @type {Promise<string>[]} */
  const answers = [];
  page.on('response', (response) => {
    if (response.url().includes('/v1/')) answers.push(response.text().catch(() => ''));
  });
  await user.open('queue', { queue });
  await user.fill({ Token: secret });
  await page.keyboard.press('Enter');
  await user.sees('X-Key', user.row('billing'));
  for (const label of ['Edit', 'Add subscriber', 'Show secret']) {
    const refusal = page.waitForResponse(
      (response) => response.url().endsWith('/GetPush') && response.status() === 403,
    );
    await user.click(label);
    await refusal;
  }
  await user.notified('manage');
  assert.equal(await dialog.count(), 0);
  const text = (await Promise.all(answers)).join();
  assert.match(text, /billing/);
  assert.doesNotMatch(text, /hush|whsec/);
}

// The tests share one node, and the last locks it.
describe('push in the console', () => {
  afterEach(() => assert.deepEqual(user.errors.splice(0), []));
  after(() => Promise.all([browser.close(), server.kill(), receiver.close()]));

  it('is turned on, marks its queue, and is turned off', pushGoesOnAndOff);
  it("keeps hidden values and others' changes in an edit", editKeepsWhatItDoesNotShow);
  it('adds, edits and removes one subscriber with a filter', subscriberGetsAFilter);
  it('shows and rotates the secret', secretIsShownAndRotated);
  it('edits the newer settings, and the secret of one subscriber', newerSettingsAreEdited);
  it('shows a hold, and ends it', holdIsShownAndEnded);
  it('shows a subscriber that fails, and the jobs that it has missed', missedJobsAreShown);
  it("shows each subscriber's status as text, and fits a phone", statusesStayTextOnAPhone);
  it('gives a viewer no secrets', viewerGetsNoSecrets);
});
