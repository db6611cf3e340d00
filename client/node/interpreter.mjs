// Runs the generated workflows of tests/clients/workflows: interpreter.mjs ENDPOINT QUEUE
//
// It also runs with version 0.3.0, on workflows that use nothing newer.

import * as holdfast from 'holdfast';

const [endpoint, queue] = process.argv.slice(2);
const counts = new Map();

class Declined extends Error {}
holdfast.registerErrors?.(Declined);

const hours = (count) => (count === undefined ? undefined : `${count}h`);
const nameOf = ({ name, unnamed }) => (unnamed ? undefined : name);

function count({ data: { id } }, name) {
  const key = `${id} ${name}`;
  return counts.set(key, (counts.get(key) ?? 0) + 1).get(key);
}

function effect(job, { name, fails = 0 }, last) {
  process.stdout.write(`${job.data.id} ${name} ${last}\n`);
  if (count(job, name) <= fails) throw new Declined(name);
  return `${name}(${last})`;
}

/** Throws again what the workflows do not catch. */
function describe(error) {
  if (error instanceof Declined) return `declined:${error.message}`;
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

  start({ source }, last) {
    this.handles.set(source.name, SOURCES[source.op](this.job, source, last));
  }

  async await({ handle }) {
    return textOf(await this.handles.get(handle));
  }

  step(op, last) {
    return this.job.step(op.name, () => effect(this.job, op, last), { attempts: op.attempts });
  }

  sleep(op) {
    return this.job.sleep(hours(op.hours), nameOf(op));
  }

  async try(op, last) {
    try {
      return await this.run(op.body, last);
    } catch (error) {
      return await this.run(op.catch, describe(error));
    }
  }

  if(op, last) {
    return this.run(last === op.equals ? op.then : op.else, last);
  }

  async all({ branches }, last) {
    return textOf(await Promise.all(branches.map((branch) => this.run(branch, last))));
  }

  bury() {
    throw new holdfast.Bury('buried');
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
    const branches = op.branches.map((branch, i) => this.run(branch, last).then(() => String(i)));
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
new holdfast.Worker(new holdfast.Client(endpoint), queue, handler, { concurrency: 16 });
