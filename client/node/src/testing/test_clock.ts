// The clock of a temporary node. server/daemon/test_clock_input.h has the protocol.

import type { ChildProcess } from 'node:child_process';
import type { Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { type Span, describe, toMs } from '../model/duration';
import { InvalidField, name } from '../model/field_checks';
import { OptionNames } from '../model/options';
import { toFlag, wholeNumber } from '../model/values';
import type { Worker } from '../worker/worker';
import { shareAcrossCopies } from '../model/copies';
import { performance } from '../model/real_time';

export interface NodeDrainOptions {
  /** False: the clock does not skip, so only the jobs that are ready run. By default true. */
  advance?: boolean;
  /** How long the drain may take in real time. By default 30 s. */
  timeout?: Span;
  /** How many attempts may fail. By default 1,000. */
  maxFailures?: number;
}

/** What a temporary node's `drain` has done. */
export interface DrainResult {
  /** The jobs that the worker finished. */
  done: number;
  /** Its attempts that failed or buried their job. */
  failed: number;
  /** The buried jobs in its queues at the end. */
  buried: number;
  /** The other jobs that are still there. */
  left: number;
}

/** A drain reached its `timeout` or `maxFailures`. */
export class DrainError extends Error {
  override readonly name: string = 'DrainError';

  constructor(
    why: string,
    /** The counts until then. */
    readonly result: DrainResult,
  ) {
    super(`the queues did not drain: ${why}; ${JSON.stringify(result)}`);
  }
}

shareAcrossCopies({ DrainError });

/** During a drain, a handler for many jobs waits only for those that are already on their way. */
const COLLECT_MS_MAX = 100;
const OPTIONS = new OptionNames<NodeDrainOptions>('drain', ['advance', 'timeout', 'maxFailures']);

/**
 * Sends commands to the node's standard input. It keeps the process alive only while one is open.
 * @internal
 */
export class TestClock {
  private readonly commands: Socket;
  private readonly responses: Socket;
  private readonly waiting: ((line: string) => void)[] = [];
  private isClosed = false;

  constructor(node: ChildProcess) {
    this.commands = (node.stdin as Socket).on('error', () => undefined).unref();
    this.responses = (node.stdout as Socket).unref();
    createInterface({ input: this.responses })
      .on('line', (line) => this.waiting.shift()?.(line))
      .on('close', () => {
        this.isClosed = true;
        for (const wake of this.waiting.splice(0)) wake('');
      });
  }

  /** Resolves to the node's new time. */
  async advance(span: Span): Promise<Date> {
    const [micros = 0] = await this.send(`advance ${BigInt(Math.ceil(toMs(span, 'span') * 1e3))}`);
    return new Date(micros / 1e3);
  }

  async drain<T>(worker: Worker<T>, options?: NodeDrainOptions): Promise<DrainResult> {
    const set = OPTIONS.read(options);
    const waits = toFlag(set.advance ?? true, 'advance') ? 'skip' : 'keep';
    const timeoutMs = toMs(set.timeout ?? '30s', 'timeout');
    const maxFailures = wholeNumber(set.maxFailures ?? 1_000, 'maxFailures', 0, 2 ** 32 - 1);
    const queues = worker.lanes.flatMap((lane) => lane.queues);
    for (const { calls } of worker.lanes) {
      if (calls.maxJobs !== undefined) calls.maxWaitMs = Math.min(calls.maxWaitMs, COLLECT_MS_MAX);
    }
    const deadline = performance.now() + timeoutMs;
    let [why, left, buried] = ['', 0, 0];
    const result = (): DrainResult => {
      const { counts } = worker.status();
      return { done: counts.done, failed: counts.failed + counts.buried, buried, left };
    };
    if (worker.status().state.startsWith('clos')) {
      throw new TypeError('worker: it is closed, and each drain needs a new one');
    }
    try {
      for (const queue of queues) name('queue', queue);
      while (why === '') {
        const response = await this.send(`step ${waits} ${queues.join(' ')}`);
        [, , left = 0, buried = 0] = response;
        const { error } = worker.status();
        if (error !== undefined) throw error;
        if (!response[1]) break;
        if (performance.now() > deadline) why = `they still have work after ${describe(timeoutMs)}`;
        if (why !== '' && worker.status().running > 0) why += ', and a handler is still running';
        if (result().failed > maxFailures) why = `more than ${maxFailures} attempts have failed`;
      }
      if (why !== '') worker.hurry();
    } catch (error) {
      worker.hurry();
      throw error instanceof InvalidField ? new TypeError(error.message) : error;
    } finally {
      await worker.close();
    }
    if (why !== '') throw new DrainError(why, result());
    return result();
  }

  /** Resolves to the numbers of the response. The first one is the time in microseconds. */
  private async send(command: string): Promise<number[]> {
    let line = '';
    if (!this.isClosed) {
      this.responses.ref();
      this.commands.write(`${command}\n`);
      line = await new Promise<string>((resolve) => this.waiting.push(resolve));
      if (this.waiting.length === 0) this.responses.unref();
    }
    const [status, ...rest] = line.split(' ');
    if (status === 'ok') return rest.map(Number);
    throw new Error(`the test clock failed: ${rest.join(' ') || 'the node has stopped'}`);
  }
}
