// Runs in Jest and in Vitest. Their fake timers once hung each call to a temporary node.

const runner = typeof jest === 'undefined' ? vi : jest;
if (process.env.FAKE_BEFORE_IMPORT) runner.useFakeTimers();
const { Client, Worker, startTemporaryNode } = require('holdfast');

const HOUR_MS = 3_600_000;
let node, hf;

beforeEach(async () => {
  runner.useFakeTimers();
  node = await startTemporaryNode({ testClock: true });
  hf = new Client(node.endpoint);
}, 60_000);

afterEach(async () => {
  await hf.close();
  await node.stop();
  runner.useRealTimers();
}, 60_000);

test("a workflow drains while the test's clock stands still", async () => {
  const [start, own] = [Date.now(), runner.fn()];
  setTimeout(own, 1);
  await hf.enqueue('mail', 1, { delay: '1h' });
  const worker = new Worker(hf, 'mail', (job) => job.sleep('1d'));
  expect(await node.drain(worker)).toMatchObject({ done: 1, failed: 0 });
  expect([Date.now(), own.mock.calls]).toEqual([start, []]);
});

test("skipping a handler's timer costs neither its lease nor its connection", async () => {
  let result;
  await new Promise((started) => {
    new Worker(hf, 'mail', async (job) => {
      if (job.attempt === 1) await new Promise((wake) => started(setTimeout(wake, HOUR_MS)));
      return job.attempt;
    });
    result = hf.enqueueAndWait('mail', 1);
  });
  await runner.advanceTimersByTimeAsync(HOUR_MS);
  expect(await result).toBe(1);
  runner.advanceTimersByTime(HOUR_MS);
  expect((await hf.getQueue('mail')).counts.totalDeleted).toBe(1);
});

test('a client outlives several fake clocks, even with a call in flight', async () => {
  new Worker(hf, 'double', (job) => 2 * job.data);
  for (const change of ['useRealTimers', 'useFakeTimers', 'useRealTimers', 'useFakeTimers']) {
    const result = hf.enqueueAndWait('double', 2);
    runner[change]();
    expect(await result).toBe(4);
  }
});

test("the library's own waits end in real time", async () => {
  await hf.enqueue('pages', 1);
  const worker = Worker.jobs(hf, 'pages', () => {}, { maxWait: '50ms' });
  expect(await node.drain(worker)).toMatchObject({ done: 1 });
  await node.stop();
  await expect(hf.enqueue('pages', 2, { timeout: '300ms' })).rejects.toThrow(/within/);
});
