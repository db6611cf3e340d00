// For a child process: leaves work behind if its job asks for that, and passes the data on.

import { setTimeout as pause } from 'node:timers/promises';

export default function handle(job) {
  if (job.data.leaves) void pause(1);
  job.followUp('copies', job.data);
}
