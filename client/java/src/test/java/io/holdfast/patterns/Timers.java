package io.holdfast.patterns;

import io.holdfast.Job;
import io.holdfast.ResultHandler;
import java.time.Duration;
import java.util.concurrent.ExecutorService;
import java.util.stream.Stream;

/** Sends mails 1, 3 and 7 days after a sign-up, each from its own thread. */
record Timers(Services services, ExecutorService threads) implements ResultHandler<String> {
  @Override
  public Object handle(Job<String> job) throws Exception {
    return Stream.of(1, 3, 7).map(days -> threads.submit(() -> {
      job.sleep(Duration.ofDays(days), "before mail " + days);
      return job.step("mail " + days, String.class, () -> services.perform("mail " + days));
    })).toList(); // The worker waits for the futures.
  }
}
