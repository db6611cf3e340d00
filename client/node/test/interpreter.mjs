// Runs the generated workflows of tests/clients/workflows: interpreter.mjs ENDPOINT QUEUE
//
// It also runs with version 0.3.0, on workflows that use nothing newer.
//
// These variables show that no outcome depends on a stack trace:
//
//   INTERPRETER_DEPTH=20            each branch runs so many calls deep
//   INTERPRETER_STACK_LIMIT=0       sets Error.stackTraceLimit
//   INTERPRETER_SOURCE_MAPS=PATH    installs source-map-support from this name or absolute path

import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { setTimeout as pause } from 'node:timers/promises';
import { inspect } from 'node:util';
import * as holdfast from 'holdfast';

const { INTERPRETER_DEPTH = 0, INTERPRETER_STACK_LIMIT, INTERPRETER_SOURCE_MAPS } = process.env;
if (INTERPRETER_STACK_LIMIT) Error.stackTraceLimit = Number(INTERPRETER_STACK_LIMIT);
if (INTERPRETER_SOURCE_MAPS) createRequire(import.meta.url)(INTERPRETER_SOURCE_MAPS).install();

const [endpoint, queue] = process.argv.slice(2);
const client = new holdfast.Client(endpoint);
const counts = new Map();

class Declined extends Error {}
holdfast.registerErrors?.(Declined);

const hours = (count) => (count === undefined ? undefined : `${count}h`);
const nameOf = ({ name, unnamed }) => (unnamed ? undefined : name);

function count({ data: { id } }, name) {
  const key = `${id} ${name}`;
  return counts.set(key, (counts.get(key) ?? 0) + 1).get(key);
}

function effect(job, { name, fails = 0, status }, last) {
  process.stdout.write(`${job.data.id} ${name} ${last}\n`);
  if (count(job, name) > fails) return `${name}(${last})`;
  throw Object.assign(new Declined(name), status && { response: { status, data: 'empty' } });
}

async function cancelledEffect(job, op, last) {
  await client.cancelJob(job.id);
  await pause(50);
  return effect(job, op, last);
}

function pickVersion() {
  const file = process.env.INTERPRETER_VERSIONS;
  const digits = file ? readFileSync(file, 'utf8') : '2';
  return digits[Math.floor(Math.random() * digits.length)];
}

function read(error, reads) {
  if (reads === 'status') return `:${error.response.status}`;
  if (reads === 'body') return `:${error.response.data}`;
  if (reads === 'log') void [inspect(error), String(error), error.stack, JSON.stringify(error)];
  return '';
}

async function nested(depth, run) {
  return await (depth > 0 ? nested(depth - 1, run) : run());
}

/** Throws again what the workflows do not catch. */
function describe(error, reads) {
  if (error instanceof Declined) return `declined:${error.message}${read(error, reads)}`;
  if (holdfast.ReceiveTimeout && error instanceof holdfast.ReceiveTimeout) return 'timeout';
  if (!(error instanceof holdfast.ChildFailed)) throw error;
  return error.outcome === 'timeout' ? 'timeout' : `child:${error.outcome}`;
}

const child = (job, name, last, body) => ({ id: `${job.data.id}/${name}`, last, body });

const SOURCES = {
  call: (job, op, last) =>
    job.call(queue, child(job, op.name, last, op.body), {
      name: nameOf(op),
      timeout: hours(op.timeout),
    }),
  map(job, op, last) {
    const items = op.bodies.map((body, i) => child(job, `${op.name}.${i}`, last, body));
    return job.map(queue, items, { name: nameOf(op), concurrency: op.concurrency });
  },
  timer: (job, op) => job.timer(hours(op.hours), { name: op.name }),
  receive: (job, op) => job.receive(op.message, { timeout: hours(op.timeout) }),
};

const textOf = (value) => (Array.isArray(value) ? value.join('+') : (value ?? 'fired'));

/** One run of a handler. Each op is a method, which returns the new `last` or nothing. */
class Interpreter {
  handles = new Map();
  version = pickVersion();

  constructor(job) {
    this.job = job;
  }

  async run(ops, last) {
    for (const op of ops) {
      if (op.op in SOURCES) last = textOf(await SOURCES[op.op](this.job, op, last));
      else last = (await this[op.op](op, last)) ?? last;
    }
    return last;
  }

  branch(ops, last) {
    const run = () => this.run(ops, last);
    return INTERPRETER_DEPTH ? nested(Number(INTERPRETER_DEPTH), run) : run();
  }

  start({ source }, last) {
    this.handles.set(source.name, SOURCES[source.op](this.job, source, last));
  }

  async await({ handle }) {
    return textOf(await this.handles.get(handle));
  }

  step(op, last) {
    const work = op.cancels ? cancelledEffect : effect;
    return this.job.step(op.name, () => work(this.job, op, last), { attempts: op.attempts });
  }

  patched(op, last) {
    const isNew = this.version === '2' ? this.job.patched(op.name) : this.version === '3';
    return this.run(isNew ? op.then : op.else, last);
  }

  on_abort({ body }, last) {
    this.job.onAbort(queue, child(this.job, 'cleanup', last, body));
  }

  sleep(op) {
    return this.job.sleep(hours(op.hours), nameOf(op));
  }

  async try(op, last) {
    try {
      return await this.run(op.body, last);
    } catch (error) {
      return await this.run(op.catch, describe(error, op.reads));
    }
  }

  if(op, last) {
    return this.run(last === op.equals ? op.then : op.else, last);
  }

  async all({ branches }, last) {
    return textOf(await Promise.all(branches.map((branch) => this.branch(branch, last))));
  }

  bury({ name }) {
    if (name === undefined || count(this.job, name) === 1) throw new holdfast.Bury('buried');
  }

  crash({ name }) {
    if (count(this.job, name) === 1) throw new Error('crashed');
  }

  async first({ name, handles: keys }) {
    const handles = keys.map((key) => this.handles.get(key));
    return keys[(await this.job.first(handles, { name })).index];
  }

  cancel({ handle }) {
    this.handles.get(handle).cancel();
  }

  restart({ body }, last) {
    return this.job.restart({ id: this.job.data.id, last, body });
  }

  any({ handles: keys }) {
    return Promise.race(keys.map((key) => this.handles.get(key).then(() => key)));
  }

  async race(op, last) {
    const branches = op.branches.map((branch, i) =>
      this.branch(branch, last).then(() => String(i)),
    );
    const value = await this.run(op.then, await Promise.race(branches));
    await Promise.all(branches);
    return value;
  }

  async duel({ names, fast }, last) {
    let open;
    const gate = new Promise((resolve) => (open = resolve));
    const steps = names.map(async (name, i) => {
      await this.job.step(name, async () => {
        if (i !== fast) await gate;
        return effect(this.job, { name }, last);
      });
      return name;
    });
    const winner = await Promise.race(steps);
    open();
    await Promise.all(steps);
    return winner;
  }
}

const handler = (job) => new Interpreter(job).run(job.data.body, job.data.last);
new holdfast.Worker(client, queue, handler, { concurrency: 16 });
