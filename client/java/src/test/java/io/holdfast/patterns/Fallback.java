package io.holdfast.patterns;

import io.holdfast.Job;
import io.holdfast.ResultHandler;
import io.holdfast.StepFailedException;
import java.time.Duration;

/**
 * Charges the card, or else the wallet, and ships a day later. The replay after that day gets the
 * same exception again, so the customer pays once.
 */
record Fallback(Services services) implements ResultHandler<String> {
  static {
    StepFailedException.register(Services.Declined.class);
  }

  @Override
  public Object handle(Job<String> job) throws Exception {
    String receipt;
    try {
      receipt = job.step("card", String.class, () -> services.perform("charge card"));
    } catch (Services.Declined declined) {
      receipt = job.step("wallet", String.class, () -> services.perform("charge wallet"));
    }
    job.sleep(Duration.ofDays(1));
    job.step("ship", () -> services.perform("ship"));
    return receipt;
  }
}
