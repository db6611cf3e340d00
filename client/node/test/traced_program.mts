// Runs jobs under the real SDK, and prints their spans. tracing_test.mjs bundles it.

import * as openTelemetry from '@opentelemetry/api';
import {
  InMemorySpanExporter,
  NodeTracerProvider,
  SimpleSpanProcessor,
} from '@opentelemetry/sdk-trace-node';
import { Bury, Client, type Job, Retry, Skip, Worker } from 'holdfast';

const exporter = new InMemorySpanExporter();
new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register();
const tracer = openTelemetry.trace.getTracer('test');
const hf = new Client(process.argv[2], { openTelemetry, inject: (to) => (to.own = 'kept') });

async function handle(job: Job): Promise<unknown> {
  await hf.getQueue(job.queue);
  if (job.queue === 'retried' && job.attempt === 1) throw new Retry({ delay: 0 });
  if (job.queue === 'buried') return new Bury('no such user');
  if (job.queue !== 'first') throw new Skip();
  tracer.startSpan('inside').end();
  job.followUp('next', {});
  return job.attributes.own;
}

async function main(): Promise<void> {
  await hf.enqueue('untraced', {});
  const result = await tracer.startActiveSpan('request', async (span) => {
    new Worker(hf, ['first', 'next', 'retried', 'buried', 'untraced'], handle);
    await hf.enqueueMany('retried', [{}]);
    await hf.enqueue('buried', {});
    return hf.enqueueAndWait('first', {}).finally(() => span.end());
  });
  while (exporter.getFinishedSpans().length < 8) await hf.getQueue('first');
  await hf.close();
  const spans = exporter.getFinishedSpans();
  const nameOf = (of?: openTelemetry.SpanContext) =>
    spans.find((span) => span.spanContext().spanId === of?.spanId)?.name ?? '';
  const rows = spans.map((span) => [
    span.name,
    nameOf(span.parentSpanContext),
    nameOf(span.links[0]?.context),
    openTelemetry.SpanKind[span.kind],
    openTelemetry.SpanStatusCode[span.status.code],
  ]);
  console.log(JSON.stringify({ result, rows: rows.sort() }));
}

void main();
