// Why jobs wait, jobs in transit, and the links between batches, jobs and follow-ups.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { after, afterEach, describe, it } from 'node:test';
import { DESKTOP, launch, PHONE, Visitor } from './browser.js';
import { waitUntil } from '../harness/harness.mjs';
import { Server } from './server.js';

/** @import { Route } from 'playwright-core' */

const MARKUP = `<img src=x onerror="alert('x')">`;
const HOSTILE = `-${MARKUP} $(x) &a=#%2F\u202e`;
const SHOWN = HOSTILE.replace('\u202e', '[U+202E]');
const KEEP = { keep_finished: '3600s' };

const [server, browser] = await Promise.all([new Server().start(), launch()]);
const user = await Visitor.arrive(browser, server.url);
const { page } = user;
const why = page.locator('#why');
const title = page.locator('h1');

/** @param {string} name */
const fact = (name) => page.locator(`dt:text-is("${name}") + dd`);

/** @param {Api.Request<Api.Queue>} queue */
const setQueue = (queue) => server.call('Holdfast/UpdateQueue', { queue });

/** @param {string} queue */
async function reserve(queue) {
  const request = { queues: [queue], lease: '3600s', wait: '60s' };
  return (await server.call('Holdfast/Reserve', request)).jobs[0].lease;
}

/**
 * Runs a job that adds follow-ups, and returns its id.
 * @param {string} queue
 * @param {string[][]} followUps The queue and the body of each, and optionally its group.
 */
async function completeWith(queue, followUps) {
  const [id] = await server.enqueue(queue, ['parent'], KEEP);
  await server.call('Holdfast/Complete', {
    lease: await reserve(queue),
    follow_ups: followUps.map(([queue, body, group]) => ({
      queue,
      job: { ...KEEP, group, body: Buffer.from(body).toString('base64') },
    })),
  });
  return id;
}

/**
 * Makes a queue that is full with one job.
 * @param {string} name
 */
async function fullQueue(name) {
  await setQueue({ name, max_jobs: '1' });
  await server.enqueue(name, ['filler']);
}

/**
 * Changes the node's responses to one method until the test ends.
 * @template {keyof Api.Methods} Method
 * @param {Method} method
 * @param {(response: Api.Methods[Method]['response']) => Api.Request<Api.Methods[Method]['response']>} change
 */
function amend(method, change) {
  return page.route(`**/${method}`, async (route) => {
    const response = await server.call(method, route.request().postDataJSON());
    await route.fulfill({ json: { ...response, ...change(response) } });
  });
}

/** @param {Route} route */
const unavailable = (route) => route.fulfill({ status: 503, json: { message: 'No leader.' } });

async function assertTextFitsAPhone() {
  await page.setViewportSize(PHONE);
  assert.equal(await page.locator('main img').count(), 0);
  assert.doesNotMatch((await page.locator('main').textContent()) ?? '', /\u202e/);
  assert(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth));
  await page.setViewportSize(DESKTOP);
}

async function jobSaysWhyItWaits() {
  const queue = 'mail';
  await setQueue({ name: queue, group_failure: 'GROUP_FAILURE_STOP' });
  const [buried] = await server.fail(queue, ['first'], { message: 'no' }, { group: HOSTILE });
  const [id] = await server.enqueue(queue, ['second'], { group: HOSTILE });
  await server.call('Holdfast/PauseQueue', { queue, reason: MARKUP, duration: '7000s' });
  await user.open('job', { id });
  await user.sees(`Job ${id} in mail is ready`, why);
  await user.sees(`Its group ${SHOWN} waits for the buried job ${buried}.`, why);
  const [pause, group] = await why.locator('li').allInnerTexts();
  assert(pause.startsWith(`The queue is paused: ${MARKUP}.`), pause);
  assert.match(pause, /Began .* · Ends in 1h/s);
  assert.doesNotMatch(pause, /needs action|holdfast/);
  assert.match(group, new RegExp(`needs action.*holdfast jobs kick ${buried}.*runs again`, 's'));
  await assertTextFitsAPhone();

  assert.equal(await user.copy('Copy'), `holdfast jobs kick ${buried}`);
  await server.call('Holdfast/ResumeQueue', { queue });
  await user.click(SHOWN, why);
  await user.sees('second', page.locator('tbody'));
  await page.goBack();
  await user.click(buried, why);
  await user.sees('A worker has set it aside', why);
  await user.click('Retry');
  await user.sees(`Job ${buried} in mail is ready`, why);
}

async function queueSaysWhyItsJobsWait() {
  const queue = 'imports';
  await server.call('Holdfast/Enqueue', { queue, batch: { name: HOSTILE } });
  await server.enqueue(queue, ['row']);
  await server.call('Holdfast/PauseQueue', { queue });
  await user.open('queue', { queue });
  await user.sees('The queue is paused', why);
  await user.click('Resume');
  await user.sees('No worker is taking jobs', why);
  await assertTextFitsAPhone();

  const cause = why.locator('li', { hasText: `The batch ${SHOWN} has no pending jobs` });
  await user.click('Copy', cause);
  await user.notified('Copied.');
  const command = await page.evaluate(() => navigator.clipboard.readText());
  await user.click(SHOWN, cause);
  await user.sees(/^open$/, title);
  // The command ends with "-- QUEUE NAME", so the endpoint cannot follow it.
  execFileSync('bash', ['-c', `"$0"${command.replace('holdfast', '')}`, server.binary], {
    env: { ...process.env, HOLDFAST_ENDPOINT: server.address },
  });
  await user.returnToTab();
  await user.sees('succeeded', title);
}

/** @param {string} queue */
async function overridesOf(queue) {
  const { groups } = await server.call('Holdfast/ListGroups', { queue, only_overridden: true });
  return groups[0]?.overrides;
}

async function groupGetsItsOwnLimits() {
  const queue = 'plans';
  await setQueue({ name: queue, group_max_reserved: '2' });
  await user.open('queue', { queue });
  await user.click('Groups 0');
  await user.click('Limit or pause a group');
  await user.fill({ Group: ` ${HOSTILE} ` });
  await user.click('Continue');
  await user.sees('This group has no jobs yet');
  await user.field('Limit on reserved jobs').selectOption('Custom');
  await user.field('Rate limit').selectOption('Unlimited');
  await user.field('State').selectOption('Paused');
  await user.fill({ 'Max reserved jobs': '0' });
  await user.click('Save group');
  await user.sees('must be above 0');
  await user.fill({ 'Max reserved jobs': ' 1,000 ' });
  await user.confirm('Save group');
  const row = user.row(SHOWN);
  for (const text of [/^paused$/, 'Max 1,000 reserved', 'No rate limit'])
    await user.sees(text, row);
  const first = await overridesOf(queue);
  assert.deepEqual([first?.max_reserved, first?.max_rate?.jobs, first?.paused], ['1000', 0, true]);
  await assertTextFitsAPhone();

  // Someone else resumes the group while the form is open.
  await user.click('Set limits', row);
  await user.field('Limit on reserved jobs').selectOption('Unlimited');
  await user.field('Rate limit').selectOption('Custom');
  await user.fill({ Rate: '50/s', Burst: '5' });
  await server.call('Holdfast/UpdateGroup', { queue, group: HOSTILE, update_mask: 'paused' });
  await user.confirm('Save group');
  for (const text of ['Unlimited reserved', 'Max 50/s, burst 5']) await user.sees(text, row);
  assert.deepEqual(await overridesOf(queue), {
    max_reserved: '0',
    max_rate: { jobs: 50, period: '1s', burst: 5 },
    paused: false,
  });

  await server.enqueue(queue, ['x'], { group: 'ordinary' });
  await user.click('Summary');
  await user.click('1', fact('Groups with overrides'));
  await user.sees(/^1 group$/);
  await user.click('Set limits', row);
  await user.field('Limit on reserved jobs').selectOption('As the queue (2)');
  await user.field('Rate limit').selectOption('As the queue (unlimited)');
  await user.confirm('Save group');
  await user.sees('No groups with overrides found');
  await user.field('Only groups with overrides').click();
  await user.sees('ordinary');
}

async function pausedGroupIsResumed() {
  const queue = 'abuse';
  const [id] = await server.enqueue(queue, ['x'], { group: HOSTILE });
  const overrides = { max_reserved: '3' };
  await server.call('Holdfast/UpdateGroup', { queue, group: HOSTILE, overrides });
  await user.open('queue', { queue, tab: 'groups' });
  await user.click('Pause group');
  await user.sees(/Paused until you resume it.Began/, user.row(SHOWN));
  await user.click('Summary');
  await user.sees(/^1$/, fact('Paused groups'));
  await user.sees('Resume group', why);
  await user.open('job', { id });
  await user.sees('Resume group', why);
  await assertTextFitsAPhone();
  await user.click('Resume group', why);
  await user.sees('No worker is taking jobs', why);
  await why.getByText('Resume group').waitFor({ state: 'detached' });
  assert.deepEqual(await overridesOf(queue), { ...overrides, paused: false });
}

async function pagesOutliveAFailingWhy() {
  const queue = 'slow';
  const [id] = await server.enqueue(queue, ['still shown']);
  /** @type {Route[]} */
  const held = [];
  await page.route('**/Manage/Why', (route) => void held.push(route));
  await user.open('job', { id });
  await user.sees('still shown');
  await waitUntil(() => held.length === 1);
  await held[0].continue();
  await user.sees('No worker is taking jobs', why);

  await page.route('**/Manage/Why', unavailable);
  await user.open('queue', { queue });
  await user.sees('Could not find out why jobs wait. No leader.');
  await user.sees('Edit options');
  assert.equal(await page.getByRole('alert').count(), 0);

  await page.route('**/Holdfast/Peek', unavailable);
  await amend('Manage/Why', ({ causes }) => ({
    causes: [{ ...causes[0], kind: 'no_leader', message: 'its shard has no leader' }],
    unreachable_node_ids: ['2', '3'],
  }));
  await user.open('job', { id });
  await user.sees('No leader.', page.getByRole('alert'));
  await user.sees('2 nodes did not respond (2, 3)', why);
  await user.sees('See cluster', why);
  await page.unroute('**/Holdfast/Peek');
  await user.returnToTab();
  await user.sees('still shown');
  assert.equal(await why.count(), 1);
}

async function whyIsNotPolledWithThePage() {
  const queue = 'busy';
  const [id] = await server.enqueue(queue, ['x'], KEEP);
  const leases = [await reserve(queue)];
  // The page's clock decides when an answer is old, and moves only when the test says so.
  const visitor = await Visitor.arrive(browser, server.url);
  await visitor.page.addInitScript(() => (performance.now = () => Number(window.name)));
  let calls = 0;
  visitor.page.on('request', (request) => (calls += Number(request.url().endsWith('/Why'))));
  const report = async (/** @type {string} */ text) => {
    await server.call('Holdfast/Touch', { leases, progress: { text } });
    await visitor.returnToTab();
    await visitor.sees(text);
  };
  await visitor.open('job', { id });
  await visitor.sees(`Job ${id} in busy is reserved`);
  await report('step one');
  await report('step two');
  assert.equal(calls, 1);
  await visitor.page.evaluate(() => (window.name = '15000'));
  await report('step three');
  await waitUntil(() => calls === 2);

  await server.call('Holdfast/Delete', { leases });
  await visitor.sees('Run again');
  assert.equal(await visitor.page.locator('#why').isVisible(), false);
  assert.deepEqual(visitor.errors, []);
  await visitor.page.close();
}

async function transitIsListedAndDeleted() {
  const [source, target] = ['a+$(b);/', 'w'.repeat(200)];
  await fullQueue(target);
  await completeWith(source, [
    [target, `first ${HOSTILE}`, HOSTILE],
    [target, `second ${'ü'.repeat(1000)}`],
    [target, 'third'],
    [target, 'fourth'],
  ]);
  const pair = { source_queue: source, target_queue: target };
  const inTransit = async () => (await server.call('Manage/ListTransitJobs', pair)).jobs;
  const [first, second, third, fourth] = (await inTransit()).map(({ id }) => id);
  await user.open('queue', { queue: source });
  await user.sees(`4 jobs are in transit to ${target}`, why);
  await user.click(target, why);
  await user.sees(`4 jobs are in transit from ${source}`, why);
  await assertTextFitsAPhone();
  await user.click('In transit');
  await user.sees('QUEUE_FULL', user.row(source));
  await assertTextFitsAPhone();
  await user.click('See jobs');
  await user.sees(`first ${SHOWN}`, user.row('follow-up'));
  await assertTextFitsAPhone();
  await user.click('Delete', user.row('third'));
  assert.equal(
    await user.copy('Copy command'),
    `holdfast transit delete '${source}' ${target} ${third}`,
  );
  await user.confirm(`Delete job ${third}`);
  await user.notified('Deleted 1 job in transit');

  await user.click(second);
  await user.sees('in transit', title);
  await user.sees('983 B not shown');
  await user.sees(new RegExp(`^${target} is full at its max_jobs of 1`), why);
  await assertTextFitsAPhone();
  await user.click('Delete');
  await user.confirm(`Delete job ${second}`);
  await user.sees('This job is no longer in transit');
  assert.deepEqual(
    (await inTransit()).map(({ id }) => id),
    [first, fourth],
  );

  await user.find(first);
  assert.equal(await fact('Group').innerText(), SHOWN);
  await user.click('All jobs between these queues');
  await user.click('Delete', user.row('fourth'));
  await server.call('Manage/DeleteTransitJobs', { ...pair, job_ids: [fourth] });
  await user.confirm(`Delete job ${fourth}`);
  await user.notified(`Job ${fourth} is no longer in transit`);
  await user.click('Delete all');
  await user.fill({ "Type the queue's name to confirm": target });
  await user.confirm('Delete all jobs');
  await user.sees('No jobs are in transit');
  assert.deepEqual(await server.counts(target), { ready: 1, buried: 0 });
}

async function recordLinksToFollowUps() {
  await Promise.all([fullQueue('one'), fullQueue('two')]);
  await completeWith('stranger', [['two', 'of another job']]);
  const id = await completeWith('split', [
    ['split', 'direct'],
    ['one', 'only'],
    ['two', 'left'],
    ['two', 'right'],
  ]);
  const [direct] = await server.readyJobs('split', 1);
  const follow = async (/** @type {string} */ name) => {
    await user.open('job', { id });
    await user.click(name);
    await user.loaded();
  };
  await follow(direct.id);
  await user.sees(`Job ${direct.id}`, title);
  await follow('1 job');
  await user.sees('No job matches');
  await user.click('in transit');
  await user.sees('See jobs', user.row('split'));

  await Promise.all(['one', 'two'].map((name) => setQueue({ name, max_jobs: '9' })));
  const [, only] = await server.readyJobs('one', 2);
  await server.call('Holdfast/DeleteJobs', { job_ids: [only.id] });
  await follow('1 job');
  await user.sees(`Job ${only.id} cancelled`, title);
  await page.goBack();
  await user.sees(`Job ${id} done`, title);

  await server.readyJobs('two', 4);
  await follow('2 jobs');
  assert.deepEqual(await page.locator('tbody code').allInnerTexts(), ['right', 'left']);
  await assertTextFitsAPhone();
}

async function batchLinksToItsJobs() {
  const queue = 'rows';
  const add = (/** @type {Api.Request<Api.BatchSpec>} */ batch, /** @type {string[]} */ bodies) =>
    server.call('Holdfast/Enqueue', {
      queue,
      batch,
      jobs: bodies.map((body) => ({ ...KEEP, body: btoa(body) })),
    });
  await add({ name: HOSTILE, strict: true }, ['finishes', 'fails', 'mine', 'mine too']);
  await add({ name: 'other' }, ['spared']);
  await server.call('Holdfast/Delete', { leases: [await reserve(queue)] });
  await server.call('Holdfast/Bury', { leases: [await reserve(queue)] });
  await user.open('batch', { queue, name: 'other' });
  assert.match(await fact('Strict').innerText(), /^Yes/);
  await user.open('batch', { queue, name: HOSTILE });
  assert.match(await fact('Strict').innerText(), /^Yes/);
  await user.click('Finished');
  await user.sees('finishes', user.row(SHOWN));
  await user.click('Buried 1');
  await user.click('Retry all matching');
  await user.sees('All buried jobs of this batch');
  await user.confirm('Retry 1 job of rows');
  await user.notified('Task done. Retried 1 job');
  await user.open('tasks');
  await user.sees(`batch ${SHOWN}`);

  await user.open('queue', { queue, state: 'ready' });
  await page.getByText('More filters').click();
  await user.fill({ 'In batch': ` ${HOSTILE} ` });
  await user.click('Filter');
  await user.sees('3 jobs of 4 examined');
  await assertTextFitsAPhone();
  await user.click('Delete all matching');
  await user.sees('Delete 3 jobs of rows');
  await server.shell(`${await user.copy('Copy command')} --yes`);
  await user.confirm('Cancel');
  assert.equal(atob((await server.readyJobs(queue, 1))[0].body), 'spared');
}

async function cancelWaitsForTheHandler() {
  const queue = 'exports';
  const [id] = await server.enqueue(queue, ['x']);
  await user.open('queue', { queue });
  await user.click('Edit options');
  assert.equal(await user.field('When a cancel ends a running job').inputValue(), 'auto');
  await user.field('When a cancel ends a running job').selectOption('Wait');
  await user.confirm('Save options');
  await user.sees(/^wait$/, fact('When a cancel ends a running job').locator('..'));

  const leases = [await reserve(queue)];
  await user.open('job', { id });
  await user.click('Cancel job');
  await user.sees('The worker is asked to stop');
  await user.confirm(`Cancel job ${id} of ${queue}`);
  await user.notified('ends when its handler has stopped');
  await user.sees('cancelling', title);
  await user.sees('It is cancelled', why);
  assert.equal(await page.getByRole('button', { name: 'Cancel job' }).count(), 0);
  await user.open('queue', { queue, state: 'reserved' });
  await user.click(id, user.row('cancelling'));
  await assert.rejects(server.call('Holdfast/Release', { leases }), /no such job/);
  await user.sees(/^cancelled$/, title);
}

// A full outbox and a batch that is an hour old cost too much here, so the test adds their signs.
async function problemsAndCountsShow() {
  const queue = 'codes';
  await setQueue({ name: queue, ttl: '0.001s', expiry_action: 'EXPIRY_ACTION_DELETE' });
  await server.enqueue(queue, ['a', 'b']);
  await waitUntil(async () =>
    (await server.call('Manage/GetOverview', { queue })).problems.some(
      ({ kind }) => kind === 'queue_expiring',
    ),
  );
  await amend('Manage/GetOverview', ({ problems }) => {
    const real = problems.find(({ kind }) => kind === 'queue_expiring');
    const kinds = ['worker_blocked', 'batch_open', 'outbox_stuck'];
    const added = kinds.map((kind) => ({ ...real, kind, message: `${kind} ${HOSTILE}` }));
    return { problems: real ? [real, ...added] : [] };
  });
  await amend('Holdfast/GetQueue', ({ counts }) => ({
    counts: { ...counts, waiting_dead_letters: '1200' },
  }));
  await user.open('overview', { problems: 'all' });
  const targets = await Promise.all(
    ['worker_blocked', 'batch_open', 'outbox_stuck'].map((kind) =>
      user.row(`${kind} ${SHOWN}`).getByRole('link').getAttribute('href'),
    ),
  );
  assert.deepEqual(targets, [
    '#/queue?queue=codes',
    '#/queue?queue=codes&tab=batches&running=1',
    '#/transit?queue=codes',
  ]);
  await user.click('See queue', user.row('reach their ttl'));
  await user.sees('See batches');
  assert.equal(await fact('Expired jobs').innerText(), '2');
  assert.equal(await fact('Waiting dead letters').innerText(), '1,200');
}

async function pendingJobOffersNoRetry() {
  const request = { queue: 'open', jobs: [{ delay: '3600s' }], timeout: '3600s' };
  const { results, token } = await server.call('Holdfast/EnqueuePending', request);
  const { job_id } = results[0];
  const buttons = page.getByRole('button', { name: /^(Retry|Move)$/ });
  await user.open('job', { id: job_id });
  await why.getByText("its producer's transaction").waitFor();
  await user.sees('Times out');
  assert.equal(await buttons.count(), 0);
  const jobs = [{ job_id, token }];
  await server.call('Holdfast/SettlePending', { jobs, action: 'PENDING_ACTION_RELEASE' });
  await why.getByText('when its delay ends').waitFor();
  await buttons.nth(1).waitFor();
}

describe('waits in the console', () => {
  afterEach(async () => {
    await page.unrouteAll({ behavior: 'ignoreErrors' });
    assert.deepEqual(user.errors.splice(0), []);
  });
  after(() => Promise.all([browser.close(), server.kill()]));

  it('says why a job waits, with links and a command that works', jobSaysWhyItWaits);
  it("says why a queue's jobs wait, and follows the user's actions", queueSaysWhyItsJobsWait);
  it(
    'gives a group without jobs its own limits, none, and those of its queue',
    groupGetsItsOwnLimits,
  );
  it('pauses a group, and resumes it from the cause of a wait', pausedGroupIsResumed);
  it('shows a page without its causes, and causes without their page', pagesOutliveAFailingWhy);
  it('shows a pending job, and offers no retry before its release', pendingJobOffersNoRetry);
  it('does not ask why at each refresh', whyIsNotPolledWithThePage);
  it('lists, opens and deletes jobs in transit', transitIsListedAndDeleted);
  it('leads from a record to its follow-ups, wherever they are', recordLinksToFollowUps);
  it('keeps lists and actions to one batch, whatever its name', batchLinksToItsJobs);
  it('edits the cancel mode, and shows a job that is being cancelled', cancelWaitsForTheHandler);
  it('shows expired jobs and waiting letters, and links from problems', problemsAndCountsShow);
});
