// A node of the binary in HOLDFAST_BIN, and ways to fill it with jobs.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { Node, reserveAddress, waitUntil } from '../harness/harness.mjs';

const CLOCK_TICK_MS = 10;

export class Server extends Node {
  url = '';
  token = '';
  id = 1;

  /** @param {string[]} flags */
  async start(...flags) {
    if (!this.url) {
      this.settings['listen-http'] = await reserveAddress();
      this.url = `http://${this.settings['listen-http']}/`;
    }
    return super.start('--min-free-bytes=64MiB', ...flags);
  }

  cpuMs() {
    const fields = readFileSync(`/proc/${this.pid}/stat`, 'utf8').replace(/.*\) /, '').split(' ');
    return (Number(fields[11]) + Number(fields[12])) * CLOCK_TICK_MS;
  }

  /**
   * Runs a shell command in which `holdfast` talks to this node, and returns its output.
   * @param {string} command
   */
  async shell(command) {
    const script = `holdfast() { "$0" "$@" --endpoint ${this.address}; }; ${command}`;
    const { stdout } = await promisify(execFile)('sh', ['-c', script, this.binary]);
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
      'Holdfast-Accept': 'token_protects_nothing',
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

  /** @param {string} queue */
  async reserve(queue) {
    const request = { queues: [queue], wait: '60s', lease: '3600s', knows_waits: true };
    return (await this.call('Holdfast/Reserve', request)).jobs[0];
  }

  /**
   * Completes the queue's next job, and returns its id.
   * @param {string} queue
   * @param {Api.Request<Api.CompleteRequest>} request
   */
  async complete(queue, request) {
    const { id, lease, step_count } = await this.reserve(queue);
    const seen = request.mode === 'COMPLETE_MODE_SUSPEND' && { seen_steps: step_count };
    const { results } = await this.call('Holdfast/Complete', { lease, ...seen, ...request });
    assert.equal(results[0].error, undefined);
    return id;
  }

  /**
   * Waits until the queue exists and has this many ready jobs, and returns them.
   * @param {string} queue
   * @param {number} count
   */
  async readyJobs(queue, count) {
    await waitUntil(async () => (await this.counts(queue).catch(() => undefined))?.ready === count);
    const request = /** @type {const} */ ({ state: 'JOB_STATE_READY', view: 'JOB_VIEW_FULL' });
    return (await this.call('Holdfast/ListJobs', { queue, ...request })).jobs;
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
    return waitUntil(
      async () => (await this.call('Holdfast/ListQueues', { search })).queues.length,
    );
  }
}

/**
 * Starts a cluster, and returns its nodes with the leader of shard 0 first.
 * @param {number} size
 * @param {(index: number) => string[]} flagsOf
 */
export async function startServers(size, flagsOf = () => ['--shards=1']) {
  const addresses = await Promise.all(Array.from({ length: size }, reserveAddress));
  const members = addresses.map((address, i) => `${i + 1}=${address}`).join(',');
  const servers = await Promise.all(
    addresses.map((address, i) =>
      Object.assign(new Server(), { address, id: i + 1 }).start(
        `--node-id=${i + 1}`,
        `--initial-cluster=${members}`,
        ...flagsOf(i),
      ),
    ),
  );
  const leader = await waitUntil(async () =>
    Number((await servers[0].call('Cluster/GetCluster', {})).shards[0]?.leader),
  );
  return [...servers.splice(leader - 1, 1), ...servers];
}
