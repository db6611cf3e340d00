// The tree of a workflow, and what other pages show of suspended jobs and children.

import assert from 'node:assert/strict';
import { after, afterEach, describe, it } from 'node:test';
import { waitUntil } from '../harness/harness.mjs';
import { DESKTOP, launch, PHONE, Visitor } from './browser.js';
import { Server } from './server.js';

const MARKUP = `<img src=x onerror="alert('x')">`;
const KEEP = { keep_finished: '3600s' };

const server = new Server();
const [browser] = await Promise.all([launch(), server.start()]);
const user = await Visitor.arrive(browser, server.url);
const { page } = user;
const rows = page.locator('tbody tr');

/** @param {string} text */
const result = (text) => /** @type {const} */ ({ value: btoa(text), format: 'RESULT_FORMAT_TEXT' });

/**
 * @param {string} name
 * @returns {Api.Request<Api.Step>}
 */
const value = (name, text = name) => ({ kind: 'STEP_KIND_VALUE', name, result: result(text) });

/** @param {string} name */
const step = (name) => rows.filter({ has: page.locator('.step').getByText(name, { exact: true }) });

/** @param {string} name */
const fact = (name) => page.locator(`dt:text-is("${name}") + dd`).innerText();

/**
 * @param {string} queue
 * @param {Api.Request<Api.Child>[]} children
 * @param {Api.Request<Api.Step>[]} [steps]
 */
function suspend(queue, children, steps) {
  const specs = children.map((child) => ({ job: {}, ...child }));
  return server.complete(queue, { mode: 'COMPLETE_MODE_SUSPEND', children: specs, steps });
}

/**
 * Enqueues a root, and suspends it.
 * @type {typeof suspend}
 */
async function start(queue, children, steps) {
  await server.enqueue(queue, ['root'], KEEP);
  return suspend(queue, children, steps);
}

/**
 * @param {string} queue
 * @param {string} text
 */
const succeed = (queue, text) =>
  server.complete(queue, { mode: 'COMPLETE_MODE_DELETE', result: result(text) });

/**
 * @param {string} queue
 * @param {string} message
 */
const bury = (queue, message) =>
  server.complete(queue, { mode: 'COMPLETE_MODE_BURY', failure: { type: 'Oops', message } });

/**
 * Collects the page's requests to one method.
 * @param {string} method
 */
function requestsTo(method) {
  /** @type {Record<string, unknown>[]} */
  const requests = [];
  page.on('request', (each) => each.url().endsWith(method) && requests.push(each.postDataJSON()));
  return requests;
}

async function treeShowsEveryKindOfStep() {
  const long = `${'long '.repeat(100)}tail`;
  const items = [0, 1, 2].map((i) => ({ step: `resize[${i}]`, queue: 'resize' }));
  const id = await start(
    'video',
    [{ step: 'publish', queue: 'publish' }, ...items],
    [value('probe', long), value(`name${MARKUP}`, `result${MARKUP}`)],
  );
  await succeed('resize', 'small.png');
  await bury('resize', `message${MARKUP}`);
  const child = await server.complete('publish', {
    mode: 'COMPLETE_MODE_SUSPEND',
    delay: '7200s',
    steps: [{ kind: 'STEP_KIND_SLEEP', name: 'embargo', delay: '7200s' }],
  });
  const reads = requestsTo('/ListSteps');
  await user.open('job', { id });
  await user.click('See workflow');
  await user.sees('suspended', step('video'));
  for (const count of ['1 done', '1 failed', '1 open']) await user.sees(count, step('resize[]'));
  await user.sees(`result${MARKUP}`, step(`name${MARKUP}`));
  assert.equal(await rows.count(), 5);
  assert(reads.every(({ job_id }) => job_id === id));

  const toggle = page.getByRole('button', { name: 'publish', exact: true });
  await toggle.press('Enter');
  await user.sees(/^sleeping$/, step('embargo'));
  await user.sees('2h', step('embargo'));
  assert.equal(await page.locator(':focus').getAttribute('aria-expanded'), 'true');
  await step('embargo').getByRole('img', { name: 'Level 3' }).waitFor();
  await user.click('resize[]');
  await user.sees('small.png', step('resize[0]'));
  await user.sees(`Oops: message${MARKUP}`, step('resize[1]'));
  await user.sees('ready', step('resize[2]'));
  assert.doesNotMatch(await step('probe').innerText(), /tail/);
  await user.click('Show all', step('probe'));
  await user.sees(long, step('probe'));
  if (process.env.SCREENSHOT) await page.screenshot({ path: process.env.SCREENSHOT });

  await page.setViewportSize(PHONE);
  assert.equal(await page.locator('main img').count(), 0);
  assert(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth));
  await page.setViewportSize(DESKTOP);

  await succeed('resize', 'large.png');
  await user.sees('large.png', step('resize[2]'));
  await user.click(child, step('publish'));
  assert.deepEqual([await fact('Parent'), await fact('Step')], [id, 'publish']);
  await user.click('See workflow');
  await user.sees(`This is the step publish of job ${id}.`);
}

async function buttonsFinishRetryAndCancel() {
  const id = await start('order', [
    { step: 'manager', queue: 'approvals' },
    { step: 'charge', queue: 'cards', wait_on_failure: true },
    { step: 'ship', queue: 'parcels' },
  ]);
  await bury('cards', 'declined');
  await user.open('workflow', { id });
  await user.click('Finish', step('manager'));
  await user.fill({ Result: '{"ok": tru' });
  await user.field('Format').selectOption('JSON');
  await user.click(/^Finish job/, page.locator('dialog'));
  await user.sees('JSON', page.getByRole('alert'));
  await user.fill({ Result: '{"ok": true}' });
  await user.confirm(/^Finish job/);
  await user.sees('{"ok": true}', step('manager'));
  const { steps } = await server.call('Holdfast/ListSteps', { job_id: id });
  assert.equal(steps.at(-1)?.result?.format, 'RESULT_FORMAT_JSON');

  await user.sees('Oops: declined', step('charge'));
  await user.click('Retry', step('charge'));
  await user.sees('ready', step('charge'));
  await user.click('Cancel', step('ship'));
  await user.confirm(/^Cancel job/);
  await user.sees('cancelled', step('ship'));

  await user.click('Cancel workflow');
  await user.sees('Its open children are cancelled.');
  await user.confirm(`Cancel job ${id} of order`);
  await user.sees('cancelled', step('order'));
  await server.readyJobs('cards', 0);
  await user.open('workflow', { id });
  await user.sees('cancelled', step('charge'));
  await user.sees('{"ok": true}', step('manager'));
  assert.equal(await rows.getByRole('button').count(), 0);
}

async function retryRepeatsAResetStep() {
  const child = { step: 'download', queue: 'fetch', job: KEEP };
  const id = await start('import', [child]);
  const failed = await bury('fetch', 'timeout');
  await server.complete('import', {
    mode: 'COMPLETE_MODE_BURY',
    steps: [{ kind: 'STEP_KIND_RESET', name: 'download' }],
  });
  await user.open('workflow', { id });
  await user.sees('Runs again after a retry', step('download'));
  await user.sees('Oops: timeout', step('download'));
  await user.click('Retry', step('import'));
  await suspend('import', [child]);
  await succeed('fetch', 'dump.sql');
  await user.sees('dump.sql', step('download'));
  assert.doesNotMatch(await step('download').innerText(), /timeout|again/);

  await user.open('queue', { queue: 'fetch', state: 'finished' });
  assert.match(await rows.last().innerText(), RegExp(`^${failed}\\s+failed\\s+${id}\\s+download`));
}

async function recordsFilterByFailed() {
  const children = ['good', 'bad'].map((step) => ({ step, queue: 'checks', job: KEEP }));
  await start('audit', children);
  await succeed('checks', 'fine');
  await bury('checks', 'wrong');
  await user.open('queue', { queue: 'checks', state: 'finished', outcome: 'failed' });
  assert.equal(await user.field('Outcome').inputValue(), 'failed');
  assert.deepEqual(await page.getByRole('alert').allInnerTexts(), []);
  assert.match(await rows.innerText(), /Oops: wrong/);
}

async function tenThousandStepsStayBounded() {
  await server.enqueue('huge', ['root']);
  const { id, lease } = await server.reserve('huge');
  const steps = Array.from({ length: 9_000 }, (_, i) => value(`step-${i}`));
  await server.call('Holdfast/AddSteps', { lease, steps });
  const children = Array.from({ length: 1_000 }, (_, i) => ({
    step: `item[${i}]`,
    queue: i === 777 ? 'odd' : 'items',
    job: {},
  }));
  const mode = 'COMPLETE_MODE_SUSPEND';
  await server.call('Holdfast/Complete', { lease, mode, children, seen_steps: steps.length });
  await server.readyJobs('odd', 1);
  const [reads, peeks] = [requestsTo('/ListSteps'), requestsTo('/Peek')];
  await user.open('workflow', { id });
  await user.sees('1 to 25 of 9,001');
  await user.sees('1,000 open', step('item[]'));
  await user.click('item[]');
  await user.sees('1 to 25 of 1,000');
  assert.equal(await rows.count(), 53);

  await bury('odd', 'the only failure');
  await user.sees('1 failed', step('item[]'));
  await page.mouse.move(0, 0);
  await user.sees('the only failure', step('item[777]'));
  const pages = Array.from({ length: 11 }, (_, i) => i * 1_000);
  assert.deepEqual([...new Set(reads.map(({ offset }) => offset))], pages);
  assert(reads.length < 15, `${reads.length} reads`);
  const loads = peeks.filter(({ job_id }) => job_id === id).length;
  assert(peeks.length <= 26 * loads, `${peeks.length} peeks in ${loads} loads`);

  await user.click('Next');
  await user.sees('26 to 50 of 9,001');
  await step('step-24').waitFor();
  await user.fill({ 'Find a step': 'step-8999' });
  await step('step-8999').waitFor();
  assert.equal(await rows.count(), 2);
}

async function otherPagesKnowSuspendedJobs() {
  const queue = 'tenants';
  await server.call('Holdfast/UpdateQueue', {
    queue: { name: queue, group_failure: 'GROUP_FAILURE_WAIT' },
  });
  await server.enqueue(queue, ['first', 'second'], { group: 'acme' });
  const id = await suspend(queue, [{ step: 'sign', queue: 'signatures' }]);
  const [delayed] = await server.enqueue(queue, ['later'], { delay: '3000s' });
  await server.readyJobs('signatures', 1);
  const farFuture = /in \d{4}d/;
  await user.open('job', { id });
  await user.sees('suspended', page.locator('h1'));
  await user.sees('Since', page.locator('.timeline'));
  const workers = page.getByRole('link', { name: 'See workers' });
  assert.match((await workers.getAttribute('href')) ?? '', /queue=signatures$/);
  assert.doesNotMatch(await page.locator('main').innerText(), /in \d{4}d|in transit|Move|Retry/);

  await user.open('queue', { queue, tab: 'groups' });
  await user.sees(`Waiting for suspended job ${id}`);
  assert.doesNotMatch(await rows.innerText(), farFuture);
  await user.open('queue', { queue });
  await user.sees('See suspended jobs');
  for (const action of ['Purge', 'Delete queue']) {
    await user.click(action);
    await user.sees('The children of 1 suspended job are cancelled.');
    await user.confirm('Cancel');
  }
  await user.click('Suspended 1');
  await user.sees('Suspended', rows);
  assert.doesNotMatch(await rows.innerText(), farFuture);
  await user.click('Delete all matching');
  await user.sees('The children of suspended jobs are cancelled.');
  assert.match(await user.copy('Copy command'), /--state=suspended/);
  await user.fill({ "Type the queue's name to confirm": queue });
  await user.confirm(`Delete 1 job of ${queue}`);
  await server.readyJobs('signatures', 0);
  await user.click('Delayed 1');
  await user.sees(delayed, rows);
}

// Such lanes empty at once, so the responses are made up.
async function workflowLanesCannotBeDeleted() {
  const lane = { source_queue: '', target_queue: '', jobs: '1', bytes: '9', parent_shard: 3 };
  const transits = [
    { ...lane, kind: 'children', target_queue: 'resize' },
    { ...lane, kind: 'results', source_queue: 'publish' },
  ];
  const jobs = [{ id: '7', kind: 'child', body: '', body_bytes: 0 }];
  await page.route('**/ListTransit', (route) => route.fulfill({ json: { transits } }));
  await page.route('**/ListTransitJobs', (route) => route.fulfill({ json: { jobs } }));
  const requests = requestsTo('/ListTransitJobs');
  await user.open('transit');
  assert.match(await user.row('results').innerText(), /^publish\s+parents in shard 3/);
  await user.click('See jobs', user.row('children'));
  await user.sees('Jobs in transit from parents in shard 3 to resize');
  await user.sees(/^child$/, rows);
  assert.equal(await page.getByRole('button', { name: 'Delete' }).count(), 0);
  assert.deepEqual([requests[0].kind, requests[0].parent_shard], ['children', 3]);
}

async function hiddenQueuesHaveNoDetails() {
  const id = await start('public', [
    { step: 'one', queue: 'secret' },
    { step: 'two', queue: 'worked' },
  ]);
  await Promise.all([server.readyJobs('secret', 1), server.readyJobs('worked', 1)]);
  server.token = (await server.call('Tokens/CreateToken', { name: 'root' })).secret;
  const allow = ['inspect:public', 'work:worked'];
  const { secret } = await server.call('Tokens/CreateToken', { name: 'support', allow });
  await user.open('login');
  await user.fill({ Token: secret });
  await page.keyboard.press('Enter');
  await user.sees('Log out');
  await user.open('workflow', { id });
  await user.sees('No details', step('one'));
  await user.sees('No permission to inspect the queue', step('two'));
  assert.deepEqual(await rows.getByRole('button').allInnerTexts(), ['Cancel workflow']);
  await user.click('Cancel workflow');
  await user.click(/^Cancel job/, page.locator('dialog'));
  await waitUntil(() => page.getByRole('alert').count());
  assert((await server.call('Holdfast/Peek', { job_id: id })).job?.suspend_time);
}

async function messagesTimersAndRestarts() {
  await server.enqueue('cart', ['root'], KEEP);
  const id = await server.complete('cart', {
    mode: 'COMPLETE_MODE_SUSPEND',
    wait: { wake_after: 1 },
    steps: [
      { kind: 'STEP_KIND_ERROR', name: 'card', failure: { type: 'Declined' }, result: result('x') },
      { kind: 'STEP_KIND_TIMER', name: 'nudge', delay: '7200s' },
      { kind: 'STEP_KIND_NOTE', name: 'receives', result: result('paid') },
    ],
  });
  await user.open('workflow', { id });
  await user.sees('waiting', step('nudge'));
  await user.sees('Declined', step('card'));
  await user.click('Send message', step('paid'));
  await user.fill({ Data: '{"cents": 5}' });
  await user.confirm('Send');
  await user.sees('{"cents": 5}', step('paid'));

  await bury('cart', 'undone');
  await user.click('Run again', step('card'));
  await user.confirm(`Retry job ${id}`);
  await user.sees('Runs again after a retry', step('card'));

  await page.mouse.move(0, 0);
  // The job has five rows before and after this.
  const message = /** @type {const} */ ({ kind: 'STEP_KIND_MESSAGE', name: 'kept' });
  await server.complete('cart', {
    mode: 'COMPLETE_MODE_SUSPEND',
    unread_messages: 4,
    steps: [{ kind: 'STEP_KIND_RESTART', name: 'restart', restarts: 1 }, ...Array(4).fill(message)],
  });
  await user.sees('done', step('restart'));
  assert.deepEqual([await step('kept').count(), await step('card').count()], [4, 0]);
  await user.open('job', { id });
  assert.equal(await fact('Unread messages'), '4');
}

async function approverSeesKeyAndInput() {
  const key = `key${MARKUP}`;
  const dialog = page.locator('dialog');
  const awaitDecision = /** @type {const} */ ({
    mode: 'COMPLETE_MODE_SUSPEND',
    wait: { wake_after: 1 },
  });
  const receives = /** @type {const} */ ({
    kind: 'STEP_KIND_NOTE',
    name: 'receives',
    result: result('decision'),
  });
  await server.enqueue('expenses', [`laptop${MARKUP}${' '.repeat(300)}1900 EUR`], {
    dedup_key: key,
  });
  const id = await server.complete('expenses', { ...awaitDecision, steps: [receives] });
  const peeks = requestsTo('/Peek');
  await user.open('workflows', { queue: 'expenses' });
  await user.sees(key, rows);
  await user.sees(`laptop${MARKUP}`, rows);
  await Promise.all([page.waitForResponse('**/ListWorkflows'), user.returnToTab()]);
  await user.click('Send message');
  await user.sees(key, dialog);
  await user.sees('1900 EUR', dialog);
  assert.equal(peeks.filter(({ body_bytes_max }) => body_bytes_max === 200).length, 1);
  assert.equal(await page.locator('main img, dialog img').count(), 0);
  await user.confirm('Send');

  await user.open('workflow', { id });
  assert.equal(await fact('Key'), key);
  assert.match(await fact('Input'), /^laptop<img.*1900 EUR$/);

  // After a restart, the body is no longer what the workflow asks about.
  await server.complete('expenses', {
    mode: 'COMPLETE_MODE_SUSPEND',
    unread_messages: 0,
    steps: [{ kind: 'STEP_KIND_RESTART', name: 'restart', restarts: 1, result: result('yacht') }],
  });
  await user.sees('Since the last restart');
  assert.match(await fact('Input'), /^yacht/);
  await server.complete('expenses', {
    ...awaitDecision,
    unread_messages: 0,
    steps: [receives],
    children: [{ step: 'sign', queue: 'managers', job: { body: btoa('a'.repeat(65 << 10)) } }],
  });
  await user.click('Send message', step('decision'));
  await user.sees('yacht', dialog);
  await user.confirm('Cancel');
  await user.click('Finish', step('sign'));
  await user.sees('1 KiB not shown', dialog);
  await user.confirm('Cancel');
}

async function finishedWorkflowsAreListed() {
  const queue = 'trips';
  await server.enqueue(queue, ['Oslo'], { ...KEEP, dedup_key: 'trip-1' });
  const { id, lease } = await server.reserve(queue);
  await server.call('Holdfast/AddSteps', { lease, steps: [value('book')] });
  await user.open('workflows', { queue, state: 'finished' });
  await user.sees('only if it keeps a record');
  await server.call('Holdfast/Delete', { leases: [lease] });
  const cancelled = await start(queue, [{ step: 'pay', queue: 'fares' }]);
  await server.call('Holdfast/DeleteJobs', { job_ids: [cancelled] });
  await user.click('Current');
  await user.sees('No workflows found');
  await user.click('Finished');
  await user.sees(/^2 workflows/);
  assert.deepEqual(await rows.locator('.badge').allInnerTexts(), ['cancelled', 'done']);
  await user.click(id, user.row('trip-1'));
  await user.sees('done', step('book'));
  assert.deepEqual([await fact('Key'), await fact('Input')], ['trip-1', 'Oslo']);
}

describe('the console with workflows', () => {
  afterEach(() => assert.deepEqual(user.errors.splice(0), []));
  after(() => Promise.all([browser.close(), server.kill()]));

  it('shows every kind of step as text, and opens children lazily', treeShowsEveryKindOfStep);
  it('finishes, retries and cancels children, and shows the record', buttonsFinishRetryAndCancel);
  it('retries a buried root, and replaces its reset step', retryRepeatsAResetStep);
  it('sends a message, repeats a step, and follows a restart', messagesTimersAndRestarts);
  it('shows an approver the key and the current input', approverSeesKeyAndInput);
  it('lists finished workflows that have a record', finishedWorkflowsAreListed);
  it('filters records by the outcome failed', recordsFilterByFailed);
  it('bounds the rows and calls for 10,000 steps', tenThousandStepsStayBounded);
  it('shows suspended jobs on the pages of jobs, groups and queues', otherPagesKnowSuspendedJobs);
  it('offers no delete for children and results in transit', workflowLanesCannotBeDeleted);
  it('omits the details of queues that the user may not inspect', hiddenQueuesHaveNoDetails);
});
