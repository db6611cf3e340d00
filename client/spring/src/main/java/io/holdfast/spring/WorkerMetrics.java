package io.holdfast.spring;

import io.holdfast.Ending;
import io.holdfast.Job;
import io.holdfast.WorkerListener;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.util.Locale;

/** The worker's state, and how its jobs have ended. */
final class WorkerMetrics implements MeterBinder, WorkerListener {
  private final HoldfastWorker worker;
  private volatile MeterRegistry registry; // Boot binds only one, which is a composite if need be.

  WorkerMetrics(HoldfastWorker worker) {
    this.worker = worker;
  }

  @Override
  public void bindTo(MeterRegistry meters) {
    registry = meters;
    Gauge.builder("holdfast.worker.connected", () -> worker.status().connected() ? 1 : 0)
        .description("1 while nodes send jobs for all listeners").register(meters);
    Gauge.builder("holdfast.worker.running", () -> worker.status().running())
        .description("The listeners that are running").register(meters);
    Gauge.builder("holdfast.worker.abandoned", () -> worker.status().abandoned())
        .description("The listeners that have ignored their cancellation").register(meters);
  }

  @Override
  public void onEnded(Job<?> job, Ending ending, Throwable error) {
    if (registry != null) {
      String name = ending.name().toLowerCase(Locale.ROOT);
      registry.counter("holdfast.worker.jobs", "queue", job.queue(), "ending", name).increment();
    }
  }
}
