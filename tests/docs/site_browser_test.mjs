// The built site in $SITE, as Chromium shows it from file://. tests/docs/site runs this.

import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { DESKTOP, launch } from '../console/browser.js';
import { PATIENCE_MS } from '../harness/harness.mjs';

const { SITE, WITH_LIBRARIES } = process.env;
const url = (path) => pathToFileURL(join(SITE, path)).href;

// The pages that the last release names in messages, comments, alerts and charts, and what a
// reader who follows them looks for.
const NAMED_BY_RELEASES = {
  apply: 'holdfast export',
  autoscaling: 'demand',
  backup: 'restore',
  celery: 'broker',
  cli: 'exit code',
  clients: 'typed JSON',
  concepts: 'lease',
  disasters: 'standby',
  django: 'OPTIONS',
  'errors-and-limits': 'JOB_NOT_FOUND',
  'follow-ups': 'batch',
  go: 'Worker',
  groups: 'turns',
  history: 'progress',
  http: '/v1/',
  'identity-providers': 'JWT',
  install: 'package',
  'internals/adding': 'command',
  'internals/frontend': 'gRPC',
  'internals/raft_scripts': 'script',
  'internals/replication': 'Raft',
  ironmq: 'IronMQ',
  java: 'HoldfastException',
  kubernetes: 'members',
  'leader-hints': 'header',
  monitoring: 'alert',
  node: 'Worker',
  operations: 'members',
  production: 'cluster',
  push: 'secret',
  python: 'Worker',
  'queue-options': 'max_jobs',
  'reference/alerts': 'alert',
  'reference/clients': 'typed JSON',
  'reference/connections': 'endpoint',
  'reference/install': 'package',
  'reference/warnings': 'delay_beyond_ttl',
  'reference/workflows': 'The protocol',
  scaling: 'shard',
  schedules: 'cron',
  security: 'token',
  settings: 'listen',
  sqs: 'SQS',
  tls: 'plaintext',
  topics: 'filter',
  transactions: 'relay',
  troubleshooting: 'disk',
  warnings: 'silence',
  workflows: 'batch',
};

// Each query must have this page among its first three results.
const SEARCHES = {
  'retry five times': 'retries',
  'one job at a time for each customer': 'groups',
  'replace a dead node': 'operations',
  cron: 'schedules',
  max_attempts: 'retries',
  '--max-attempts': 'retries',
};

// Each query must have this page, or this section of a page, as its first result.
const BEST_RESULTS = {
  'why is my job not running': 'waiting.html',
  'job stuck': 'waiting.html',
  'wait for job result': 'history.html#wait-for-a-result',
  'reschedule a job': 'enqueue.html#reschedule-a-job-or-change-its-delay',
  'position in queue': 'waiting.html#find-a-jobs-position-in-its-queue',
  'worker memory leak': 'workers.html#restart-a-worker-that-leaks-memory',
  'pull or push': 'workers.html#do-workers-pull-jobs-or-does-the-server-push-them',
};

let browser;
before(async () => (browser = await launch()));
after(() => browser.close());

/** Opens a page. The test fails if a request leaves the site, or if a script fails. */
async function withPage(path, options, use) {
  const context = await browser.newContext({ viewport: DESKTOP, ...options });
  context.setDefaultTimeout(PATIENCE_MS);
  const problems = [];
  context.on('request', (one) => /^(file|data):/.test(one.url()) || problems.push(one.url()));
  context.on('weberror', (error) => problems.push(error.error().message));
  const page = await context.newPage();
  await page.goto(url(path));
  await use(page);
  await context.close();
  assert.deepEqual(problems, []);
}

test('the pages that released programs name are still there', () => {
  const lacking = Object.entries(NAMED_BY_RELEASES).filter(([name, word]) => {
    const html = readFileSync(join(SITE, `docs/${name}.html`), 'utf8');
    const text = /<article.*<\/article>/s.exec(html)[0].replace(/<[^>]*>/g, '');
    return !text.toLowerCase().includes(word.toLowerCase());
  });
  assert.deepEqual(lacking, []);
  assert.match(readFileSync('docs/openapi.json', 'utf8'), /"openapi"/);
});

// Returns the results, one for each page.
async function search(page, query) {
  await page.getByRole('textbox', { name: 'Search' }).fill(query);
  await page.keyboard.press('End');
  const results = page.locator('.md-search-result__item');
  await results.first().waitFor();
  return results;
}

for (const [query, name] of Object.entries(SEARCHES)) {
  test(`a search for "${query}" leads to ${name}.md`, () =>
    withPage('index.html', {}, async (page) => {
      const results = (await search(page, query)).locator('> a:first-child');
      const links = await results.evaluateAll((all) => all.map((link) => link.pathname));
      const rank = links.findIndex((link) => link.endsWith(`/docs/${name}.html`));
      assert.ok(rank >= 0 && rank < 3, links.join('\n'));
      await results.nth(rank).click();
      await page.waitForURL(new RegExp(`/docs/${name}.html`));
    }));
}

for (const [query, location] of Object.entries(BEST_RESULTS)) {
  test(`a search for "${query}" puts ${location} first`, () =>
    withPage('index.html', {}, async (page) => {
      // A result links to its page, and then to its best section if that beats the introduction.
      const links = (await search(page, query)).first().locator('> a');
      assert.equal(await links.last().evaluate((link) => link.href), url('docs/') + location);
    }));
}

test('a common word does not add results to a search', () =>
  withPage('index.html', {}, async (page) => {
    await search(page, 'stuck job');
    const count = parseInt(await page.locator('.md-search-result__meta').innerText());
    assert.ok(count < 40, `${count} pages match`);
  }));

test('the search leaves out internals, decisions and the changelog', () => {
  const { docs } = JSON.parse(readFileSync(join(SITE, 'search/search_index.json'), 'utf8'));
  assert.ok(!docs.some(({ location }) => /internals\/|adr\/|CHANGELOG/.test(location)));
});

test('the chosen language stays on the next page, and its program can be copied', () =>
  withPage('docs/retries.html', {}, async (page) => {
    const program = page.locator('.tabbed-block:visible').first();
    assert.match(await program.innerText(), /^# \w+\.py/);
    await page.locator('.tabbed-labels').first().getByText('Go', { exact: true }).click();
    await program.getByText('package').first().waitFor();
    await page.goto(url('docs/schedules.html'));
    assert.match(await program.innerText(), /^\/\/ \w+\.go/);
    await program.getByTitle('Copy to clipboard').click();
    await page.getByText('Copied to clipboard').first().waitFor();
  }));

test('the copy of a session has only its commands', () =>
  withPage('docs/queue-options.html', { permissions: ['clipboard-read'] }, async (page) => {
    await page.locator('.highlight:has(.gp)').getByTitle('Copy to clipboard').first().click();
    const copied = await page.evaluate(() => navigator.clipboard.readText());
    assert.match(copied, /^(holdfast .*\n*)+$/);
  }));

// Scripts would take most of the time, so only the second test has them.
const PHONE = { width: 390, height: 800 };
const isTooWide = (page) => page.evaluate('document.documentElement.scrollWidth > 390');

test('no page scrolls sideways on a phone', () =>
  withPage('index.html', { viewport: PHONE, javaScriptEnabled: false }, async (page) => {
    const paths = ['docs', 'docs/reference', 'docs/reference/api'].flatMap((folder) =>
      readdirSync(join(SITE, folder)).map((name) => `${folder}/${name}`),
    );
    const wide = [];
    for (const path of ['index.html', ...paths.filter((one) => one.endsWith('.html'))]) {
      await page.goto(url(path));
      if (await isTooWide(page)) wide.push(path);
    }
    assert.deepEqual(wide, []);
  }));

test('a wide table fits on a phone, and the menu leads to other pages', () =>
  withPage('docs/queue-options.html', { viewport: PHONE }, async (page) => {
    assert.equal(await isTooWide(page), false);
    await page.locator('.md-header label[for="__drawer"]').click();
    await page.locator('.md-sidebar--primary').getByRole('link', { name: 'Job fields' }).click();
    await page.waitForURL(/job-fields.html/);
  }));

for (const colorScheme of ['light', 'dark']) {
  test(`the site is ${colorScheme} if the system is, and the reader can switch`, () =>
    withPage('index.html', { colorScheme }, async (page) => {
      const isDark = () =>
        page.evaluate(() => getComputedStyle(document.body).backgroundColor.match(/\d+/)[0] < 80);
      assert.equal(await isDark(), colorScheme === 'dark');
      await page.locator('label[title^="Switch to"]:visible').click();
      assert.equal(await isDark(), colorScheme !== 'dark');
    }));
}

// In the order of the page, a name that each reference must show. The first one is inherited.
const NAMES = ['update_queue', 'TemporaryNode', 'EnqueueAndWait', 'RecurringJob', 'JobHandle'];
for (const [index, name] of WITH_LIBRARIES ? NAMES.entries() : []) {
  test(`the reference with ${name} opens without a network`, () =>
    withPage('docs/reference/libraries.html', {}, async (page) => {
      await page.getByRole('link', { name: 'Open the reference' }).nth(index).click();
      await page.getByText(name).locator('visible=true').first().waitFor();
      await page.waitForLoadState();
    }));
}
