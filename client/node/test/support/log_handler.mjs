// The handler's module for job_log_test.mjs.

export default function logAndFail(job) {
  job.log('opened', { page: 1 });
  // So many reports that the last one is still held back when the handler throws.
  for (let i = 1; i <= 40; ++i) job.progress(job.data === 'throw' ? i / 100 : 0.4, 'resizing');
  if (job.data === 'throw') throw new Error('too large');
  process.kill(process.pid, 'SIGKILL');
}
