// Starts a real Holdfast node for a test.

import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, existsSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Span, describe, toMs } from '../model/duration';
import { OptionNames } from '../model/options';
import { HOW_TO_GET_A_SERVER, serverProgram } from './server_program';
import { noteTest } from '../worker/signal_check';
import { type DrainResult, type NodeDrainOptions, TestClock } from './test_clock';
import { optional, toFlag, toList, toText } from '../model/values';
import type { Worker } from '../worker/worker';
import { pause } from '../model/real_time';

export interface TemporaryNodeOptions {
  /**
   * The `holdfast` program. By default HOLDFAST_BIN, the one in PATH, or holdfast-server's. That
   * package is found even if npm did not start the test.
   */
  binary?: string | undefined;
  /** More flags for `holdfast serve`. They override the defaults. */
  flags?: string[];
  /** A data directory that outlives the node, for tests of restarts. */
  dataDir?: string;
  /** How long the start may take. By default 60 s. */
  timeout?: Span;
  /** Enables `advance`, `now` and `drain`. The node must be single and empty. */
  testClock?: boolean;
}

export interface TemporaryNode {
  /** HOST:PORT, for `new Client`. */
  readonly endpoint: string;
  /** For tests that send signals. It does not keep the test's process alive. */
  readonly process: ChildProcess;
  /** Kills the node and deletes its files. This also happens when the test's process ends. */
  stop(): Promise<void>;
  /** The node's time, which is ahead of the real one by all that was skipped. */
  now(): Promise<Date>;
  /**
   * Moves the node's clock forward, and resolves once all that became due is applied. A running job
   * loses its lease if that ends on the way.
   */
  advance(span: Span): Promise<void>;
  /**
   * Lets the worker run until its queues have no work left, and then closes it. Whenever their jobs
   * only wait for time to pass, it advances the clock. Rejects with a DrainError at a limit.
   */
  drain<T>(worker: Worker<T>, options?: NodeDrainOptions): Promise<DrainResult>;
}

const OPTIONS = new OptionNames<TemporaryNodeOptions>('startTemporaryNode', [
  'binary',
  'flags',
  'dataDir',
  'timeout',
  'testClock',
]);
const PORT_FLAGS = [
  '--listen',
  '127.0.0.1:0',
  '--listen-beanstalk',
  'none',
  '--listen-http',
  'none',
];
const POLL_MS = 10;
const LOG_CHARS_MAX = 2_000;

/** Its input ends with this process. A line before that says that the node has ended. */
const GUARD = 'read -r _ || kill -9 "$1"; read -r _; rm -rf "$2"';

/** Cleans up however this process ends. Test runners kill theirs, and then no listener runs. */
function startGuard(node: ChildProcess, folder: string): ChildProcess {
  const guard = spawn('/bin/sh', ['-c', GUARD, 'holdfast-guard', String(node.pid), folder], {
    stdio: ['pipe', 'ignore', 'ignore'],
    // Ctrl-C must not reach it.
    detached: true,
  });
  // Without a shell, only `stop` cleans up.
  for (const emitter of [guard, guard.stdin]) emitter.on('error', () => undefined);
  node.once('exit', () => guard.stdin.write('\n'));
  guard.unref();
  return guard;
}

function launch(binary: string, flags: string[], log: string, hasClock: boolean): ChildProcess {
  // The node would take settings from these variables, which are meant for another one.
  const variables = Object.entries(process.env).filter(([name]) => !name.startsWith('HOLDFAST_'));
  const output = openSync(log, 'a');
  try {
    const env = Object.fromEntries(variables);
    return hasClock
      ? spawn(binary, ['serve', '--test-clock', ...flags], { env, stdio: ['pipe', 'pipe', output] })
      : spawn(binary, ['serve', ...flags], { env, stdio: ['ignore', output, output] });
  } finally {
    closeSync(output);
  }
}

function clockCalls(
  clock: TestClock | undefined,
): Pick<TemporaryNode, 'now' | 'advance' | 'drain'> {
  const get = (): TestClock => {
    if (clock !== undefined) return clock;
    throw new Error('the node has no test clock: use startTemporaryNode({ testClock: true })');
  };
  return {
    now: async () => get().advance(0),
    async advance(span) {
      await get().advance(span);
    },
    drain: async (worker, options) => get().drain(worker, options),
  };
}

/** Resolves when the node listens, on a free port of 127.0.0.1, with an empty data directory. */
export async function startTemporaryNode(options?: TemporaryNodeOptions): Promise<TemporaryNode> {
  const set = OPTIONS.read(options);
  const binary = optional(toText, set.binary, 'binary') || serverProgram();
  const flags = toList(set.flags ?? [], 'flags', toText);
  const timeoutMs = toMs(set.timeout ?? '60s', 'timeout');
  const keptDir = optional(toText, set.dataDir, 'dataDir');
  const hasClock = toFlag(set.testClock ?? false, 'testClock');
  noteTest();

  const folder = mkdtempSync(join(tmpdir(), 'holdfast-node-'));
  const dataDir = keptDir ?? join(folder, 'data');
  const [log, ports] = [join(folder, 'log'), join(dataDir, 'ports.json')];
  rmSync(ports, { force: true });
  const child = launch(binary, ['--data-dir', dataDir, ...PORT_FLAGS, ...flags], log, hasClock);
  let problem: string | undefined;
  const ended = new Promise<void>((resolve) => {
    child.on('error', (error) => {
      problem = `${error.message}; ${HOW_TO_GET_A_SERVER}`;
      resolve();
    });
    child.once('exit', (code, signal) => {
      problem = `it ended with ${signal ?? `exit code ${code ?? 0}`}`;
      resolve();
    });
  });
  const guard = child.pid === undefined ? undefined : startGuard(child, folder);
  const stop = async (): Promise<void> => {
    child.ref();
    child.kill('SIGKILL');
    await ended;
    guard?.kill('SIGKILL');
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  };

  // The node writes this file in one step, after it has opened its ports.
  for (let waitedMs = 0; !existsSync(ports); waitedMs += POLL_MS) {
    if (waitedMs > timeoutMs) problem ??= `it did not listen within ${describe(timeoutMs)}`;
    if (problem !== undefined) {
      const output = readFileSync(log, 'utf8').slice(-LOG_CHARS_MAX);
      const error = new Error(`could not start ${binary}: ${problem}\n${output}`.trim());
      await stop();
      throw error;
    }
    await pause(POLL_MS);
  }
  child.unref();
  const { grpc: endpoint } = JSON.parse(readFileSync(ports, 'utf8')) as { grpc: string };
  return {
    endpoint,
    process: child,
    stop,
    ...clockCalls(hasClock ? new TestClock(child) : undefined),
  };
}
