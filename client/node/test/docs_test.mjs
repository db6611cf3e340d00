// The programs of the documentation run, and the pages quote them as they are.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { after, before, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Client } from '../dist/index.mjs';
import { all, startCluster, until } from './support/cluster.mjs';

const PACKAGE = join(dirname(fileURLToPath(import.meta.url)), '..');
const EXAMPLES = join(PACKAGE, 'examples');
const PAGES = ['README.md', '../../docs/node.md'].map((page) => join(PACKAGE, page));

// Prints each span.
const TRACING = `
  import { ConsoleSpanExporter, NodeTracerProvider, SimpleSpanProcessor } from '@opentelemetry/sdk-trace-node';
  const spanProcessors = [new SimpleSpanProcessor(new ConsoleSpanExporter())];
  new NodeTracerProvider({ spanProcessors }).register();
`;

let cluster;
let client;

before(async () => {
  cluster = await startCluster();
  client = new Client(cluster.endpoints);
});

after(async () => {
  await client.close();
  await cluster.stop();
});

/** Runs an example to its end, or until `enough` of its lines: then ends it as a deploy does. */
async function run(name, enough, flags = []) {
  const text = readFileSync(join(EXAMPLES, name), 'utf8');
  // Inside of the package, so that the package's name leads to it.
  const file = join(EXAMPLES, `.${name}`);
  writeFileSync(file, text.replaceAll('127.0.0.1:7400', cluster.endpoints[0]));
  const lines = [];
  try {
    // Unset, or a test inside of this one would report to it in a format of its own.
    const env = { ...process.env, NODE_TEST_CONTEXT: undefined, HOLDFAST_WARNINGS: 'error' };
    const stdio = ['ignore', 'pipe', 'pipe'];
    const program = spawn(process.execPath, [...flags, file], { env, stdio });
    let errors = '';
    program.stderr.on('data', (chunk) => (errors += chunk));
    const ended = new Promise((resolve) => program.once('close', resolve));
    createInterface({ input: program.stdout }).on('line', (line) => lines.push(line));
    await until(() => program.exitCode !== null || enough(lines));
    program.kill('SIGTERM');
    assert.equal(await ended, 0, errors);
    assert.doesNotMatch(errors, /holdfast: warning: /);
  } finally {
    rmSync(file);
  }
  return lines;
}

test('mail.mjs sends its mail and stops when it is told to', async () => {
  assert.deepEqual(await run('mail.mjs', (lines) => lines.length > 0), ['to anna']);
});

test('outcomes.mjs does with each job what its comments say', async () => {
  const kinds = ['unknown', 'early', 'busy', 'fine'];
  await client.enqueueMany(
    'reports',
    kinds.map((kind) => ({ kind, pages: 2 })),
  );
  const settled = async () => {
    const { counts } = await client.getQueue('reports');
    return counts.buried === 1 && counts.delayed === 2 && counts.totalDeleted === 1;
  };
  assert.deepEqual(await run('outcomes.mjs', settled), ['page 1', 'page 2']);
});

test('features.mjs saves its schedule and its rate', async () => {
  await run('features.mjs', () => false);
  assert.equal((await client.getSchedule('backups', 'nightly')).timeZone, 'Europe/Berlin');
  assert.equal((await client.getQueue('sync')).maxRate.burst, 20);
});

test('groups.mjs holds one tenant, and keeps the order of the other', async () => {
  const held = async () =>
    (await all(client.listGroups('webhooks'))).some(({ wait }) => ['retry', 'hold'].includes(wait));
  const lines = await run('groups.mjs', (printed) => printed.length === 2 && held());
  assert.deepEqual(lines.slice(0, 2), ['tenant-42 200', 'tenant-42 204']);
  assert.match(lines[2], /^tenant-7 waits: (retry|hold)/);
});

test('invoices.mjs adds each invoice once, and renders it in a child process', async () => {
  const lines = await run('invoices.mjs', (printed) => printed.length === 3);
  const due = [17, 18].map((id) => `invoice ${id} is due in 2027`);
  assert.deepEqual(lines.sort(), ['1 was already there', ...due]);
});

test('pipeline.mjs takes an order through its steps', async () => {
  const lines = await run('pipeline.mjs', (printed) => printed.length === 2);
  assert.deepEqual(lines, ['charged 17', 'shipped 17']);
  await until(async () => (await all(client.listQueues('surveys')))[0]?.counts.delayed === 1);
});

test('fan_out.mjs has one summary after 500 rows, in 15 lines', async () => {
  const lines = await run('fan_out.mjs', (printed) => printed.length > 500);
  assert.deepEqual(lines.slice(500), ['500 of 500 rows are done']);
  assert.ok(readFileSync(join(EXAMPLES, 'fan_out.mjs'), 'utf8').trim().split('\n').length <= 15);
});

test('dead_letters.mjs finds its failed job', async () => {
  const arrived = async () => (await all(client.listQueues('sms.dead')))[0]?.counts.ready === 1;
  assert.deepEqual(await run('dead_letters.mjs', arrived), ['from sms after: the gateway is down']);
});

test('send_back.mjs sends back the letter of one tenant', async () => {
  await client.updateQueue('orders', {
    deadLetterQueue: 'orders.dead',
    retryPolicy: { maxAttempts: 1 },
  });
  for (const group of ['tenant-42', 'tenant-7']) {
    await client.enqueue('orders', {}, { group });
    await client.release((await client.reserve('orders'))[0], { failed: true });
  }
  await until(async () => (await all(client.listQueues('orders.dead')))[0]?.counts.ready === 2);
  assert.deepEqual(await run('send_back.mjs', () => false), ['sent back 1']);
});

test('results.mjs gets its total, and finds the record', async () => {
  assert.match((await run('results.mjs', () => false)).join(), /^total 6,\d+ was done by \S+ at /);
});

test('many_jobs.mjs indexes two pages in one call, and buries the third', async () => {
  const buried = async () => (await all(client.listQueues('pages')))[0]?.counts.buried === 1;
  assert.deepEqual(await run('many_jobs.mjs', buried), ['indexed 2']);
});

test('controls.mjs cancels its job, and keeps the limit of one tenant', async () => {
  assert.deepEqual(await run('controls.mjs', () => false), ['delayed true', 'tenant-42 20']);
});

test('own_slots.mjs runs the jobs of all its queues', async () => {
  const lines = await run('own_slots.mjs', (printed) => printed.length === 2);
  assert.deepEqual(lines.sort(), ['receipts anna', 'uploads cat.mp4']);
});

test('video.mjs publishes both sizes', async () => {
  assert.deepEqual(await run('video.mjs', () => false), ['published 480-cat.mp4 and 720-cat.mp4']);
});

test('sign_up_test.mjs passes', async () => {
  const lines = await run('sign_up_test.mjs', () => false, ['--test-reporter=tap']);
  assert.ok(lines.includes('# pass 2'));
});

test('tracing.mjs continues the trace of the producer', async () => {
  const setup = join(PACKAGE, '.tracing_setup.mjs');
  writeFileSync(setup, TRACING);
  const [traceId, spanId] = ['0af7651916cd43dd8448eb211c80319c', 'b7ad6b7169203331'];
  const attributes = { traceparent: `00-${traceId}-${spanId}-01` };
  await client.enqueue('mail', {}, { attributes });
  const ended = (lines) => lines.some((line) => line.includes('links'));
  const printed = (await run('tracing.mjs', ended, ['--import', setup])).join('\n');
  rmSync(setup);
  assert.match(printed, new RegExp(`traceId: '${traceId}'`));
  assert.match(printed, new RegExp(`spanId: '${spanId}'`));
  assert.match(printed, /name: 'process mail'/);
});

test('the page states the lowest versions of the dependencies', () => {
  const { dependencies } = JSON.parse(readFileSync(join(PACKAGE, 'package.json'), 'utf8'));
  const page = readFileSync(PAGES[1], 'utf8');
  for (const [name, range] of Object.entries(dependencies)) {
    assert.ok(page.includes(`\`${name}\` ${range.replace('^', '')}`), `${name} ${range}`);
  }
});

test('every piece of code on the pages is that of an example', () => {
  const examples = readdirSync(EXAMPLES)
    .filter((name) => name !== 'workflows')
    .map((name) => readFileSync(join(EXAMPLES, name), 'utf8'));
  let pieces = 0;
  for (const page of PAGES) {
    for (const [, code] of readFileSync(page, 'utf8').matchAll(/```[jt]s\n(.*?)```/gs)) {
      pieces += 1;
      assert.ok(
        examples.some((example) => example.includes(code)),
        `${page}: no example has this:\n${code}`,
      );
    }
  }
  assert.ok(pieces >= 5);
});
