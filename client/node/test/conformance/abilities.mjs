// The commands of `drive` for the table of abilities in tests/clients/CONTRACT.md.

import { FakeHoldfast, Snooze } from 'holdfast';

async function collect(items, field) {
  const values = [];
  for await (const item of items) values.push(item[field]);
  return values;
}

export function abilities(client, queue) {
  let reserved;
  let pending;
  const tasks = {
    move: ({ target, state, group }) => client.moveJobs(queue, target, { state, group }),
    send_back: ({ state, group }) => client.sendBackJobs(queue, { state, group }),
    retry: ({ state, group }) => client.retryJobs(queue, { state, group }),
    delete: ({ state, group }) => client.deleteMatchingJobs(queue, state, { group }),
  };
  return {
    async get_job({ id }) {
      const job = await client.getJob(id);
      const { state, priority, group = '', failures, body } = job;
      return { state, queue: job.queue, priority, group, failures, data: JSON.parse(body) };
    },
    list_jobs: async ({ state }) => ({ ids: await collect(client.listJobs(queue, state), 'id') }),
    async get_queue() {
      const { counts, paused } = await client.getQueue(queue);
      return { ...counts, paused };
    },
    list_queues: async ({ prefix }) => ({
      names: await collect(client.listQueues(prefix), 'name'),
    }),
    pause: () => client.pauseQueue(queue),
    resume: () => client.resumeQueue(queue),
    async kick({ id }) {
      const [error] = await client.kickJobs([id]);
      if (error !== undefined) throw error;
    },
    purge: async () => void (await client.purgeQueue(queue)),
    push: async ({ url }) => void (await client.updatePush(queue, { subscribers: [url] })),
    unpush: () => client.deletePush(queue),
    async reserve() {
      [reserved] = await client.reserve(queue, { wait: '5s' });
      return { id: reserved?.id, data: reserved?.data };
    },
    settle: ({ how }) => client[how](reserved),
    async pend({ data }) {
      pending = await client.enqueuePending(queue, data);
      return { id: pending.id };
    },
    commit: async () => void (await pending.release()),
    async bulk(command) {
      const task = await client.waitForTask(await tasks[command.action](command));
      return { changed: task.changed };
    },
    // TypeScript checks the data of a handler, but `enqueue` takes any.
    typed: () => ({ unsupported: true }),
    test_job: ({ data }) => ({ data: new FakeHoldfast().makeJob(data).data }),
    words: () => ({ snooze: Snooze.name, close: client.batch(queue).close.name }),
  };
}
