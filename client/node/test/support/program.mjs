// Runs a few lines as a program of their own, for tests that block or end the process.

import { spawn } from 'node:child_process';

const ENTRY = new URL('../../dist/index.mjs', import.meta.url).href;

/** The source can use `Client`, `Worker`, `startTemporaryNode` and `endpoints`. `t` kills it. */
export function startProgram(t, source, endpoints) {
  const text = `import { Client, Worker, startTemporaryNode } from ${JSON.stringify(ENTRY)};
    const endpoints = ${JSON.stringify(endpoints)};\n${source}`;
  const child = spawn(process.execPath, ['--input-type=module', '--eval', text]);
  t.after(() => child.kill('SIGKILL'));
  const program = { child, output: '' };
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (chunk) => (program.output += chunk));
  }
  program.ended = new Promise((resolve) =>
    child.once('close', (code, signal) => resolve(signal ?? code)),
  );
  return program;
}
