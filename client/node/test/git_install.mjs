// Installs the last commit from its git URL, where protoc fails, and runs the README's program.
//
//   HOLDFAST_BIN=PROGRAM npm run test:git        after `npm run build`
//
// npm installs the build tools and builds the package, so this is too slow for every test run.

import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { startTemporaryNode } from '../dist/index.mjs';

const ROOT = new URL('../../..', import.meta.url);
const readme = readFileSync(new URL('../README.md', import.meta.url), 'utf8');
const [, program] = /```js\n(.*?)```/s.exec(readme);

const cwd = mkdtempSync(join(tmpdir(), 'holdfast-git-'));
try {
  writeFileSync(join(cwd, 'package.json'), '{ "private": true }');
  writeFileSync(join(cwd, 'protoc'), '#!/bin/sh\nexit 1\n', { mode: 0o755 });
  const env = { ...process.env, PATH: cwd + delimiter + process.env.PATH, NODE_ENV: 'production' };
  execFileSync('npm', ['install', `git+${ROOT}`], { cwd, env, stdio: 'inherit' });

  const node = await startTemporaryNode();
  writeFileSync(join(cwd, 'mail.mjs'), program.replace('127.0.0.1:7400', node.endpoint));
  const stdio = ['ignore', 'pipe', 'inherit'];
  const mail = spawn(process.execPath, ['mail.mjs'], { cwd, stdio, timeout: 60_000 });
  const ended = once(mail, 'exit');
  const [line] = await Promise.race([once(mail.stdout, 'data'), ended]);
  mail.kill('SIGTERM');
  assert.deepEqual([String(line), await ended], ['to anna\n', [0, null]]);
  console.log('the package from the git URL runs the first program');
} finally {
  rmSync(cwd, { recursive: true, force: true });
}
