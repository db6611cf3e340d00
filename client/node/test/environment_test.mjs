// Client.fromEnvironment, against a node whose certificate does not name its address.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { inspect } from 'node:util';
import { Client, FakeHoldfast, Worker, startTemporaryNode } from '../dist/index.mjs';
import { until } from './support/cluster.mjs';

const binary = process.env.HOLDFAST_BIN;
const folder = mkdtempSync(join(tmpdir(), 'holdfast-environment-'));
let node;
let variables;
let token;

function file(name, contents) {
  if (contents !== undefined) writeFileSync(join(folder, name), contents);
  return join(folder, name);
}

function setVariables(set) {
  for (const name of Object.keys(process.env))
    if (/^HOLDFAST_/.test(name)) delete process.env[name];
  for (const [name, value] of Object.entries(set)) process.env[`HOLDFAST_${name}`] = value;
}

function clientWith(set, options) {
  setVariables(set);
  return Client.fromEnvironment({ onEvent: () => {}, ...options });
}

async function enqueueWith(set, options) {
  const hf = clientWith({ ...variables, ...set }, options);
  return hf.enqueue('mail').finally(() => hf.close());
}

before(async () => {
  execFileSync(binary, ['cert', 'create', `--dir=${folder}`, '--node=1', '--client=app']);
  const flags = ['--tls-dir', folder, '--tls-client-auth', 'required', '--listen', '127.0.0.2:0'];
  node = await startTemporaryNode({ flags });
  variables = {
    ENDPOINT: ` ${node.endpoint}\r\n`,
    CA: file('windows.pem', `\ufeff${readFileSync(file('ca.pem'))}`.replaceAll('\n', ' \r\n')),
    CERT: file('client-app.pem'),
    KEY: file('client-app.key'),
    SERVER_NAME: 'localhost',
  };
  setVariables({ ...variables, ENDPOINT: node.endpoint });
  const create = ['token', 'create', 'root', '--accept=token_protects_nothing'];
  token = String(execFileSync(binary, create)).trim();
  variables.TOKEN = `${token}\r\n`;
});

after(async () => {
  await node?.stop();
  rmSync(folder, { recursive: true, force: true });
});

test('calls, streams and renewals use the variables', async (t) => {
  const hf = clientWith(variables);
  t.after(() => hf.close());
  await until(async () => (await hf.enqueue('streamed')) && hf.service.current.enqueues?.takes({}));
  // Only the renewal thread sends progress.
  const id = await hf.enqueue('secret');
  const worker = new Worker(hf, 'secret', async (job) => {
    job.progress(0.5, 'half');
    await until(async () => (await hf.getJob(id)).progress?.text === 'half');
  });
  await until(() => worker.status().counts.done === 1);
});

test('the certificate must have the server name', async () => {
  for (const SERVER_NAME of ['', 'other.example']) {
    await assert.rejects(enqueueWith({ SERVER_NAME }, { timeout: 300 }), { name: 'Unavailable' });
  }
});

test('a token file wins over the token, however it was saved', async () => {
  await assert.rejects(enqueueWith({ TOKEN: 'wrong' }), { reason: 'NOT_AUTHENTICATED' });
  for (const encoding of ['utf8', 'utf16le']) {
    const TOKEN_FILE = file('token', Buffer.from(`\ufeff ${token}\r\n\r\n`, encoding));
    await enqueueWith({ TOKEN: 'wrong', TOKEN_FILE });
  }
});

test('options win, and the variables that they replace are not read', async () => {
  const missing = file('missing');
  const options = { endpoints: node.endpoint, token, tls: { ca: readFileSync(file('ca.pem')) } };
  await enqueueWith({ ENDPOINT: 'http://x', TOKEN_FILE: missing, CA: missing }, options);
  await enqueueWith({ USE_TLS: 'no' }, { tls: true, token: undefined });
  assert.equal(clientWith(variables, { tls: false }).credentials.tls, undefined);
});

test('empty variables are unset, and only fromEnvironment reads any', () => {
  const names = 'ENDPOINT USE_TLS CA CERT KEY SERVER_NAME TOKEN TOKEN_FILE'.split(' ');
  const unset = clientWith(Object.fromEntries(names.map((name) => [name, ' '])));
  setVariables(variables);
  for (const hf of [unset, new Client()]) {
    assert.equal(inspect(hf), 'Client { 127.0.0.1:7400 }');
    assert.deepEqual([hf.credentials.tls, hf.credentials.fixed], [undefined, undefined]);
  }
  const usesTls = (set) => clientWith(set).credentials.tls !== undefined;
  const sets = [{ USE_TLS: 'On' }, { SERVER_NAME: 'a' }, { USE_TLS: '0', CA: variables.CA }];
  assert.deepEqual([...sets, { USE_TLS: 'FALSE' }].map(usesTls), [true, true, true, false]);
  assert.throws(() => FakeHoldfast.fromEnvironment(), /does not model/);
});

test('a JWT follows its file, and stays while that is missing or empty', async () => {
  const start = process.cwd();
  file('jwt', 'eyJ.first\n');
  process.chdir(folder);
  const { credentials } = clientWith({ TOKEN_FILE: 'jwt' });
  process.chdir(start);
  assert.equal(await credentials.authorization(), 'Bearer eyJ.first');
  for (const change of [
    () => file('jwt', 'eyJ.next'),
    () => file('jwt', ''),
    () => rmSync(file('jwt')),
  ]) {
    change();
    assert.equal(await credentials.authorization(), 'Bearer eyJ.next');
  }
});

test('an error names the variable and the cause, and never a secret', () => {
  const cases = [
    [{ ENDPOINT: 'https://a:1' }, /HOST:PORT/],
    [{ USE_TLS: 'maybe' }, /true or false/],
    [{ CA: file('missing') }, /ENOENT/],
    [{ CA: file('text', 'hf_secret') }, /not a PEM file/],
    [{ CERT: variables.CERT }, /only together/],
    [{ KEY: '-----BEGIN secret', CERT: variables.CERT }, /not its contents/],
    [{ KEY: '"-----BEGIN secret"', CERT: variables.CERT }, /not its contents/],
    [{ KEY: 'LS0tLS1CRUdJTisecret', CERT: variables.CERT }, /not its contents/],
    [{ TOKEN_FILE: 'Bearer hf_secret' }, /not its contents/],
    [{ SERVER_NAME: 'a:7400' }, /without a port/],
    [{ TOKEN: 'hf_secret\nmore' }, /one line/],
    [{ TOKEN_FILE: 'hf_secret' }, /not its contents/],
    [{ TOKEN_FILE: file('blank', '\r\n') }, /is empty/],
    [{ TOKEN_FILE: file('large', Buffer.alloc((4 << 20) + 1, 'a')) }, /4 MiB/],
  ];
  for (const [set, cause] of cases) {
    assert.throws(
      () => clientWith(set),
      (error) => {
        assert.match(String(error), new RegExp(`^TypeError: HOLDFAST_${Object.keys(set)[0]}\\b`));
        assert.match(error.message, cause);
        return !inspect(error).includes('secret');
      },
    );
  }
});
