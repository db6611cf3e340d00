// The ways to write a handler and middleware. As a handler's module, it exits in the job's form.

import { setImmediate as nextTurn } from 'node:timers/promises';

function decorate(inner) {
  return (...args) => inner(...args);
}

/** Each turns `work` into a handler. Those with `generator` in their name never run it. */
export const HANDLERS = {
  sync: (work) => (job) => work(job),
  async: (work) => async (job) => {
    await nextTurn();
    await work(job);
  },
  decorated: (work) => decorate(HANDLERS.async(work)),
  'bound method': (work) => {
    const service = {
      work,
      async handle(job) {
        await this.work(job);
      },
    };
    return service.handle.bind(service);
  },
  partial: (work) => (async (first, job) => first(job)).bind(undefined, work),
  'callable object': (work) => new Proxy(() => {}, { apply: (_target, _this, [job]) => work(job) }),
  'lazy thenable': (work) => (job) => ({
    then: (resolve, reject) => HANDLERS.async(work)(job).then(resolve, reject),
  }),
  'decorated generator': (work) =>
    decorate(function* (job) {
      yield work(job);
    }),
  'async generator from a promise': (work) => async (job) =>
    (async function* () {
      yield work(job);
    })(),
};

export const MIDDLEWARE = {
  none: [],
  sync: [(_job, next) => next()],
  async: [async (_job, next) => void (await next())],
  'does not wait': [(_job, next) => void next()],
  'chains and does not wait': [(_job, next) => void next().finally(() => {})],
  'waits for something else': [
    async (_job, next) => {
      next();
      for (let turn = 0; turn < 5; ++turn) await nextTurn();
    },
  ],
  'catches everything': [(_job, next) => next().catch(() => {})],
  'never calls next': [(_job, next) => next().catch(() => {}), () => {}],
  'calls next too late': [(_job, next) => void setImmediate(next)],
};

export default (job) => HANDLERS[job.data](() => process.exit(0))(job);
