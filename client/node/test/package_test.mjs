// The package as users get it: what `npm pack` makes is installed in another folder and used there,
// against a real node.

import assert from 'node:assert/strict';
import { execFile, execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, before, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { startCluster } from './support/cluster.mjs';

const PACKAGE = join(dirname(fileURLToPath(import.meta.url)), '..');
const TOOLS = join(PACKAGE, 'node_modules');

const PROGRAM = `
const hf = new Client(process.argv[2]);
const queue = process.argv[3];
await hf.enqueue(queue, { to: 'anna' });
const worker = new Worker(hf, queue, async (job) => {
  console.log(job.data.to);
  void hf.close();
});
await worker.run();
`;
const IN_COMMONJS = `
const { Client, Worker } = require('holdfast');
(async () => {${PROGRAM}})();
`;
// The job outlasts its lease.
const BUNDLED = `
const [endpoint, queue, handler] = process.argv.slice(2);
const hf = new Client(endpoint);
const onEvent = ({ kind, job }) => job && (console.log(kind, job.attempt, 'require' in globalThis), hf.close());
new Worker(hf, queue, handler, { processes: true, onEvent });
hf.enqueue(queue, 4500, { lease: '4s' });
`;
const TYPED = `
import { Client, FakeHoldfast, Item, type Job, QueueFull, TypedJson, Worker, startTemporaryNode } from 'holdfast';
interface Mail { to: string }
async function send(job: Job<Mail>): Promise<void> {
  const to: string = job.data.to;
  const token: bigint = job.token;
  await Promise.resolve([to, token, job.signal.aborted]);
  // @ts-expect-error: a Mail has no such field.
  job.data.from;
}
export async function main(hf: Client): Promise<number> {
  const worker = new Worker<Mail>(hf, 'mail', send, { concurrency: 8, timeout: '30s' });
  await worker.close();
  return hf.enqueue('mail', { to: 'anna' }, { delay: '5s' }).catch((error: unknown) => {
    if (error instanceof QueueFull) return error.retryAfterMs;
    throw error;
  });
}
void main(new FakeHoldfast({ codec: new TypedJson() }));
void startTemporaryNode().then(async ({ endpoint }) => {
  const hf = new Client(endpoint, { codec: TypedJson });
  const [first] = await hf.enqueueManyWithResults('q', [new Item(1, { dedupKey: null })]);
  return first?.duplicate ?? new Worker(hf, 'q', 'handler.js', { processes: true });
});
`;

let folder;
let cluster;

function run(program, ...words) {
  const options = { cwd: folder, encoding: 'utf8', timeout: 100_000 };
  return execFileSync(program, words, options).trim();
}

before(async () => {
  folder = mkdtempSync(join(process.env.TEST_TMPDIR ?? tmpdir(), 'holdfast-package-'));
  const [packed] = JSON.parse(run('npm', 'pack', PACKAGE, '--ignore-scripts', '--json'));
  writeFileSync(join(folder, 'package.json'), '{ "private": true }');
  const flags = ['--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund'];
  run('npm', 'install', ...flags, join(folder, packed.filename), '@types/node@18');
  cluster = await startCluster();
});

after(async () => {
  await cluster?.stop();
  rmSync(folder, { recursive: true, force: true });
});

function works(name, text) {
  writeFileSync(join(folder, name), text);
  assert.equal(run(process.execPath, name, cluster.endpoints[0], name), 'anna');
}

test('the package has nothing but the library', () => {
  const installed = join(folder, 'node_modules/holdfast');
  assert.deepEqual(readdirSync(installed).sort(), ['README.md', 'dist', 'package.json']);
  const kinds = readdirSync(join(installed, 'dist'), { recursive: true }).filter(
    (name) => !/^([a-z_1/]+(\.js|\.d\.ts)?|[a-z_]+\.mjs|index\.d\.mts)$/.test(name),
  );
  assert.deepEqual(kinds, []);
});

test('a copy of this folder alone cannot be packed, and says what it needs', (t) => {
  const copy = mkdtempSync(join(tmpdir(), 'holdfast-alone-'));
  t.after(() => rmSync(copy, { recursive: true }));
  const cwd = join(copy, 'client/node');
  for (const file of ['package.json', 'build.mjs']) cpSync(join(PACKAGE, file), join(cwd, file));
  const options = { cwd, encoding: 'utf8', timeout: 100_000 };
  const { status, stderr } = spawnSync('npm', ['pack', '--ignore-scripts=false'], options);
  assert.match(stderr, /Copy the repository's folder proto to .*proto, or build in a clone/);
  assert.match(stderr, /Run `npm ci` in .*node first/);
  assert.equal(status, 1);
});

test('ES modules', () => works('esm.mjs', `import { Client, Worker } from 'holdfast';${PROGRAM}`));

test('CommonJS', () => works('common.cjs', IN_COMMONJS));

test("the README's first program", async () => {
  const readme = readFileSync(join(folder, 'node_modules/holdfast/README.md'), 'utf8');
  const [, program] = /```js\n(.*?)```/s.exec(readme);
  writeFileSync(join(folder, 'mail.mjs'), program.replace('127.0.0.1:7400', cluster.endpoints[0]));
  const mail = spawn(process.execPath, ['mail.mjs'], { cwd: folder, timeout: 100_000 });
  const ended = once(mail, 'exit');
  const [line] = await Promise.race([once(mail.stdout, 'data'), ended]);
  mail.kill('SIGTERM');
  assert.deepEqual([String(line), await ended], ['to anna\n', [0, null]]);
});

test('bundles of both kinds renew leases and start children, away from node_modules', (t) => {
  const away = mkdtempSync(join(tmpdir(), 'holdfast-bundle-'));
  t.after(() => rmSync(away, { recursive: true }));
  const handler = join(away, 'handler.mjs');
  writeFileSync(
    handler,
    'export default (job) => new Promise((end) => setTimeout(end, job.data));',
  );
  writeFileSync(join(folder, 'main.mjs'), `import { Client, Worker } from 'holdfast';${BUNDLED}`);
  writeFileSync(
    join(folder, 'main.cjs'),
    `const { Client, Worker } = require('holdfast');${BUNDLED}`,
  );
  const runs = [];
  for (const source of ['main.mjs', 'main.cjs']) {
    for (const [format, ending] of [
      ['esm', 'mjs'],
      ['cjs', 'cjs'],
    ]) {
      const name = `${source}.${ending}`;
      const flags = ['--bundle', '--minify', '--platform=node', `--format=${format}`];
      run(join(TOOLS, '.bin/esbuild'), source, ...flags, `--outfile=${join(away, name)}`);
      const words = [name, cluster.endpoints[0], name, handler];
      runs.push(promisify(execFile)(process.execPath, words, { cwd: away, timeout: 100_000 }));
    }
  }
  return Promise.all(runs).then((results) => {
    assert.deepEqual(results, new Array(4).fill({ stdout: 'done 1 false\n', stderr: '' }));
  });
});

test('TypeScript, as strict as it can be', () => {
  const tsc = join(TOOLS, 'typescript/bin/tsc');
  for (const name of ['typed.mts', 'typed.cts']) writeFileSync(join(folder, name), TYPED);
  writeFileSync(
    join(folder, 'flow.mts'),
    readFileSync(new URL('workflow_types.mts', import.meta.url)),
  );
  const strict = ['--strict', '--exactOptionalPropertyTypes', '--noEmit', '--types', 'node'];
  const es2022 = ['--target', 'es2022', '--lib', 'es2022'];
  const check = (...words) => run(process.execPath, tsc, ...strict, ...es2022, ...words);
  check('--skipDefaultLibCheck', '--module', 'node16', 'typed.mts', 'typed.cts');
  // The other settings must find the same declarations, which are checked by now.
  check('--skipLibCheck', '--module', 'nodenext', 'typed.mts', 'typed.cts');
  check(
    '--skipLibCheck',
    '--module',
    'esnext',
    '--moduleResolution',
    'bundler',
    'typed.mts',
    'flow.mts',
  );
});
