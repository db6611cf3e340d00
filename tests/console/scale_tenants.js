// Fills a node with groups and workflows, and times the views that list them. It fails if the
// median of a view is above a second, or if a view does not say that it shows only a part.
//
//   HOLDFAST_BIN=PROGRAM node tests/console/scale_tenants.js

import assert from 'node:assert/strict';
import { parseArgs } from 'node:util';
import { href } from '../../console/web/lib/route.js';
import { launch, timeView, Visitor } from './browser.js';
import { Server } from './server.js';

const { values: flags } = parseArgs({
  options: {
    groups: { type: 'string', default: '100000' },
    workflows: { type: 'string', default: '100000' },
    queues: { type: 'string', default: '10' },
  },
});
const [groups, workflows, queues] = [flags.groups, flags.workflows, flags.queues].map(Number);
assert(groups >= 10_000 && workflows >= 10_000 && queues > 0, 'counts must be at least 10000');

const GOAL_MS = 1000;
const ROUNDS = 5;
const CHUNK = 100;

const server = await new Server().start();

async function addGroups() {
  for (let first = 0; first < groups; first += CHUNK) {
    const jobs = Array.from({ length: CHUNK }, (_, i) => ({ group: `tenant-${first + i}` }));
    const queue = `mail-${(first / CHUNK) % queues}`;
    await server.call('Holdfast/Enqueue', { queue, jobs: [...jobs, { group: 'largest' }] });
  }
}

/** Of each hundred, one fails, one runs, and the others wait for a message. Returns the last id. */
async function addWorkflows() {
  /** @type {Api.Request<Api.Step>[]} */
  const steps = [{ kind: 'STEP_KIND_VALUE', name: 'notify' }];
  /** @type {(job: Api.Job, i: number) => Promise<unknown>} */
  const advance = ({ lease }, i) => {
    if (i === 0) return server.call('Holdfast/AddSteps', { lease, steps });
    /** @type {Api.Request<Api.CompleteRequest>} */
    const end =
      i === 1
        ? { mode: 'COMPLETE_MODE_BURY', failure: { message: 'declined' } }
        : { mode: 'COMPLETE_MODE_SUSPEND', wait: { wake_after: 1 } };
    return server.call('Holdfast/Complete', { lease, steps, ...end });
  };
  let id = '';
  for (let first = 0; first < workflows; first += CHUNK) {
    const queue = `orders-${(first / CHUNK) % queues}`;
    await server.enqueue(queue, Array(CHUNK).fill('{}'));
    const request = { queues: [queue], max_jobs: CHUNK, lease: '3600s', knows_waits: true };
    const { jobs } = await server.call('Holdfast/Reserve', request);
    assert.equal(jobs.length, CHUNK);
    await Promise.all(jobs.map(advance));
    id = jobs[CHUNK - 1].id;
  }
  return id;
}

await addGroups();
const id = await addWorkflows();
const [TOP, PART, PAGE] = ['Only the top 50', 'This is only a part', 'Next page'];
/** @type {[string, string, string][]} A name, a URL, and a text that the view must show. */
const views = [
  ['groups by size', href('groups'), 'largest'],
  ['groups by age', href('groups', { order: 'age' }), TOP],
  ['groups by name', href('groups', { order: 'name' }), PAGE],
  ['groups that wait', href('groups', { waiting: '1' }), 'No '],
  [
    "one queue's groups by size",
    href('queue', { queue: 'mail-0', tab: 'groups', order: 'backlog' }),
    TOP,
  ],
  ['one group in all queues', href('group', { name: 'largest' }), 'Pause in all queues'],
  ['a search for a group', href('find', { text: 'largest' }), 'Pause in all queues'],
  ['all workflows', href('workflows'), PART],
  ['running workflows', href('workflows', { state: 'running' }), PART],
  ['waiting workflows', href('workflows', { state: 'waiting' }), PART],
  ['failed workflows', href('workflows', { state: 'failed' }), PART],
  ["one queue's workflows", href('workflows', { queue: 'orders-0' }), PAGE],
  ['a timeline', href('workflow', { id, tab: 'timeline' }), 'The axis covers'],
  ['the overview', href('overview'), 'Queues, worst first'],
];

const browser = await launch();
try {
  const user = await Visitor.arrive(browser, server.url);
  console.log(`${groups} groups and ${workflows} workflows, each in ${queues} queues\n`);
  console.log("| view | median, ms | slowest, ms | node's CPU, ms | compared all |");
  console.log('| --- | --- | --- | --- | --- |');
  for (const [name, hash, text] of views) {
    const times = [];
    const cpuBefore = server.cpuMs();
    for (let round = 0; round < ROUNDS; ++round) {
      await user.open('tasks');
      times.push(await user.page.evaluate(timeView, hash));
    }
    const cpu = Math.round((server.cpuMs() - cpuBefore) / ROUNDS);
    const shown = await user.page.locator('main').innerText();
    assert(shown.includes(text), `${name} lacks "${text}": ${shown.slice(0, 500)}`);
    assert.deepEqual(
      [...user.errors, ...(await user.page.getByRole('alert').allTextContents())],
      [],
    );
    const pages = times.map(({ page }) => Math.round(page)).sort((a, b) => a - b);
    const median = pages[Math.floor(ROUNDS / 2)];
    const all = /by (size|age)/.test(name) ? (shown.includes('to compare') ? 'no' : 'yes') : '';
    console.log(`| ${name} | ${median} | ${pages.at(-1)} | ${cpu} | ${all} |`);
    if (median > GOAL_MS) process.exitCode = 1;
  }
} finally {
  await browser.close();
  server.discard();
}
