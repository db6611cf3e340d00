package io.holdfast.spring;

import org.springframework.boot.availability.ApplicationAvailability;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.LivenessState;
import org.springframework.context.ApplicationListener;
import org.springframework.context.ConfigurableApplicationContext;

/**
 * Keeps the application's liveness BROKEN while its worker has failed. Kubernetes probes that
 * state, which ignores health indicators. Thread-safe.
 */
final class Liveness implements ApplicationListener<AvailabilityChangeEvent<LivenessState>> {
  private final ConfigurableApplicationContext context;
  private ApplicationAvailability availability; // Null while nothing is reported.
  private boolean failed;

  Liveness(ConfigurableApplicationContext context) {
    this.context = context;
  }

  /** Takes back an earlier failure, unless something else has broken the application too. */
  synchronized void workerStarts() {
    failed = false;
    if (availability == null && context.getEnvironment()
        .getProperty("management.health.holdfast.enabled", Boolean.class, true)) {
      // That bean listens too, and must come first so that it records our correction last.
      availability = context.getBeanProvider(ApplicationAvailability.class).getIfUnique();
      context.addApplicationListener(this);
    }
    var last = availability == null ? null : availability.getLastChangeEvent(LivenessState.class);
    if (last != null && last.getSource() == this && last.getState() == LivenessState.BROKEN) {
      AvailabilityChangeEvent.publish(context, this, LivenessState.CORRECT);
    }
  }

  synchronized void workerFailed() {
    failed = true;
    if (availability != null && context.isActive()
        && availability.getState(LivenessState.class) != LivenessState.BROKEN) {
      AvailabilityChangeEvent.publish(context, this, LivenessState.BROKEN);
    }
  }

  /** Boot reports CORRECT at the end of the startup, when the worker may already have failed. */
  @Override
  public synchronized void onApplicationEvent(AvailabilityChangeEvent<LivenessState> event) {
    if (failed && event.getState() == LivenessState.CORRECT) {
      workerFailed();
    }
  }

  @Override
  public String toString() {
    return "the Holdfast worker";
  }
}
