// For a child process: makes the mistake that its job asks for, and passes the data on.

import { setTimeout as pause } from 'node:timers/promises';
import { Retry } from '../../dist/modules/index.js';

export default function handle(job) {
  if (job.data.leaves) void pause(1);
  if (job.data.drops) void new Retry();
  job.followUp('copies', job.data);
}
