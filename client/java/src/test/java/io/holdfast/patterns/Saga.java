package io.holdfast.patterns;

import io.holdfast.Job;
import io.holdfast.ResultHandler;
import io.holdfast.StepFailedException;

/**
 * Books a flight and a hotel. Without a hotel, it cancels the flight and fails. The job is then
 * buried, and a kick books nothing on top of the cancelled flight.
 */
record Saga(Services services) implements ResultHandler<String> {
  static {
    StepFailedException.register(Services.Declined.class);
  }

  @Override
  public Object handle(Job<String> job) throws Exception {
    job.step("flight", () -> services.perform("book flight"));
    try {
      return job.step("hotel", String.class, () -> services.perform("book hotel"));
    } catch (Services.Declined full) {
      job.step("undo", () -> services.perform("cancel flight"));
      throw full;
    }
  }
}
