// The roles `serve`, `plain`, `pair`, `hoard` and `drive` of tests/clients/CONTRACT.md.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { Bury, Item, Retry, Snooze, Worker } from 'holdfast';
import { abilities } from './abilities.mjs';

export function say(event, facts) {
  process.stdout.write(`${JSON.stringify({ event, ...facts })}\n`);
}

async function handle(job) {
  const { n, kind, gate, text } = job.data;
  say('start', { n });
  if (kind === 'progress') job.progress(0.5, text);
  while (gate !== '' && !existsSync(gate)) await pause(10);
  say('end', { n });
  if (kind.startsWith('chain')) job.followUp(`${job.queue}.next`, job.data, { group: text });
  if (['fail', 'rescue', 'chain_fail'].includes(kind)) throw new Error(text);
  if (kind === 'bury') throw new Bury(text);
  if (kind === 'snooze') throw new Snooze('1h');
  if (kind === 'retry') throw new Retry(text, { delay: '1h' });
  if (kind === 'hold_group') throw new Snooze({ holdGroup: '30m' });
  if (kind === 'hold_queue') throw new Snooze({ holdQueue: '30m' });
  if (kind === 'describe') {
    return { text: [job.id, job.queue, job.attempt, job.group, job.attributes.note].join(' ') };
  }
  const batch = job.endedBatch;
  return { text: kind === 'summary' ? `${batch.done}/${batch.failed}/${batch.total}` : text };
}

async function surround({ data: { n, kind, text } }, next) {
  say('before', { n });
  if (kind === 'veto') throw new Bury(text);
  try {
    await next();
  } catch (error) {
    if (kind !== 'rescue') throw error;
  } finally {
    say('after', { n });
  }
}

const onEvent = ({ kind, message }) => console.error(kind, message);

export function serve(client, queue) {
  const options = { concurrency: 32, stopTimeout: '120s', middleware: [surround], onEvent };
  return new Worker(client, queue, handle, options);
}

export function plain(client, queue) {
  return new Worker(client, queue, handle, { onEvent });
}

export function pair(client, queue) {
  const queueConcurrency = { [`${queue}.one`]: 1, [`${queue}.three`]: 3 };
  const queues = [queue, ...Object.keys(queueConcurrency)];
  return new Worker(client, queues, handle, { concurrency: 2, queueConcurrency, onEvent });
}

async function holdMemory(job) {
  const { n, kind } = job.data;
  const memory = Buffer.alloc(20 << 20, 1);
  say('held', { n });
  if (kind === 'fail') throw new Error(`failed with ${memory.length} bytes`);
  if (kind === 'snooze') throw new Snooze('1h');
  if (kind === 'program') await once(spawn('conformance-program'), 'close');
  if (kind === 'suspend') await job.call(`${job.queue}.children`, { n });
  return memory.at(-1);
}

export function hoard(client, queue) {
  return new Worker(client, queue, holdMemory, { concurrency: 1, onEvent });
}

function toJob({ data, hex, priority, group, attributes, delay_ms: delay, dedup_key: dedupKey }) {
  return [data ?? Buffer.from(hex, 'hex'), { priority, group, attributes, delay, dedupKey }];
}

export async function drive(client, queue, lines) {
  const toItem = (item) => new Item(...toJob(item));
  const onProgress = ({ fraction, text }) => say('progress', { fraction, text });
  const commands = {
    ...abilities(client, queue),
    enqueue: (command) => client.enqueueWithResult(queue, ...toJob(command)),
    many: async ({ items }) => ({ ids: await client.enqueueMany(queue, items.map(toItem)) }),
    wait: ({ id }) => client.waitForJob(id, { onProgress }),
    call: ({ data }) => client.enqueueAndWait(queue, data),
    async batch({ name, items, data }) {
      const batch = client.batch(queue, name, { onEnd: { queue, data } });
      await batch.addMany(items.map(toItem));
      await batch.close();
    },
    async schedule({ name, data, cron, time_zone: timeZone }) {
      await client.putSchedule(queue, name, data, { cron, timeZone });
    },
    unschedule: ({ name }) => client.deleteSchedule(queue, name),
  };
  for await (const line of lines) {
    const command = JSON.parse(line);
    try {
      say('answer', await commands[command.op](command));
    } catch (error) {
      say('answer', { error: error.message });
    }
  }
}
