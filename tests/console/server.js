// A node of the binary in HOLDFAST_BIN, and ways to fill it with jobs.

import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';

export const PATIENCE_MS = Number(process.env.PATIENCE_MS ?? 90_000);
const BINARY = process.env.HOLDFAST_BIN ?? assert.fail('HOLDFAST_BIN must name a holdfast binary');
const CLOCK_TICK_MS = 10;

/** @param {() => unknown} condition */
export async function until(condition) {
  const deadline = performance.now() + PATIENCE_MS;
  while (!(await condition())) {
    assert(performance.now() < deadline, `still false after ${PATIENCE_MS} ms: ${condition}`);
    await pause(50);
  }
}

export class Server {
  folder = mkdtempSync(join(process.env.TEST_TMPDIR ?? tmpdir(), 'holdfast-console-'));
  ports = { grpc: '127.0.0.1:0', http: '127.0.0.1:0' };
  token = '';
  /** @type {import('node:child_process').ChildProcess | undefined} */
  #process;

  constructor() {
    process.once('exit', () => {
      this.#process?.kill('SIGKILL');
      rmSync(this.folder, { recursive: true, force: true, maxRetries: 3 });
    });
  }

  get url() {
    return `http://${this.ports.http}/`;
  }

  /**
   * A second start uses the same data and ports.
   * @param {string[]} flags
   */
  async start(...flags) {
    const file = join(this.folder, 'ports.json');
    rmSync(file, { force: true });
    const listeners = [
      `--listen=${this.ports.grpc}`,
      `--listen-http=${this.ports.http}`,
      '--listen-beanstalk=none',
    ];
    const child = spawn(
      BINARY,
      ['serve', `--data-dir=${this.folder}`, '--min-free-bytes=64MiB', ...listeners, ...flags],
      {
        env: {},
      },
    );
    this.#process = child;
    let log = '';
    child.stderr.on('data', (text) => (log += text));
    await until(() => {
      assert.equal(child.exitCode ?? child.signalCode, null, log);
      return existsSync(file);
    });
    this.ports = JSON.parse(readFileSync(file, 'utf8'));
    await until(async () => (await fetch(`${this.url}readyz`)).ok);
    return this;
  }

  async kill() {
    if (this.#process?.kill('SIGKILL')) await once(this.#process, 'exit');
  }

  cpuMs() {
    const fields = readFileSync(`/proc/${this.#process?.pid}/stat`, 'utf8')
      .replace(/.*\) /, '')
      .split(' ');
    return (Number(fields[11]) + Number(fields[12])) * CLOCK_TICK_MS;
  }

  /**
   * Runs a shell command in which `holdfast` talks to this node, and returns its output.
   * @param {string} command
   */
  async shell(command) {
    const script = `holdfast() { "$0" "$@" --endpoint ${this.ports.grpc}; }; ${command}`;
    const { stdout } = await promisify(execFile)('sh', ['-c', script, BINARY]);
    return stdout.trim();
  }

  /**
   * @template {keyof Api.Methods} Method
   * @param {Method} method
   * @param {Api.Request<Api.Methods[Method]['request']>} request
   * @returns {Promise<Api.Methods[Method]['response']>}
   */
  async call(method, request) {
    const headers = {
      'Content-Type': 'application/json',
      ...(this.token && { Authorization: `Bearer ${this.token}` }),
    };
    const response = await fetch(`${this.url}v1/${method}`, {
      method: 'POST',
      headers,
      body: JSON.stringify(request),
    });
    const answer = await response.json();
    assert(response.ok, `${method}: ${answer.message}`);
    return answer;
  }

  /**
   * Returns the ids.
   * @param {string} queue
   * @param {(string | Buffer)[]} bodies
   * @param {Api.Request<Api.JobSpec>} spec
   */
  async enqueue(queue, bodies, spec = {}) {
    const jobs = bodies.map((body) => ({ ...spec, body: Buffer.from(body).toString('base64') }));
    const { results } = await this.call('Holdfast/Enqueue', { queue, jobs });
    return results.map(({ job_id, error }) => (error ? assert.fail(error.message) : job_id));
  }

  /**
   * Adds jobs that a worker has buried, and returns their ids.
   * @param {string} queue
   * @param {string[]} bodies
   * @param {Api.Request<Api.FailureReport>} failure
   * @param {Api.Request<Api.JobSpec>} [spec]
   */
  async fail(queue, bodies, failure, spec) {
    const ids = await this.enqueue(queue, bodies, { ...spec, priority: 0 });
    for (let left = ids.length; left > 0;) {
      const { jobs } = await this.call('Holdfast/Reserve', {
        queues: [queue],
        max_jobs: left,
        wait: '60s',
      });
      assert(jobs.length > 0, `${queue} hands out no jobs`);
      await this.call('Holdfast/Bury', { leases: jobs.map(({ lease }) => lease), failure });
      left -= jobs.length;
    }
    return ids;
  }

  /** @param {string} name */
  async counts(name) {
    const { counts } = await this.call('Holdfast/GetQueue', { name });
    return { ready: Number(counts?.ready), buried: Number(counts?.buried) };
  }

  /**
   * Waits until sorted lists include the queue.
   * @param {string} search
   */
  sampled(search) {
    return until(async () => (await this.call('Holdfast/ListQueues', { search })).queues.length);
  }
}
