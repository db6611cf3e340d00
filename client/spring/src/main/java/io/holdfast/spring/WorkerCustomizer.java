package io.holdfast.spring;

import io.holdfast.WorkerBuilder;

/** A bean that changes the listeners' worker after the settings have been applied. */
@FunctionalInterface
public interface WorkerCustomizer {
  /**
   * Sets what the settings do not cover, such as the lease, or adds middleware. To observe the
   * worker, declare a {@link io.holdfast.WorkerListener} bean: setting a listener here would
   * replace the one that counts jobs for the metrics.
   */
  void customize(WorkerBuilder builder);
}
