import * as openTelemetry from '@opentelemetry/api';
import { Client, Worker } from 'holdfast';

const hf = new Client('127.0.0.1:7400', { openTelemetry });

const worker = new Worker(hf, 'mail', (job) => console.log(job.data));
process.once('SIGTERM', () => worker.close());
