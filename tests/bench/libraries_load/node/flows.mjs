// Workflows in Node.js. One process starts them, runs them and awaits their results.
// Each step or child adds one to a number, and counts that it ran. The argument is the library.
import assert from 'node:assert/strict';
import { createServer } from 'node:http2';
import { createInterface } from 'node:readline';

const { ADDRESS, ADMIN } = process.env;
const range = (length) => Array.from({ length }, (_, i) => i);
const sum = (values) => values.reduce((x, y) => x + y);
let runs = 0;

async function increment(value) {
  runs += 1;
  return value + 1;
}

async function flow({ kind, size, value }, { step, child, fan }) {
  if (kind === 'fan') return sum(await fan(range(size).map((i) => value + i)));
  for (let i = 0; i < size; ++i)
    value = await (kind === 'steps' ? step(`s${i}`, value) : child(value));
  return value;
}

const start = await {
  async holdfast() {
    const { Client, Worker } = await import('holdfast');
    const hf = Client.fromEnvironment();
    const handler = (job) =>
      flow(job.data, {
        step: (name, value) => job.step(name, () => increment(value)),
        child: (value) => job.call('child', value),
        fan: (values) => job.map('child', values),
      });
    new Worker(hf, 'flow', handler, { concurrency: 64 });
    new Worker(hf, 'child', (job) => increment(job.data), { concurrency: 64 });
    return (input) => hf.enqueueAndWait('flow', input, { timeout: '5m' });
  },
  async dbos() {
    const { DBOS } = await import('@dbos-inc/dbos-sdk');
    const child = DBOS.registerWorkflow(increment, { name: 'child' });
    const root = DBOS.registerWorkflow(
      (input) =>
        flow(input, {
          step: (name, value) => DBOS.runStep(() => increment(value), { name }),
          child,
          async fan(values) {
            const handles = await Promise.all(
              values.map((value) => DBOS.startWorkflow(child)(value)),
            );
            return await Promise.all(handles.map((handle) => handle.getResult()));
          },
        }),
      { name: 'flow' },
    );
    const systemDatabaseUrl = `postgres://postgres@${ADDRESS}/postgres?sslmode=disable`;
    DBOS.setConfig({
      name: 'bench',
      systemDatabaseUrl,
      systemDatabasePoolSize: 32,
      runAdminServer: false,
      enableOTLP: false,
      logLevel: 'error',
    });
    await DBOS.launch();
    return root;
  },
  async restate() {
    const restate = await import('@restatedev/restate-sdk');
    const clients = await import('@restatedev/restate-sdk-clients');
    const child = restate.service({
      name: 'child',
      handlers: { run: (_, value) => increment(value) },
    });
    const run = (ctx, input) =>
      flow(input, {
        step: (name, value) => ctx.run(name, () => increment(value)),
        child: (value) => ctx.serviceClient(child).run(value),
        async fan(values) {
          const results = [];
          for (const call of values.map((value) => ctx.serviceClient(child).run(value)))
            results.push(await call);
          return results;
        },
      });
    const root = restate.service({ name: 'flow', handlers: { run } });
    const server = createServer(restate.createEndpointHandler({ services: [root, child] }));
    await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
    const body = JSON.stringify({ uri: `http://127.0.0.1:${server.address().port}` });
    const response = await fetch(`http://${ADMIN}/deployments`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body,
    });
    assert.ok(response.ok, await response.text());
    const client = clients.connect({ url: `http://${ADDRESS}` }).serviceClient(root);
    return (input) => client.run(input);
  },
}[process.argv[2]]();

for await (const line of createInterface({ input: process.stdin })) {
  const { kind, size, width, seconds } = JSON.parse(line);
  const [ms, begin, before] = [[], performance.now(), runs];
  async function caller() {
    do {
      const [t, value] = [performance.now(), Math.floor(Math.random() * 1e6)];
      const expected = kind === 'fan' ? size * value + (size * (size + 1)) / 2 : value + size;
      assert.equal(await start({ kind, size, value }), expected);
      ms.push(performance.now() - t);
    } while (performance.now() - begin < seconds * 1000);
  }
  await Promise.all(range(width).map(caller));
  const repeats = runs - before - ms.length * size;
  assert.ok(repeats >= 0, 'a step did not run');
  console.log(JSON.stringify({ seconds: (performance.now() - begin) / 1000, ms, repeats }));
}
process.exit(0);
