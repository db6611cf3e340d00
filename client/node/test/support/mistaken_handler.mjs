// For a child process: makes the mistake that its job asks for, and passes the data on.

import { setTimeout as pause } from 'node:timers/promises';
import { Retry } from '../../dist/modules/index.js';

export default function handle(job) {
  if (job.data.leaves) [1, 2].forEach((ms) => pause(ms));
  if (job.data.drops) void new Retry();
  job.followUp('copies', job.data);
}
