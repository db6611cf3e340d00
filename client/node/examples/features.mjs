import { Client } from 'holdfast';

const hf = new Client('127.0.0.1:7400');

// Every night at three, with one job per tick however many processes run this line.
await hf.putSchedule('backups', 'nightly', {}, { cron: '0 3 * * *', timeZone: 'Europe/Berlin' });
// At most 500 jobs an hour, across all workers.
await hf.updateQueue('sync', { maxRate: { jobs: 500, period: '1h', burst: 20 } });
// No second job for this user until the first one is done.
await hf.enqueue('sync', { user: 17 }, { dedupKey: 'user-17', dedupScope: 'done' });
