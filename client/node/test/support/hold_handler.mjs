// A handler for child processes. The name of a job's group is the length of its hold.

import { Snooze } from '../../dist/index.mjs';

export default function hold(job) {
  throw new Snooze({ holdGroup: job.group });
}
