// TLS and tokens, for calls, streams and the thread that renews leases.

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createSecureServer, createServer as createHttp2Server } from 'node:http2';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, before, test } from 'node:test';
import { inspect } from 'node:util';
import { credentials } from '@grpc/grpc-js';
import { Client, FakeHoldfast, Snooze, Worker } from '../../dist/index.mjs';
import { startCluster, until } from '../support/cluster.mjs';
import { ownStatus } from '../support/proxy.mjs';

let folder;
let cluster;
let tls;

function holdfast(...words) {
  const files = { ca: 'ca.pem', cert: 'client-app.pem', key: 'client-app.key' };
  const flags = Object.entries(files).map(([flag, name]) => `--${flag}=${join(folder, name)}`);
  flags.push(`--endpoint=${cluster.endpoints[0]}`);
  return execFileSync(process.env.HOLDFAST_BIN, [...flags, ...words], { encoding: 'utf8' });
}

before(async () => {
  folder = mkdtempSync(join(process.env.TEST_TMPDIR ?? tmpdir(), 'holdfast-tls-'));
  execFileSync(process.env.HOLDFAST_BIN, [
    'cert',
    'create',
    `--dir=${folder}`,
    '--node=1',
    '--client=app',
  ]);
  const read = (name) => readFileSync(join(folder, name), 'utf8');
  tls = { ca: read('ca.pem'), cert: read('client-app.pem'), key: read('client-app.key') };
  cluster = await startCluster(1, ['--tls-dir', folder, '--tls-client-auth', 'required'], { tls });
});

after(async () => {
  await cluster.stop();
  rmSync(folder, { recursive: true, force: true });
});

async function listen(server) {
  await new Promise((resolve) => server.listen(0, 'localhost', resolve));
  return `localhost:${server.address().port}`;
}

test('everything goes through TLS, renewals too', async () => {
  const hf = new Client(cluster.endpoints, { tls });
  await hf.enqueue('secret', {}, { lease: '3s' });
  let runs = 0;
  const worker = new Worker(hf, 'secret', () => {
    runs += 1;
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5_000);
  });
  await until(() => worker.status().counts.done === 1);
  await hf.close();
  assert.equal(runs, 1);
});

test('the stream for enqueues has TLS, and refuses an unknown certificate', async (t) => {
  const hf = new Client(cluster.endpoints, { tls });
  t.after(() => hf.close());
  const node = hf.service.current;
  await until(async () => (await hf.enqueue('streamed')) && node.enqueues?.takes({}));
  await hf.enqueue('streamed');
  const distrusting = new Client(cluster.endpoints, { tls: { ...tls, ca: undefined } });
  t.after(() => distrusting.close());
  const other = distrusting.service.current;
  t.mock.method(other.demand, 'opens', () => true);
  other.enqueued();
  await until(() => other.enqueues.over);
  assert.equal(other.enqueues.hasWindow, false);
});

test("the stream for enqueues trusts gRPC's default roots, as the channel does", async (t) => {
  t.after(() => delete process.env.GRPC_DEFAULT_SSL_ROOTS_FILE_PATH);
  const hf = new Client(cluster.endpoints, { tls: { ...tls, ca: undefined } });
  t.after(() => hf.close());
  const node = hf.service.current;
  t.mock.method(node.demand, 'opens', () => true);
  process.env.GRPC_DEFAULT_SSL_ROOTS_FILE_PATH = join(folder, 'missing.pem');
  node.enqueued();
  assert.equal(node.enqueues, undefined);
  process.env.GRPC_DEFAULT_SSL_ROOTS_FILE_PATH = join(folder, 'ca.pem');
  node.enqueued();
  await until(() => node.enqueues.hasWindow || node.enqueues.over);
  assert.equal(node.enqueues.hasWindow, true);
});

test("the renewal thread trusts gRPC's default roots too", async (t) => {
  t.after(() => delete process.env.GRPC_DEFAULT_SSL_ROOTS_FILE_PATH);
  process.env.GRPC_DEFAULT_SSL_ROOTS_FILE_PATH = join(folder, 'ca.pem');
  const hf = new Client(cluster.endpoints, { tls: { ...tls, ca: undefined } });
  t.after(() => hf.close());
  const id = await hf.enqueue('roots', 0, { lease: '1h' });
  // That thread sends the progress, as a renewal.
  const hasProgress = async () => (await hf.getJob(id)).progress !== undefined;
  const worker = new Worker(hf, 'roots', async (job) => {
    job.progress(0.5);
    await until(hasProgress);
  });
  await until(() => worker.status().counts.done === 1);
});

test("calls and renewals trust the system's CAs, beside those of Node", async () => {
  const [ca, other, hashed] = ['ca.pem', 'other/ca.pem', 'hashed'].map((one) => join(folder, one));
  execFileSync(process.env.HOLDFAST_BIN, ['cert', 'create', `--dir=${dirname(other)}`, '--node=1']);
  mkdirSync(hashed);
  writeFileSync(join(hashed, '0123abcd.0'), tls.ca);
  const damaged = join(folder, 'damaged.pem');
  writeFileSync(damaged, `-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n${tls.ca}`);
  const run = (env, own) => {
    const source = `import { Client, Worker } from '${new URL('../../dist/index.mjs', import.meta.url)}';
      const tls = ${JSON.stringify({ ...tls, ca: own })};
      const hf = new Client('${cluster.endpoints[0]}', { tls, timeout: process.env.WAIT });
      const id = await hf.enqueue('system', 0, { lease: '1h' });
      // The renewal thread sends the progress.
      new Worker(hf, 'system', async (job) => {
        job.progress(0.5);
        while (!(await hf.getJob(id)).progress);
        process.exit(0);
      });`;
    const options = { env: { ...process.env, ...env }, encoding: 'utf8', timeout: 60_000 };
    return spawnSync(process.execPath, ['--input-type=module', '--eval', source], options);
  };
  for (const env of [
    { SSL_CERT_FILE: damaged },
    { SSL_CERT_DIR: hashed },
    { SSL_CERT_FILE: other, NODE_EXTRA_CA_CERTS: ca },
  ]) {
    const { status, stderr } = run(env);
    assert.equal(status, 0, `${inspect(env)}: ${stderr}`);
  }
  // A client with its own CA trusts no other.
  const { status, stderr } = run({ SSL_CERT_FILE: ca, WAIT: '1s' }, readFileSync(other, 'utf8'));
  assert.equal(status, 1, stderr);
});

test('a worker outlives its token if it can get another', async (t) => {
  const root = holdfast('token', 'create', 'root', '--accept=token_protects_nothing');
  process.env.HOLDFAST_TOKEN = root.trim();
  let token = holdfast('token', 'create', 'old', '--allow=work:rotate');
  let connections = 0;
  const onEvent = ({ kind }) => (connections += kind === 'connected');
  const hf = new Client(cluster.endpoints, { tls, token: () => token, onEvent });
  t.after(() => hf.close());
  new Worker(hf, 'rotate', () => new Snooze({ holdQueue: '1d' }), { name: 'mailer' });
  await until(() => connections === 1);
  assert.match(holdfast('workers', '--format=json'), /mailer/);
  token = root;
  holdfast('token', 'revoke', 'old');
  await until(() => connections === 2);
  await hf.enqueue('rotate');
  await until(async () => (await hf.getQueue('rotate')).heldUntil);
});

test('a worker that may not read groupRuns keeps the order of a group', async (t) => {
  const root = new Client(cluster.endpoints, { tls, token: process.env.HOLDFAST_TOKEN });
  const token = holdfast('token', 'create', 'blind', '--allow=work:runs').trim();
  const hf = new Client(cluster.endpoints, { tls, token });
  t.after(() => Promise.all([root.close(), hf.close()]));
  const warn = t.mock.method(console, 'warn', () => {});
  await root.updateQueue('runs', { groupRuns: true, groupFailure: 'wait' });
  await root.enqueueMany('runs', [1, 2, 3], { group: 'a' });
  const steps = [];
  const worker = new Worker(hf, 'runs', async ({ data }) => {
    steps.push(data);
    await until(() => warn.mock.callCount() > 0);
    steps.push(data);
  });
  await until(() => worker.status().counts.done === 3);
  assert.deepEqual(steps, [1, 1, 2, 2, 3, 3]);
  assert.match(warn.mock.calls[0].arguments[0], /permission inspect/);
});

test('a certificate for another address is refused', async (t) => {
  const [cert, key] = ['pem', 'key'].map((kind) => readFileSync(join(folder, `node-1.${kind}`)));
  const server = createSecureServer({ cert, key });
  await new Promise((resolve) => server.listen(0, '127.0.0.2', resolve));
  const errors = [];
  const onEvent = ({ message }) => errors.push(message);
  const hf = new Client(`127.0.0.2:${server.address().port}`, { tls, onEvent });
  t.after(() => hf.close().then(() => server.close()));
  hf.getQueue('q').catch(() => undefined);
  await until(() => errors.length > 0);
  assert.match(errors[0], /does not match certificate/);
});

test('a flag may be text, as from an environment variable', () => {
  const usesTls = (flag) =>
    new Client(cluster.endpoints, { tls: flag }).credentials.tls !== undefined;
  assert.deepEqual(['1', 'true', '0', 'false', ''].map(usesTls), [true, true, false, false, false]);
});

test('a setting that asks for TLS gives TLS or an error', () => {
  for (const empty of [{}, { ca: undefined }, { ca: null, cert: undefined }]) {
    assert.ok(new Client(cluster.endpoints, { tls: empty }).credentials.tls);
  }
  for (const half of [{ ca: '' }, { cert: tls.cert }, { key: tls.key }, 'require', tls.ca]) {
    assert.throws(() => new Client(cluster.endpoints, { tls: half }), /^TypeError: tls/);
  }
  for (const name of ['ssl', 'secure', 'useTls', 'use_ssl', 'tlsOptions', 'ca', 'caFile', 'cert']) {
    assert.throws(() => new Client(cluster.endpoints, { [name]: true }), /use 'tls'/);
  }
  for (const scheme of ['https', 'grpcs', 'HTTPS']) {
    assert.throws(() => new Client(`${scheme}://${cluster.endpoints[0]}`), /write HOST:PORT/);
  }
});

test("other libraries' settings for TLS are errors, and so is an empty one beside a token", (t) => {
  t.mock.method(console, 'warn', () => {});
  const create = (options) => new Client(cluster.endpoints, { token: 'secret', ...options });
  const secure = [credentials.createSsl(), { ca: tls.ca }].map((one) => ({ credentials: one }));
  for (const options of [...secure, { insecure: false }, { protocol: 'https:' }]) {
    assert.throws(() => create(options), /use 'tls'/);
    create({ ...options, tls: false });
  }
  create({ credentials: credentials.createInsecure(), insecure: true, protocol: 'http' });
  create({ credentials: { user: 'anna' } });
  for (const token of ['secret', () => 'secret']) {
    assert.throws(() => create({ tls: '', token }), /^TypeError: tls: it is empty/);
  }
  create({ tls: '', token: '' });
});

test('logging a client, a worker or a job does not show the token', async (t) => {
  const token = 'top-secret';
  assert.doesNotMatch(JSON.stringify(new Client(cluster.endpoints, { token })), /top-secret/);
  const plain = await startCluster();
  const hf = new Client(plain.endpoints, { token });
  t.after(() => hf.close().then(() => plain.stop()));
  await hf.enqueue('logged');
  let logged;
  const worker = new Worker(hf, 'logged', (job) => {
    logged = [inspect([hf, worker], { depth: Infinity }), inspect(job)].join();
  });
  await until(() => logged !== undefined);
  assert.match(logged, /Client { 127.*Worker {/s);
  assert.doesNotMatch(logged, /top-secret/);
});

test('a token in plain text gets one warning, unless it stays on this machine', (t) => {
  const { mock } = t.mock.method(console, 'warn', () => {});
  // A batch prepares the client for its first call, and sends nothing before the first add.
  const prepare = (endpoints, options) => new Client(endpoints, options).batch('q');
  prepare('localhost, 127.8.9.1, [::1], [::ffff:127.0.0.1]', { token: 'secret' });
  prepare('a.invalid', { token: 'secret', tls: true });
  prepare('b.invalid', { token: '' });
  new FakeHoldfast({ token: 'secret' }).batch('q');
  for (const token of ['secret', () => 'secret']) {
    prepare('localhost, 127.0.0.1.invalid, 192.0.2.1', { token });
  }
  const remote = '127.0.0.1.invalid:7400, 192.0.2.1:7400';
  assert.deepEqual(
    mock.calls.map((call) => call.arguments[0]),
    [`holdfast: the token goes to ${remote} in plain text; set the client's option 'tls'`],
  );
});

test('unusable credentials are refused at once', () => {
  assert.throws(() => new Client(cluster.endpoints, { tls: { ca: 'ca.pem' } }), /PEM file/);
  assert.throws(() => new Client(cluster.endpoints, { token: 'a\nb' }), /one line/);
});

test('the token goes with each call, and a refusal ends a worker', async () => {
  const seen = new Set();
  const server = createHttp2Server();
  server.on('stream', (stream, headers) => {
    seen.add(`${headers[':path']} ${headers.authorization}`);
    const refusal = ownStatus(16, 'NOT_AUTHENTICATED', 'who are you');
    stream.respond({ 'content-type': 'application/grpc', ...refusal }, { endStream: true });
  });
  let asked = 0;
  const token = () => `number ${++asked}`;
  const hf = new Client(await listen(server), { token, onEvent: () => undefined });
  await assert.rejects(hf.getQueue('q'), { code: 'UNAUTHENTICATED', retryable: false });
  assert.deepEqual([...seen], ['/holdfast.v1.Admin/GetNodeInfo Bearer number 1']);
  hf.service.current.level.known = 9;
  await assert.rejects(hf.getQueue('q'), { code: 'UNAUTHENTICATED', retryable: false });
  const worker = new Worker(hf, 'q', () => undefined);
  await assert.rejects(worker.run(), { code: 'UNAUTHENTICATED', message: 'who are you' });
  await hf.close();
  server.close();
  assert.ok(seen.has('/holdfast.v1.Holdfast/GetQueue Bearer number 2'));
  assert.ok([...seen].some((line) => line.startsWith('/holdfast.v1.Holdfast/Work Bearer')));
});
