// What became of a job: records, results, progress and timelines, in the console of a real node.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, afterEach, before, describe, it } from 'node:test';
import { DESKTOP, launch, PHONE, Visitor } from './browser.js';
import { waitUntil } from '../harness/harness.mjs';
import { Server } from './server.js';

const KEEP = { keep_finished: '3600s' };

const [server, browser] = await Promise.all([new Server().start(), launch()]);
const user = await Visitor.arrive(browser, server.url, { timezoneId: 'Asia/Tokyo' });
const { page } = user;

/** @param {string} queue */
async function reserve(queue) {
  const { jobs } = await server.call('Holdfast/Reserve', {
    queues: [queue],
    lease: '3600s',
    wait: '60s',
  });
  return [jobs[0].lease];
}

/**
 * @param {string} format
 * @param {string | Buffer} value
 */
function result(format, value) {
  return {
    format: /** @type {Api.ResultFormat} */ (`RESULT_FORMAT_${format}`),
    value: Buffer.from(value).toString('base64'),
  };
}

/**
 * Enqueues a job, completes it, and returns its id.
 * @param {string} queue
 * @param {string} body
 * @param {Api.Request<Api.WorkResult>} [value]
 * @param {Api.Request<Api.JobSpec>} [spec]
 */
async function complete(queue, body, value, spec) {
  const [id] = await server.enqueue(queue, [body], { ...KEEP, ...spec });
  await server.call('Holdfast/Delete', { leases: await reserve(queue), results: value && [value] });
  return id;
}

/** @param {string} id */
async function peek(id) {
  const { job } = await server.call('Holdfast/Peek', { job_id: id, with_finished: true });
  return job ?? assert.fail(`job ${id} is missing`);
}

/** Waits for the page of a job other than `old`, and returns its id. */
async function openedJob(old = '') {
  await page.waitForURL(({ hash }) => hash.startsWith('#/job') && hash !== `#/job?id=${old}`);
  await user.loaded();
  return page.url().replace(/.*id=/, '');
}

/** @param {string} word */
const headingSays = (word) => user.sees(new RegExp(`^${word}$`), page.locator('h1 .badge'));

async function pageFollowsAJobToItsEnd() {
  const queue = 'reports';
  const { results } = await server.call('Holdfast/Enqueue', {
    queue,
    jobs: [{ ...KEEP, body: btoa('march') }],
    batch: { name: 'quarter' },
  });
  const id = results[0].job_id;
  await server.call('Holdfast/Release', {
    leases: await reserve(queue),
    mode: 'RELEASE_MODE_FAIL',
    delay: '0s',
    failure: { message: 'no database' },
  });
  const leases = await reserve(queue);
  await user.open('job', { id });
  await server.call('Holdfast/Touch', { leases, progress: { text: 'starting' } });
  await user.sees('starting');
  assert.equal(await page.getByRole('progressbar').count(), 0);
  const bar = page.getByRole('progressbar', { name: `Progress of job ${id}` });
  for (const [fraction, percent] of [
    [0, 0],
    [0.29, 29],
    [0.9999, 99],
  ]) {
    await server.call('Holdfast/Touch', { leases, progress: { fraction, text: 'rows' } });
    await bar
      .and(page.locator(`[value="${percent}"][aria-valuetext="${percent}%, rows"]`))
      .waitFor();
  }

  await server.call('Holdfast/Delete', {
    leases,
    results: [result('JSON', '{"total":12345678901234567890}')],
    worker: 'reporter:7',
  });
  await headingSays('done');
  await user.sees('"total": 12345678901234567890');
  assert.match(
    await page.locator('.timeline').innerText(),
    /^Enqueued.*Handed out\n.*no database.*Handed out again \(2 times.*Done.*reporter:7$/s,
  );
  assert.equal(await bar.or(page.locator('main .banner.bad')).count(), 0);
  await user.click('Run again');
  await user.confirm(`Enqueue a copy in ${queue}`);
  const copy = await peek(await openedJob(id));
  assert.deepEqual([copy.state, atob(copy.body)], ['JOB_STATE_READY', 'march']);
  await user.open('job', { id });
  await user.click('quarter');
  await user.sees('Batch quarter', page.locator('h1'));
}

async function cancelLeavesARecord() {
  const [id] = await server.enqueue('videos', ['long']);
  await reserve('videos');
  await user.open('job', { id });
  await user.click('Cancel job');
  await user.confirm('Keep running');
  assert.equal((await peek(id)).state, 'JOB_STATE_RESERVED');
  await user.click('Cancel job');
  await user.confirm(`Cancel job ${id} of videos`);
  await headingSays('cancelled');
  await user.sees('History is off for videos');
  assert.equal((await peek(id)).end?.outcome, 'JOB_OUTCOME_CANCELLED');
}

async function pagesSayHowToTurnHistoryOn() {
  const queue = 'quiet';
  let id = '';
  // The page learns the outcome only if its wait reaches the node before the job ends.
  await waitUntil(async () => {
    [id] = await server.enqueue(queue, ['x']);
    const leases = await reserve(queue);
    await Promise.all([page.waitForRequest(/WaitForJob/), user.open('job', { id })]);
    await server.call('Holdfast/Delete', { leases });
    await user.sees('This job has left quiet');
    return (await page.locator('h1').innerText()) === `Job ${id} done`;
  });
  await user.sees('holdfast queue set quiet --keep-finished 7d');
  await page.reload();
  await user.sees('holdfast queue set QUEUE --keep-finished 7d');

  await server.call('Holdfast/UpdateQueue', { queue: { name: queue, max_jobs: '9' } });
  await user.open('queue', { queue, state: 'finished' });
  await user.click('Turn on history');
  await user.confirm('Turn on history');
  await page.getByText('History is off').waitFor({ state: 'detached' });
  await user.click('Summary');
  await user.click('Edit options');
  await user.fill({ 'Max finished jobs': '1,000', 'Max bytes of finished jobs': '50000' });
  assert.equal(await user.field('Keep finished jobs for').inputValue(), '7d');
  await user.confirm('Save options');
  const saved = await server.call('Holdfast/GetQueue', { name: queue });
  assert.deepEqual(
    [
      saved.keep_finished,
      saved.keep_finished_max_jobs,
      saved.keep_finished_max_bytes,
      saved.max_jobs,
    ],
    ['604800s', '1000', '50000', '9'],
  );
}

async function finishedTabListsRecords() {
  const queue = 'mail';
  const ids = () => page.locator('tbody td:first-child a').allTextContents();
  await server.call('Holdfast/UpdateQueue', { queue: { name: queue, ...KEEP } });
  const [last] = await server.enqueue(queue, ['unwanted'], { delay: '3000s' });
  const first = await complete(queue, 'welcome', result('TEXT', '250 queued'), {
    attributes: { customer: '42' },
  });
  await server.call('Holdfast/DeleteJobs', {
    job_ids: await server.enqueue(queue, Array(50).fill('spam')),
  });
  await server.call('Holdfast/DeleteJobs', { job_ids: [last] });
  await user.open('queue', { queue });
  await user.click('Finished 52');
  await user.sees('cancelled', user.row('unwanted'));
  assert.equal((await ids())[0], last);
  await user.click('Next page →');
  await user.sees('250 queued', user.row('customer=42'));

  await user.field('Outcome').selectOption('Done');
  await user.click('Filter');
  await user.sees('1 job of 52 examined');
  assert.deepEqual(await ids(), [first]);
  await user.click('Run again');
  await user.confirm('Enqueue a copy in mail');
  const [copy] = await server.readyJobs(queue, 1);
  await user.sees(`Copy: ${copy.id}`);
  await user.click('Ready 1');
  await user.sees('1 job of 1 examined');
  await user.sees('customer=42', user.row(copy.id));
  await user.open('find', { text: 'customer=42' });
  await user.sees('The search is complete');
  assert.deepEqual(await ids(), [copy.id, first]);

  await user.open('queue', { queue, state: 'finished', body: 'unwanted' });
  assert.deepEqual(await ids(), [last]);
  await user.click('Purge all records');
  await user.fill({ "Type the queue's name to confirm": queue });
  await user.confirm('Purge 52 records');
  await user.sees('No finished jobs found');
  assert.deepEqual(await server.counts(queue), { ready: 1, buried: 0 });
}

async function resultsOfEveryKind() {
  const large = Buffer.alloc(20 << 10, 0xfe);
  /** @type {[Api.Request<Api.WorkResult>, string | RegExp][]} */
  const kinds = [
    [result('TEXT', '\x1b[1mbold [1,2]'), 'bold [1,2]'],
    [result('TEXT', ''), 'The result is empty'],
    [result('LOST', 'a set is not JSON'), 'its result was lost: a set is not JSON'],
    [result('BYTES', large), /^fe fe fe/],
  ];
  for (const [value, shown] of kinds) {
    await user.open('job', { id: await complete('kinds', 'x', value) });
    await user.sees(shown);
  }
  await user.sees('4 KiB not shown');
  const [download] = await Promise.all([
    page.waitForEvent('download'),
    user.click('Download result'),
  ]);
  assert.deepEqual(readFileSync(await download.path()), large);
  await user.click('Show more');
  await user.sees(/^[fe ]{61439}$/);
}

async function recordsLinkToWhatFollowed() {
  const queue = 'sms';
  await server.call('Holdfast/UpdateQueue', {
    queue: { name: queue, ...KEEP, dead_letter_queue: 'dead', retry_policy: { max_attempts: 1 } },
  });
  const repeat = /** @type {const} */ ({ dedup_key: 'k', on_repeat: 'ON_REPEAT_REPLACE' });
  const [old] = await server.enqueue(queue, ['old'], repeat);
  const [id] = await server.enqueue(queue, ['new'], repeat);
  await server.call('Holdfast/Release', {
    leases: await reserve(queue),
    mode: 'RELEASE_MODE_FAIL',
  });
  const [letter] = await server.readyJobs('dead', 1);
  await user.open('job', { id: old });
  await headingSays('replaced');
  await user.click(id, page.locator('.timeline'));
  await headingSays('dead letter');
  await user.click('dead');
  await user.click('See and filter them');
  await user.click(letter.id, page.locator('tbody'));
  await user.click(id, page.locator('dd'));
  await headingSays('dead letter');
}

async function movedAndExpiredJobsLeaveRecords() {
  const queue = 'offers';
  await server.call('Holdfast/UpdateQueue', {
    queue: { name: queue, ...KEEP, expiry_action: 'EXPIRY_ACTION_DELETE' },
  });
  const [moved] = await server.enqueue(queue, ['misplaced']);
  await server.cli('jobs', 'move', '--queue', queue, '--state=ready', '--to=archive');
  const [expired] = await server.enqueue(queue, ['stale'], { ttl: '0.001s' });
  await waitUntil(
    async () => (await server.call('Holdfast/GetQueue', { name: queue })).counts?.finished === '2',
  );
  /** @type {[string, string, string, RegExp][]} */
  const records = [
    ['Expired', expired, 'stale', /^Enqueued.*Expired/s],
    ['Moved', moved, 'misplaced', /^Enqueued.*Moved to archive/s],
  ];
  for (const [outcome, id, body, story] of records) {
    await user.open('queue', { queue, state: 'finished' });
    await user.field('Outcome').selectOption(outcome);
    await user.click('Filter');
    await user.sees('1 job of 2 examined');
    await user.sees(outcome.toLowerCase(), user.row(body));
    await user.click(id, user.row(body));
    await headingSays(outcome.toLowerCase());
    assert.match(await page.locator('.timeline').innerText(), story);
  }
  await user.click('archive', page.locator('.timeline'));
  await user.sees('archive', page.locator('h1'));
}

async function hiddenTabGivesUpItsWait() {
  const [id] = await server.enqueue('exports', ['x'], KEEP);
  const leases = await reserve('exports');
  await user.open('job', { id });
  await user.setHidden(true);
  const show = async () =>
    (await Promise.all([page.waitForRequest(/WaitForJob/), user.setHidden(false)]))[0];
  // On a slow machine, the wait can time out before the tab is hidden.
  await waitUntil(async () => {
    const wait = await show();
    await user.setHidden(true);
    return (await wait.response()) === null && wait.failure()?.errorText === 'net::ERR_ABORTED';
  });
  await server.call('Holdfast/Touch', { leases, progress: { text: 'while hidden' } });
  await show();
  await user.sees('while hidden');
  await server.call('Holdfast/Delete', { leases });
  await headingSays('done');
}

async function formsTakeTimes() {
  const year = new Date().getFullYear() + 2;
  await user.open('queues');
  await user.click('Enqueue');
  await user.fill({ Queue: 'later', 'Run at': 'noon', 'Keep finished for': '1h' });
  await user.click('Enqueue job');
  await user.sees('"noon" is not a time');
  await user.fill({ 'Run at': `${year}-01-31 09:00` });
  await user.confirm('Enqueue job');
  const job = await peek(await openedJob());
  // The node converts between its clocks, which takes a moment.
  assert(
    Math.abs(Date.parse(job.ready_time ?? '') - Date.UTC(year, 0, 31)) < 60_000,
    job.ready_time,
  );
  assert(job.keeps_record);

  await user.open('queue', { queue: 'later' });
  await user.click('Enqueue');
  await user.fill({ Delay: '9h', 'Max delay': '1h', 'Dedup key': 'k' });
  await user.click('Enqueue job');
  await user.sees('Max delay needs');
  await user.field('On a repeat').selectOption('Replace it');
  await user.confirm('Enqueue job');
  const { ready_time = '', create_time = '' } = await peek(await openedJob());
  assert.equal(Math.round((Date.parse(ready_time) - Date.parse(create_time)) / 60_000), 60);

  const id = { queue: 'later', name: 'weekly' };
  await user.open('schedules');
  await user.click('New schedule');
  await user.fill({ Name: id.name, Queue: id.queue, When: '@daily', Start: `${year}-01-31 09:00` });
  await user.sees('Only an interval');
  await user.fill({ When: 'every 7d', 'Time zone': 'Europe/Berlin' });
  await user.sees(`${year}-02-07 08:00`);
  await user.confirm('Save schedule');
  await user.click('Edit');
  await user.confirm('Save schedule');
  const { schedule } = await server.call('Schedules/GetSchedule', id);
  assert.equal(schedule?.timing?.start_time, `${year}-01-31T08:00:00Z`);
}

async function usersTextCannotChangeThePage() {
  const queue = 'odd';
  const mark = (/** @type {string} */ field) => `${field}<img src=x>\u202e\u2067${'W'.repeat(60)}`;
  const spec = { ...KEEP, attributes: { [mark('name')]: mark('value') }, dedup_key: mark('key') };
  const [id] = await server.enqueue(queue, [mark('body')], spec);
  await server.call('Holdfast/Release', {
    leases: await reserve(queue),
    mode: 'RELEASE_MODE_FAIL',
    delay: '0s',
    failure: { message: mark('message'), worker: mark('failer') },
  });
  await server.call('Holdfast/Delete', {
    leases: await reserve(queue),
    results: [result('TEXT', mark('result'))],
    worker: mark('worker'),
  });
  const [running] = await server.enqueue(queue, ['x']);
  await server.call('Holdfast/Touch', {
    leases: await reserve(queue),
    progress: { fraction: 0.5, text: mark('progress') },
  });
  await server.call('Holdfast/PauseQueue', { queue, reason: mark('reason') });
  /** @type {[string, Record<string, string>, string[]][]} */
  const views = [
    ['job', { id }, ['body', 'name', 'value', 'key', 'message', 'failer', 'result', 'worker']],
    ['job', { id: running }, ['progress']],
    ['queue', { queue, state: 'finished' }, ['reason', 'body', 'name', 'value', 'result']],
    ['queue', { queue, state: 'reserved' }, ['progress']],
    ['queue', { queue, tab: 'batches' }, []],
    ['find', { queue, text: mark('body') }, ['Find "body', 'value']],
    ['cluster', {}, []],
  ];
  await page.setViewportSize(PHONE);
  for (const [view, params, fields] of views) {
    await user.open(view, params);
    const text = (await page.locator('body').textContent()) ?? '';
    for (const field of fields)
      assert(
        text.includes(`${field}<img src=x>[U+202E][U+2067]`),
        `${view} lacks ${field}: ${text}`,
      );
    assert.doesNotMatch(text, /\p{Bidi_Control}/u);
    assert.equal(await page.locator('main img, [role=alert]').count(), 0, `${view}: ${text}`);
    const width = await page.evaluate(() => document.documentElement.scrollWidth);
    assert(width <= PHONE.width, `${view} is too wide`);
    for (const tab of await page.locator('nav [aria-current]').all()) {
      const box = await tab.boundingBox();
      assert(box && box.x >= 0 && box.x + box.width <= PHONE.width, `${view} hides its tab`);
    }
  }
  await page.setViewportSize(DESKTOP);
  await user.open('job', { id });
  assert.equal(await user.copy('Copy result'), mark('result'));

  const schedule = { queue, name: 'odd' };
  const body = Buffer.from(mark('body')).toString('base64');
  await server.call('Schedules/PutSchedule', {
    ...schedule,
    timing: { cron: '@yearly' },
    job: { body },
  });
  await user.open('schedule', schedule);
  await user.click('Edit');
  assert.equal(await user.field('Body').inputValue(), mark('body'));
  await user.confirm('Cancel');
}

async function queuePlotsWaitAndRunTime() {
  const queue = 'timed';
  await waitUntil(async () => {
    const { history } = await server.call('Manage/GetOverview', { queue, with_history: true });
    const times = history?.run_p50_seconds ?? [];
    if (times.length > 1 && times.some((seconds) => seconds >= 0)) return true;
    await complete(queue, 'x');
    return false;
  });
  await user.open('queue', { queue });
  for (const name of ['Wait time', 'Run time'])
    await page
      .getByRole('img', { name })
      .locator('path.accent')
      .first()
      .waitFor({ state: 'attached' });
  await user.sees(/● Done \d/);
  await user.open('overview');
  await user.sees('Done/min', page.locator('.tiles'));
  const labels = await page.locator('.tiles, .legend, thead').allTextContents();
  assert.doesNotMatch(labels.join(), /deleted/i);

  const drawn = await page.evaluate(async (path) => {
    const { chart } = await import(path);
    const values = [1, 2, -1, 0, -1];
    const times = values.map((_, i) => new Date(1000 * i).toISOString());
    const card = chart('Gaps', times, [{ name: 'Median', tone: 'accent', values }], String);
    const paths = [...card.querySelectorAll('path.accent')].map((each) => each.getAttribute('d'));
    return [card.querySelector('.legend').textContent, ...paths];
  }, `${server.url}console/parts/charts.js`);
  assert.deepEqual(drawn, ['● Median –', 'M0.0,50.0L25.0,0.0', 'M75.0,100.0h0']);
}

async function viewerCannotAct() {
  const queue = 'guarded';
  const done = await complete(queue, 'x', result('TEXT', 'private'));
  const [running] = await server.enqueue(queue, ['y']);
  await reserve(queue);
  const token = async (/** @type {string} */ name, /** @type {string} */ allow) =>
    (await server.call('Tokens/CreateToken', { name, allow: [allow] })).secret;
  server.token = await token('root', 'admin');
  const secret = await token('viewer', `inspect:${queue}`);
  await user.open('job', { id: done });
  await server.kill();
  await server.start('--auth=required');
  await page.reload();
  await user.fill({ Token: secret });
  await page.keyboard.press('Enter');
  await user.sees('private');
  /** @type {[string, Record<string, string>, string, string | RegExp][]} */
  const attempts = [
    ['job', { id: done }, 'Run again', `Enqueue a copy in ${queue}`],
    ['job', { id: running }, 'Cancel job', `Cancel job ${running} of ${queue}`],
    ['queue', { queue, state: 'finished' }, 'Turn on history', 'Turn on history'],
    ['queue', { queue, state: 'finished' }, 'Purge all records', 'Purge 1 record'],
  ];
  const dialog = page.locator('dialog');
  for (const [view, params, action, confirm] of attempts) {
    await user.open(view, params);
    await user.click(action);
    if (action.startsWith('Purge')) await user.fill({ "Type the queue's name to confirm": queue });
    await user.click(confirm, dialog);
    await user.sees('manage', dialog.getByRole('alert'));
    await user.confirm(/^(Cancel|Keep running)$/);
  }
  const { counts } = await server.call('Holdfast/GetQueue', { name: queue });
  assert.deepEqual([counts?.ready, counts?.reserved, counts?.finished], ['0', '1', '1']);
}

async function failureShowsItsLog() {
  const queue = 'logged';
  const markup = `<img src=x onerror="alert('x')">`;
  const [id] = await server.enqueue(queue, ['x']);
  const lines = Array.from({ length: 90 }, (_, i) => `line ${i}`);
  const log = [...lines, `${markup}\u202e${'W'.repeat(300)}`].join('\n');
  for (const stack of [
    'Log:\nfirst try',
    `at resize\n\nLast progress: 40% ${markup}\nLog:\n${log}`,
    'at upload',
  ]) {
    await server.call('Holdfast/Bury', { leases: await reserve(queue), failure: { stack } });
    await server.call('Holdfast/KickJobs', { job_ids: [id] });
  }
  await page.setViewportSize(PHONE);
  await user.open('job', { id });
  const card = page.locator('.card', { has: page.locator('h2:text-is("Log")') });
  await user.sees('Of failed attempt', card);
  await user.sees(`Last progress: 40% ${markup}`, card);
  assert.equal(await card.locator('pre').textContent(), log.replace('\u202e', '[U+202E]'));
  const blocks = await page.locator('.timeline details').allTextContents();
  assert.deepEqual(
    blocks.map((text) => text.slice(0, 16)),
    ['Logfirst try', 'Stackat resize', 'LogLast progress', 'Stackat upload'],
  );
  assert.equal(await page.locator('main img').count(), 0);
  assert(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth));
  await page.setViewportSize(DESKTOP);
}

async function keyOpensItsJob() {
  const queue = 'eu/invoices';
  const key = 'no=17 <img src=x> &#';
  const [id] = await server.enqueue(queue, ['x'], {
    dedup_key: key,
    dedup_scope: 'DEDUP_SCOPE_DONE',
  });
  await reserve(queue);
  await user.open('overview');
  await user.find(` ${queue}  key: ${key} `);
  assert.equal(await openedJob(), id);
  await page.goBack();
  await page.waitForURL(/overview$/);
  await user.find(`key:${key}`);
  await page.keyboard.type(`${queue}\n`);
  assert.equal(await openedJob(), id);
  await user.open('queue', { queue });
  await user.find(key);
  await user.sees(`Job ${id} has this dedup key.`);

  await user.open('queue', { queue });
  await user.click('Find by key');
  await user.fill({ 'Dedup key': ` ${key} ` });
  await user.click('Open job');
  await user.click('Cancel job');
  await user.confirm(`Cancel job ${id} of ${queue}`);
  await headingSays('cancelled');
  await user.find(`${queue} key:${key}`);
  await user.sees(`No job in ${queue} has the key "${key}".`);
  await user.sees('only while the queue remembers it');

  // The window outlasts the job, so the key leads to its record.
  const done = await complete(queue, 'x', undefined, { dedup_key: '17' });
  await user.find('key:17');
  assert.equal(await openedJob(), done);
  await user.open('find', { queue, text: 'k'.repeat(256) });
  await user.click('Look it up as a dedup key');
  await user.sees('255', page.getByRole('alert'));
}

// The tests share one node. The last locks it.
describe("the console's story of a job", () => {
  // The graphs take their first samples while the other tests run.
  before(() => complete('timed', 'x'));
  afterEach(() => assert.deepEqual(user.errors.splice(0), []));
  after(() => Promise.all([browser.close(), server.kill()]));

  it('follows a job from its progress to its result, and runs it again', pageFollowsAJobToItsEnd);
  it('cancels a running job, which leaves a record', cancelLeavesARecord);
  it('says how to turn on history, and turns it on', pagesSayHowToTurnHistoryOn);
  it('lists, filters, searches, reruns and purges records', finishedTabListsRecords);
  it('shows results of every kind, and cuts a large one', resultsOfEveryKind);
  it('links to a successor, a target queue and an origin', recordsLinkToWhatFollowed);
  it('shows the records of moved and expired jobs', movedAndExpiredJobsLeaveRecords);
  it('gives up its wait in a hidden tab, and resumes when shown', hiddenTabGivesUpItsWait);
  it('takes a time to run at, a longest delay and the start of a schedule', formsTakeTimes);
  it(
    "keeps users' text harmless, and the current tab visible on a phone",
    usersTextCannotChangeThePage,
  );
  it("shows a failure's log apart from its stack, as text", failureShowsItsLog);
  it('opens a job by its dedup key, and explains a miss', keyOpensItsJob);
  it('plots wait time and run time, with gaps', queuePlotsWaitAndRunTime);
  it('shows why a viewer may not cancel, rerun or purge', viewerCannotAct);
});
