// One node with a test clock for all tests of a file. Each test uses its own queues.

import { after, before } from 'node:test';
import { Client, Worker, startTemporaryNode } from '../../dist/index.mjs';

const DAY_MS = 86_400_000;

/** Returns a function that each test calls with its context. */
export function sharedNode() {
  let node;
  before(async () => (node = await startTemporaryNode({ testClock: true })));
  after(() => node.stop());
  return async (t) => {
    const hf = new Client(node.endpoint, { warnings: 'error', onEvent() {} });
    t.after(() => hf.close());
    const [began, effects, warnings] = [await node.now(), [], []];
    t.mock.method(console, 'warn', (line) => warnings.push(/\[(\w+)\]$/.exec(line)?.[1] ?? line));
    const day = async () => Math.round((10 * ((await node.now()) - began)) / DAY_MS) / 10;

    /** An outside service that notes the day and the arguments of each call. */
    function service(name, respond = () => name) {
      return async (...given) => {
        effects.push([await day(), name, ...given].join(' '));
        return respond(...given);
      };
    }

    /** `handlers`: by queue. With `module`, that runs in a child process instead. */
    function drain(handlers, { advance, module, ...options } = {}) {
      const handler = module ?? ((job) => handlers[job.queue](job));
      const set = { concurrency: module ? 1 : 4, processes: Boolean(module), ...options };
      return node.drain(new Worker(hf, Object.keys(handlers), handler, set), {
        advance,
        timeout: '90s',
      });
    }

    /** Runs the jobs that are ready, now and after each of the spans. */
    async function pass(handlers, ...spans) {
      for (const span of [0, ...spans]) {
        await node.advance(span);
        await drain(handlers, { advance: false });
      }
    }

    /** The result of a job that is done. Otherwise its state and its last failure. */
    async function end(id) {
      const { outcome, state, result, failureRecords } = await hf.getJob(id, {
        withFinished: true,
      });
      return outcome === 'done'
        ? result
        : `${outcome ?? state} ${failureRecords.at(-1)?.message ?? ''}`.trim();
    }

    const add = (queue, data = 0, options = {}) =>
      hf.enqueue(queue, data, { keepFinished: '90d', ...options });
    const rows = async (id) => (await hf.listSteps(id)).map(({ kind, name }) => `${kind} ${name}`);
    return { node, hf, effects, warnings, day, service, add, drain, pass, end, rows };
  };
}

/** Returns or throws each of these in turn, and then repeats the last. */
export function inTurn(...results) {
  return () => {
    const result = results.length > 1 ? results.shift() : results[0];
    if (result instanceof Error) throw result;
    return result;
  };
}
