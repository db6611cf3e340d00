package io.holdfast;

import io.opentelemetry.api.OpenTelemetry;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanBuilder;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.api.trace.Tracer;
import io.opentelemetry.context.Context;
import io.opentelemetry.context.Scope;
import io.opentelemetry.context.propagation.TextMapGetter;
import io.opentelemetry.context.propagation.TextMapPropagator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;

/**
 * OpenTelemetry: a job carries its producer's context, and each handler runs in a span. Only this
 * class needs opentelemetry-api. The first attempt continues the producer's trace, and a retry
 * starts a new one with a link to it. A call with many jobs has one span, which links to them all.
 */
public final class Tracing implements Instrumentation {
  private static final TextMapGetter<Map<String, String>> GETTER = new TextMapGetter<>() {
    @Override
    public Iterable<String> keys(Map<String, String> attributes) {
      return attributes.keySet();
    }

    @Override
    public String get(Map<String, String> attributes, String key) {
      return attributes.get(key);
    }
  };

  private final Tracer tracer;
  private final TextMapPropagator propagator;

  /** Uses the tracer provider and the propagators of this instance. */
  public Tracing(OpenTelemetry telemetry) {
    tracer = telemetry.getTracer("io.holdfast");
    propagator = telemetry.getPropagators().getTextMapPropagator();
  }

  @Override
  public Map<String, String> attributes() {
    var attributes = new HashMap<String, String>();
    if (Span.current().getSpanContext().isValid()) {
      propagator.inject(Context.current(), attributes, Map::put);
    }
    return attributes;
  }

  @Override
  public Object around(Job<?> job, Callable<Object> next) throws Exception {
    Context producer = producerOf(job);
    SpanBuilder builder = spanFor(job.queue())
        .setAttribute("messaging.message.id", Long.toString(job.id()))
        .setAttribute("holdfast.attempt", job.attempt());
    if (job.attempt() == 1) {
      builder.setParent(producer);
    } else {
      builder.setNoParent().addLink(Span.fromContext(producer).getSpanContext());
    }
    return run(builder.startSpan(), producer, next);
  }

  @Override
  public Object aroundJobs(List<Job<?>> jobs, Callable<Object> next) throws Exception {
    SpanBuilder builder = spanFor(jobs.get(0).queue())
        .setNoParent()
        .setAttribute("messaging.batch.message_count", jobs.size());
    jobs.forEach(job -> builder.addLink(Span.fromContext(producerOf(job)).getSpanContext()));
    return run(builder.startSpan(), Context.root(), next);
  }

  private Context producerOf(Job<?> job) {
    return propagator.extract(Context.root(), job.attributes(), GETTER);
  }

  private SpanBuilder spanFor(String queue) {
    return tracer.spanBuilder("process " + queue)
        .setSpanKind(SpanKind.CONSUMER)
        .setAttribute("messaging.system", "holdfast")
        .setAttribute("messaging.destination.name", queue);
  }

  private static Object run(Span span, Context context, Callable<Object> next) throws Exception {
    try (Scope scope = context.with(span).makeCurrent()) {
      return next.call();
    } catch (Exception | Error error) {
      if (error instanceof Verdict verdict
          ? verdict.ending.isFailure() : !(error instanceof Suspension)) {
        span.recordException(error).setStatus(StatusCode.ERROR, Failures.message(error));
      }
      throw error;
    } finally {
      span.end();
    }
  }
}
