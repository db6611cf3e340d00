// Takes the manual's screenshots, of a node with made-up jobs. It needs about three minutes.
//
//   HOLDFAST_BIN=PROGRAM node tests/console/screenshots.js

import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { launch, Visitor } from './browser.js';
import { Server } from './server.js';

const WIDTH = 1280;
const MARGIN = 20;
// The graphs get a point every 10 s.
const TRAFFIC_S = 150;

const server = await new Server().start();

/**
 * @param {number} count
 * @param {(index: number) => object} data
 */
function bodies(count, data = (index) => ({ to: `user${index}@example.com` })) {
  return Array.from({ length: count }, (_, index) => JSON.stringify(data(index)));
}

/** @param {string} queue */
async function reserve(queue, count = 1, name = `${queue}-1:812`) {
  const request = { queues: [queue], max_jobs: count, lease: '600s', worker: { name } };
  const { jobs } = await server.call('Holdfast/Reserve', request);
  return jobs.map(({ lease }) => lease);
}

async function addFailures() {
  const errors = [
    { count: 140, type: 'SMTPError', message: '421 4.7.0 too many connections, try again later' },
    { count: 37, type: 'Timeout', message: 'no response from smtp.example.com after 30 s' },
    { count: 6, type: 'ValueError', message: 'invalid address' },
  ];
  for (const { count, ...error } of errors) await server.fail('mail', bodies(count), error);
}

async function addTraffic() {
  await server.enqueue('billing', bodies(310));
  await server.shell('holdfast pause billing --for 2h --reason "ledger migration"');
  for (let second = 0; second < TRAFFIC_S; second++) {
    const wave = Math.sin(second / 9);
    const rates = { mail: [45 + 20 * wave, 55], thumbnails: [14 - 4 * wave, 9] };
    for (const [queue, [arrive, finish]] of Object.entries(rates)) {
      await server.enqueue(queue, bodies(Math.round(arrive)));
      const leases = await reserve(queue, finish);
      if (leases.length > 0) await server.call('Holdfast/Delete', { leases });
    }
    await pause(1000);
  }
}

/** Finishes some reports, and returns the id of one that needed two attempts. */
async function addReports() {
  await server.shell('holdfast queue set reports --keep-finished 7d --backoff-min 200ms');
  let id = '';
  for (const report of ['stock', 'refunds', 'visits', 'taxes', 'sales']) {
    const body = JSON.stringify({ report, month: '2030-01' });
    [id] = await server.enqueue('reports', [body], { attributes: { customer: 'acme' } });
    if (report === 'sales') {
      const leases = await reserve('reports', 1, 'reports-2:730');
      await pause(1200);
      const failure = { type: 'Timeout', message: 'the database did not respond' };
      await server.call('Holdfast/Release', { leases, mode: 'RELEASE_MODE_FAIL', failure });
      await pause(500);
    }
    const leases = await reserve('reports');
    await pause(100 * report.length);
    const value = btoa(JSON.stringify({ rows: 500, file: `${report}-2030-01.pdf` }));
    await server.call('Holdfast/Delete', {
      leases,
      results: [{ format: 'RESULT_FORMAT_JSON', value }],
    });
  }
  return id;
}

async function addGroups() {
  await server.shell(
    'holdfast queue set ledger --group-max-reserved 1 --group-failure stop --backoff-min 5m',
  );
  /** @type {(group: string, count: number) => ReturnType<typeof reserve>} */
  const start = async (group, count) => {
    await server.enqueue('ledger', bodies(count), { group });
    return reserve('ledger');
  };
  await server.call('Holdfast/Bury', { leases: await start('acme', 214) });
  await server.call('Holdfast/Release', {
    leases: await start('globex', 12),
    mode: 'RELEASE_MODE_FAIL',
  });
  await server.call('Holdfast/Release', { leases: await start('hooli', 37), hold_group: '900s' });
  await start('initech', 5);
  await server.enqueue('ledger', bodies(2), { group: 'umbrella' });
}

/** Runs an order up to its approval and beyond, and returns its id. */
async function addWorkflow() {
  const job = { keep_finished: '3600s' };
  /** @type {(queue: string, ms: number, request: Api.Request<Api.CompleteRequest>) => Promise<void>} */
  const work = async (queue, ms, request) => {
    const { lease, step_count } = await server.reserve(queue);
    await pause(ms);
    const seen = request.mode === 'COMPLETE_MODE_SUSPEND' && { seen_steps: step_count };
    await server.call('Holdfast/Complete', { lease, ...seen, ...request });
  };
  const [suspend, done] = /** @type {const} */ (['COMPLETE_MODE_SUSPEND', 'COMPLETE_MODE_DELETE']);
  await server.shell('holdfast queue set payments --backoff-min 1s');
  const [id] = await server.enqueue('orders', ['{"order":1042}'], {
    ...job,
    dedup_key: 'order-1042',
  });
  await pause(600);
  await work('orders', 900, {
    mode: suspend,
    steps: [{ kind: 'STEP_KIND_VALUE', name: 'check address' }],
    children: [
      { step: 'reserve stock', queue: 'stock', job },
      { step: 'charge card', queue: 'payments', job },
    ],
  });
  await pause(400);
  const stock = work('stock', 1500, { mode: done });
  const { lease } = await server.reserve('payments');
  await pause(2000);
  const failure = { type: 'Timeout', message: 'the bank did not respond' };
  await server.call('Holdfast/Release', { leases: [lease], mode: 'RELEASE_MODE_FAIL', failure });
  await Promise.all([stock, work('payments', 1800, { mode: done })]);
  await work('orders', 50, {
    mode: suspend,
    delay: '3s',
    steps: [{ kind: 'STEP_KIND_SLEEP', name: 'grace period', delay: '3s' }],
  });
  await work('orders', 700, {
    mode: suspend,
    steps: [{ kind: 'STEP_KIND_VALUE', name: 'print label' }],
    children: [{ step: 'ship', queue: 'parcels', job }],
  });
  await pause(5000);
  await work('parcels', 1200, { mode: done });
  await work('orders', 100, { mode: done });
  return id;
}

/**
 * @param {string} name
 * @param {string} view
 * @param {Record<string, string>} [params]
 */
async function shoot(name, view, params) {
  await user.open(view, params);
  await pause(1500);
  const bottom = await user.page.evaluate(() =>
    Math.max(
      ...[...document.querySelectorAll('main *')].map((it) => it.getBoundingClientRect().bottom),
    ),
  );
  await user.page.screenshot({
    path: fileURLToPath(new URL(`../../docs/images/${name}.png`, import.meta.url)),
    clip: { x: 0, y: 0, width: WIDTH, height: Math.ceil(bottom) + MARGIN },
  });
}

const browser = await launch();
const viewport = { width: WIDTH, height: 1400 };
const user = await Visitor.arrive(browser, server.url, { viewport });
try {
  await addFailures();
  await addTraffic();
  await shoot('overview', 'overview');
  await shoot('failures', 'failures');
  await shoot('job', 'job', { id: await addReports() });
  await shoot('finished', 'queue', { queue: 'reports', state: 'finished' });
  await addGroups();
  await shoot('groups', 'queue', { queue: 'ledger', tab: 'groups' });
  await shoot('timeline', 'workflow', { id: await addWorkflow(), tab: 'timeline' });
} finally {
  await browser.close();
  server.discard();
}
