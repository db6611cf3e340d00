// Runs the tests with the oldest and the newest dependencies that package.json allows.
//
//   HOLDFAST_BIN=PROGRAM npm run test:versions [-- TEST_FILE...]        after `npm run build`
//
// By default it runs the tests that use the network. It takes packages from npm.

import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const PACKAGE = fileURLToPath(new URL('..', import.meta.url));
const TESTS = ['rules', 'worker/worker', 'transport/moves', 'transport/secure'].map(
  (name) => `test/${name}_test.mjs`,
);
const manifest = JSON.parse(readFileSync(join(PACKAGE, 'package.json'), 'utf8'));
const { dependencies } = manifest;
// The test of TLS passes credentials from this package, as older programs do.
const devDependencies = { '@grpc/grpc-js': manifest.devDependencies['@grpc/grpc-js'] };
const oldest = Object.entries(dependencies).map(([name, range]) => [name, range.replace('^', '')]);
const files = process.argv.length > 2 ? process.argv.slice(2) : TESTS;

for (const versions of [Object.fromEntries(oldest), dependencies]) {
  const cwd = mkdtempSync(join(tmpdir(), 'holdfast-versions-'));
  const run = (program, ...words) => execFileSync(program, words, { cwd, stdio: 'inherit' });
  try {
    for (const part of ['dist', 'test'])
      cpSync(join(PACKAGE, part), join(cwd, part), { recursive: true });
    const project = { dependencies: versions, devDependencies };
    writeFileSync(join(cwd, 'package.json'), JSON.stringify(project));
    run('npm', 'install', '--ignore-scripts', '--no-audit', '--no-fund');
    run('npm', 'ls');
    run(process.execPath, '--test', ...files);
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}
