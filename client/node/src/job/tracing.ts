// Carries a trace from producer to handler. The program passes its own copy of OpenTelemetry's API,
// so this package does not depend on it, and a bundler has nothing to resolve.

import { describeError } from '../model/error_text';
import type { Inject } from '../model/item';
import type { Job } from './job';
import type { Middleware } from './middleware';
import { optional, toFunction } from '../model/values';
import { verdictIn } from '../model/verdicts';

const CONSUMER = 4; // SpanKind
const ERROR = 2; // SpanStatusCode

interface TraceSpan {
  recordException(error: Error | string): void;
  setStatus(status: { code: number; message?: string }): unknown;
  end(): void;
}

/** What the package uses of `@opentelemetry/api`. */
export interface OpenTelemetryApi {
  ROOT_CONTEXT: unknown;
  context: {
    active(): unknown;
    with(context: unknown, run: () => unknown): unknown;
  };
  propagation: {
    inject(context: unknown, carrier: unknown): void;
    extract(context: unknown, carrier: unknown): unknown;
  };
  trace: {
    getSpanContext(context: unknown): unknown;
    setSpan(context: unknown, span: unknown): unknown;
    getTracer(name: string): {
      startSpan(name: string, options?: object, context?: unknown): TraceSpan;
    };
  };
}

/** @internal */
export interface Tracing {
  inject: Inject | undefined;
  middleware: Middleware[];
  /** Runs one call of a handler for many jobs. */
  aroundJobs?: (jobs: readonly Job[], next: () => Promise<unknown>) => Promise<unknown>;
}

function toApi(given: OpenTelemetryApi, name: string): OpenTelemetryApi {
  const { context, propagation, trace, ROOT_CONTEXT } = given as Partial<OpenTelemetryApi>;
  if (context && propagation && trace && ROOT_CONTEXT) return given;
  throw new TypeError(
    `${name}: pass the module, from import * as ${name} from '@opentelemetry/api'`,
  );
}

function startSpan({ trace }: OpenTelemetryApi, job: Job, parent: unknown): TraceSpan {
  const attributes = {
    'messaging.system': 'holdfast',
    'messaging.destination.name': job.queue,
    'messaging.message.id': String(job.id),
    'holdfast.attempt': job.attempt,
  };
  // A retry may come days later, so it starts a new trace.
  const root = job.attempt > 1;
  const producer = trace.getSpanContext(parent);
  const links = root && producer !== undefined ? [{ context: producer }] : [];
  const options = { kind: CONSUMER, attributes, root, links };
  return trace.getTracer('holdfast').startSpan(`process ${job.queue}`, options, parent);
}

function recordEnding(span: TraceSpan, ending: unknown, usual: 'done' | 'fail'): void {
  const kind = verdictIn(ending)?.kind ?? usual;
  if (kind === 'done' || kind === 'return') return;
  const { type, message, stack } = describeError(ending);
  span.recordException({ name: type, message, stack });
  span.setStatus({ code: ERROR, message });
}

/** Ends the span when `next` has ended. */
async function runIn(
  { context, trace }: OpenTelemetryApi,
  span: TraceSpan,
  parent: unknown,
  next: () => Promise<unknown>,
): Promise<unknown> {
  try {
    const result = await context.with(trace.setSpan(parent, span), next);
    recordEnding(span, result, 'done');
    return result;
  } catch (error) {
    recordEnding(span, error, 'fail');
    throw error;
  } finally {
    span.end();
  }
}

function traceJobs(api: OpenTelemetryApi): Middleware {
  return async (job, next) => {
    // The active context is that of the code that created the worker.
    const parent = api.propagation.extract(api.ROOT_CONTEXT, job.attributes);
    const unlessSuspended = (error: unknown): void => {
      if (!job.suspended) throw error;
    };
    await runIn(api, startSpan(api, job, parent), parent, () => next().catch(unlessSuspended));
  };
}

/** A span has only one parent, so that of a call starts a new trace with links to the producers. */
function traceCalls(api: OpenTelemetryApi): Tracing['aroundJobs'] {
  const { trace, propagation, ROOT_CONTEXT } = api;
  return (jobs, next) => {
    const queue = jobs[0]?.queue ?? '';
    const attributes = {
      'messaging.system': 'holdfast',
      'messaging.destination.name': queue,
      'messaging.batch.message_count': jobs.length,
    };
    const links = jobs.flatMap((job) => {
      const context = trace.getSpanContext(propagation.extract(ROOT_CONTEXT, job.attributes));
      return context === undefined ? [] : [{ context }];
    });
    const options = { kind: CONSUMER, attributes, links };
    const span = trace.getTracer('holdfast').startSpan(`process ${queue}`, options, ROOT_CONTEXT);
    return runIn(api, span, ROOT_CONTEXT, next);
  };
}

/** @internal */
export function toTracing(options: {
  inject?: Inject | undefined;
  openTelemetry?: OpenTelemetryApi | undefined;
}): Tracing {
  const own = optional(toFunction, options.inject, 'inject');
  const api = optional(toApi, options.openTelemetry, 'openTelemetry');
  if (api === undefined) return { inject: own, middleware: [] };
  const inject: Inject = (attributes) => {
    api.propagation.inject(api.context.active(), attributes);
    own?.(attributes);
  };
  return { inject, middleware: [traceJobs(api)], aroundJobs: traceCalls(api) };
}
