import { Bury, Client, Worker } from 'holdfast';

const hf = new Client('127.0.0.1:7400');
await hf.enqueueMany('pages', [{ title: 'Home' }, {}, { title: 'Prices' }]);

function index(jobs) {
  const valid = jobs.filter((job) => job.data.title);
  for (const job of jobs) {
    if (!valid.includes(job)) job.fail(new Bury('the page has no title'));
  }
  console.log('indexed', valid.length);
}

const worker = Worker.jobs(hf, 'pages', index, { maxJobs: 100, maxWait: '1s' });
await worker.run({ handleSignals: true });
