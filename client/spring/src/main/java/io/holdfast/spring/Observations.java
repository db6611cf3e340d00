package io.holdfast.spring;

import io.holdfast.Ending;
import io.holdfast.Instrumentation;
import io.holdfast.Job;
import io.holdfast.Suspension;
import io.holdfast.Verdict;
import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationRegistry;
import io.micrometer.observation.transport.Kind;
import io.micrometer.observation.transport.ReceiverContext;
import io.micrometer.observation.transport.SenderContext;
import io.micrometer.tracing.TraceContext;
import io.micrometer.tracing.Tracer;
import io.micrometer.tracing.propagation.Propagator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.function.Supplier;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.util.ClassUtils;

/** Times and traces enqueues and listeners with Micrometer. A job's attributes carry its trace. */
final class Observations implements Instrumentation {
  // Each name is a time series, and a producer may have a queue for each customer.
  private static final int QUEUE_TAGS_MAX = 100;

  private final ObservationRegistry registry;
  private final Supplier<Map<String, String>> trace;
  private final Set<String> taggedQueues = new HashSet<>();

  Observations(BeanFactory beans) {
    registry = beans.getBeanProvider(ObservationRegistry.class)
        .getIfUnique(() -> ObservationRegistry.NOOP);
    trace = ClassUtils.isPresent("io.micrometer.tracing.Tracer", getClass().getClassLoader())
        ? Traces.of(beans) : Map::of;
  }

  @Override
  public Map<String, String> attributes() {
    return trace.get();
  }

  <T> T enqueue(String queue, boolean inTransaction, Supplier<T> action) {
    // attributes() injects the span, because the Client and follow-ups need that too.
    var context = new SenderContext<Object>((carrier, key, value) -> {}, Kind.PRODUCER);
    context.setCarrier(this);
    return observation("enqueue", queueTag(queue), context)
        .lowCardinalityKeyValue("outbox", Boolean.toString(inTransaction))
        .observe(action);
  }

  @Override
  public Object around(Job<?> job, Callable<Object> next) throws Exception {
    var context = new ReceiverContext<Map<String, String>>(Map::get, Kind.CONSUMER);
    context.setCarrier(job.attributes());
    Observation observation = observation("process", job.queue(), context)
        .highCardinalityKeyValue("messaging.message.id", Long.toString(job.id()))
        .highCardinalityKeyValue("holdfast.attempt", Integer.toString(job.attempt()))
        .start();
    try (Observation.Scope scope = observation.openScope()) {
      return next.call();
    } catch (Exception | Error thrown) {
      boolean snoozed = thrown instanceof Verdict verdict && verdict.ending() == Ending.RETURNED;
      if (!snoozed && !(thrown instanceof Suspension)) {
        observation.error(thrown);
      }
      throw thrown;
    } finally {
      observation.stop();
    }
  }

  private Observation observation(String operation, String queue, Observation.Context context) {
    return Observation.createNotStarted("holdfast." + operation, () -> context, registry)
        .contextualName(operation + " " + queue)
        .lowCardinalityKeyValue("queue", queue);
  }

  private synchronized String queueTag(String queue) {
    if (queue != null && taggedQueues.size() < QUEUE_TAGS_MAX) {
      taggedQueues.add(queue);
    }
    return taggedQueues.contains(queue) ? queue : "other";
  }

  /** Only this class needs micrometer-tracing. */
  private static final class Traces {
    private Traces() {}

    static Supplier<Map<String, String>> of(BeanFactory beans) {
      Tracer tracer = beans.getBeanProvider(Tracer.class).getIfUnique();
      Propagator propagator = beans.getBeanProvider(Propagator.class).getIfUnique();
      return tracer == null || propagator == null ? Map::of : () -> {
        var attributes = new HashMap<String, String>();
        TraceContext current = tracer.currentTraceContext().context();
        if (current != null) {
          propagator.inject(current, attributes, Map::put);
        }
        return attributes;
      };
    }
  }
}
