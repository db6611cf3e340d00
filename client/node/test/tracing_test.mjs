// The option openTelemetry, with the real SDK and a real node.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { buildSync } from 'esbuild';
import { Client, startTemporaryNode } from 'holdfast';

const PROGRAM = fileURLToPath(new URL('traced_program.mts', import.meta.url));
const TSC = fileURLToPath(new URL('../node_modules/typescript/bin/tsc', import.meta.url));
const RUN = { encoding: 'utf8', timeout: 200_000 };

test('a bundle continues the trace from producer to handler', async (t) => {
  const node = await startTemporaryNode();
  t.after(() => node.stop());
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-tracing-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const outfile = join(folder, 'bundle.cjs');
  buildSync({ entryPoints: [PROGRAM], bundle: true, minify: true, platform: 'node', outfile });
  assert.deepEqual(JSON.parse(execFileSync(process.execPath, [outfile, node.endpoint], RUN)), {
    result: 'kept',
    // The span, its parent, its link, its kind and its status.
    rows: [
      ['inside', 'process first', '', 'INTERNAL', 'UNSET'],
      ['process buried', 'request', '', 'CONSUMER', 'ERROR'],
      ['process first', 'request', '', 'CONSUMER', 'UNSET'],
      ['process next', 'process first', '', 'CONSUMER', 'UNSET'],
      ['process retried', '', 'request', 'CONSUMER', 'UNSET'],
      ['process retried', 'request', '', 'CONSUMER', 'ERROR'],
      ['process untraced', '', '', 'CONSUMER', 'UNSET'],
      ['request', '', '', 'INTERNAL', 'UNSET'],
    ],
  });
});

test('the real module has the type of the option', () => {
  const flags = '--strict --noEmit --skipLibCheck --module node16 --lib es2022 --types node';
  execFileSync(process.execPath, [TSC, ...flags.split(' '), PROGRAM], RUN);
});

test('anything but the module is refused', () => {
  for (const openTelemetry of [true, 'yes', {}, { trace: {} }]) {
    assert.throws(() => new Client(undefined, { openTelemetry }), /^TypeError: openTelemetry:/);
  }
});
