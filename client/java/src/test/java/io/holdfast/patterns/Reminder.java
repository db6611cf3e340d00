package io.holdfast.patterns;

import io.holdfast.Handle;
import io.holdfast.Job;
import io.holdfast.ResultHandler;
import java.time.Duration;

/** Waits for the message "answer", and reminds the manager after a day without one. */
record Reminder(Services services) implements ResultHandler<String> {
  @Override
  public Object handle(Job<String> job) throws Exception {
    Handle<String> answer = job.receive("answer", String.class);
    if (job.first("nudge", answer, job.timer(Duration.ofDays(1))) != answer) {
      job.step("remind", () -> services.perform("remind"));
    }
    return answer.result();
  }
}
