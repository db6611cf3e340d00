// Fills a node, then times each view and action, takes screenshots, and compares the node's CPU
// time with one open page and with many.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { DESKTOP, launch, PHONE, Visitor } from './browser.js';
import { waitUntil } from '../harness/harness.mjs';
import { Server } from './server.js';

const { values: flags } = parseArgs({
  options: {
    queues: { type: 'string', default: '50000' },
    failed: { type: 'string', default: '1000000' },
    pages: { type: 'string', default: '20' },
    seconds: { type: 'string', default: '60' },
    out: { type: 'string', default: 'dist/console' },
  },
});
const [queues, failed, pages, seconds] = [
  flags.queues,
  flags.failed,
  flags.pages,
  flags.seconds,
].map(Number);
assert(
  queues > 0 && failed >= 1000 && pages > 0 && seconds > 0,
  'counts must be positive, and --failed at least 1000',
);

const ERRORS = [
  ['SmtpTimeout', 'smtp.example.com did not answer within N ms'],
  ['MailboxFull', 'the mailbox of user N is over its quota'],
  ['SmtpTimeout', 'smtp.example.com did not answer within N ms'],
  ['TemplateError', 'missing variable "first_name" in template N'],
];

const [server, browser] = await Promise.all([new Server().start(), launch()]);
const user = await Visitor.arrive(browser, server.url);

/**
 * @param {number} first
 * @param {number} length
 */
function bodies(first, length) {
  return Array.from({ length }, (_, i) =>
    JSON.stringify({ to: `user${first + i}@example.com`, template: 'welcome' }),
  );
}

async function fill() {
  await server.shell(
    `holdfast bench enqueue --queue tenant --queues ${queues} --jobs ${queues} --seconds 0`,
  );
  const size = Math.min(1000, Math.floor(failed / 8));
  for (let done = 0; done < failed; done += size) {
    const [type, message] = ERRORS[(done / size) % ERRORS.length];
    const failure = {
      type,
      message: message.replace('N', String(3000 + done)),
      worker: 'mailer-1:812',
      stack: 'at send (mailer.js:41)',
    };
    await server.fail('mail', bodies(done, Math.min(size, failed - done)), failure, {
      attributes: { region: 'eu' },
    });
  }
  for (const queue of ['billing', 'thumbnails', 'webhooks']) {
    await server.enqueue(queue, bodies(0, 40 * queue.length));
    await server.call('Holdfast/Reserve', {
      queues: [queue],
      max_jobs: 4,
      lease: '3600s',
      worker: { name: `${queue}-1:4711`, version: '2.4.0' },
    });
  }
  await server.shell('holdfast pause billing --for 2h --reason "ledger migration"');
  await server.shell('holdfast queue set webhooks --max-rate 100/s');
  await server.shell(
    'holdfast schedule set nightly --queue reports --cron "0 3 * * *" --time-zone Europe/Berlin sales',
  );
  await server.sampled('reports');
  await waitUntil(
    async () =>
      (await server.call('Manage/GetOverview', { with_history: true })).history?.ready[1] !==
      undefined,
  );
}

/**
 * Times an action until the page has drawn its result, and takes a screenshot.
 * @param {string} name
 * @param {() => Promise<unknown>} action
 */
async function step(name, action) {
  const start = performance.now();
  await action();
  await user.loaded();
  console.log(`| ${name} | ${Math.round(performance.now() - start)} |`);
  assert.deepEqual([...user.errors, ...(await user.page.getByRole('alert').allTextContents())], []);
  await user.page.screenshot({ path: join(String(flags.out), `${name.replaceAll(' ', '-')}.png`) });
}

async function tourViews() {
  await step('overview', () => user.open('overview'));
  const paint = await user.page.evaluate(
    () => performance.getEntriesByName('first-contentful-paint')[0].startTime,
  );
  console.log(`| first paint | ${Math.round(paint)} |`);
  await step('queues', () => user.click('Queues'));
  await step('sort queues', () => user.click('Ready'));
  await step('filter queues', () =>
    user.fill({ 'Filter by name': 'mail' }).then(() => user.sees('1 of 1 queue')),
  );
  await step('queue', () => user.click('mail'));
  await step('options', () => user.click('Edit options').then(() => user.sees('Save options')));
  await user.confirm('Cancel');
  await step('jobs', () => user.click(/^Buried/));
  await step('next page', () => user.click('Next page →'));
  await step('find', () => user.find(`user${failed - 1}@`));
  await step('job', () => user.click(/^\d+$/));
  await step('retry one job', () =>
    user.click('Retry').then(() => user.sees('Waiting for a worker')),
  );
  for (const view of ['Workers', 'Cluster', 'Schedules'])
    await step(view.toLowerCase(), () => user.click(view));
  await step('schedule', () => user.click('nightly'));
}

async function tourActions() {
  await step('failures', () => user.click('Failures'));
  await step('first count of a group', () =>
    user.click('Retry', user.row('SmtpTimeout')).then(() => user.sees(/^Retry .* of mail/)),
  );
  await step('full count of a group', () => user.sees(/^Retry [\d,]+ jobs of mail/));
  await user.fill({ 'Jobs per second': String(Math.ceil(failed / 200)) });
  await step('start a task', () => user.confirm(/^Retry/));
  await step('tasks', () => user.click('Tasks'));
  await step('cancel a task', () => user.click('Cancel task').then(() => user.sees('cancelled')));
  await user.open('queue', { queue: 'mail' });
  await step('pause', () => user.click('Pause').then(() => user.confirm('Pause mail')));
  await step('resume', () => user.click('Resume').then(() => user.sees('Resumed mail')));
}

async function tourLooks() {
  await user.page.reload();
  await user.page.emulateMedia({ colorScheme: 'dark' });
  await step('overview in dark mode', () => user.open('overview'));
  await user.page.setViewportSize(PHONE);
  for (const view of ['queues', 'failures'])
    await step(`${view} on a phone`, () => user.open(view));
  await user.page.setViewportSize(DESKTOP);
  await step('login', () => user.click('Log in'));
}

async function compareOpenPages() {
  const context = user.page.context();
  await user.page.close();
  console.log("\n| open pages | requests | node's CPU, % of a core |\n| --- | --- | --- |");
  let requests = 0;
  context.on('request', () => ++requests);
  for (const count of [0, 1, pages]) {
    while (context.pages().length < count)
      await new Visitor(await context.newPage(), server.url).open('overview');
    const before = server.cpuMs();
    requests = 0;
    await pause(seconds * 1000);
    console.log(
      `| ${count} | ${requests} | ${((server.cpuMs() - before) / seconds / 10).toFixed(2)} |`,
    );
  }
}

try {
  await fill();
  console.log(
    `${queues} queues, ${failed} failed jobs. Screenshots: ${flags.out}\n\n| step | ms |\n| --- | --- |`,
  );
  await tourViews();
  await tourActions();
  await tourLooks();
  await compareOpenPages();
} finally {
  await Promise.all([browser.close(), server.kill()]);
}
