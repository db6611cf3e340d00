package io.holdfast;

import java.time.Duration;

/** The settings of {@link TemporaryNode#drain(Worker, DrainOptions)}. Not thread-safe. */
public final class DrainOptions {
  boolean advances = true;
  Duration timeout = Duration.ofSeconds(30);
  int maxFailures = 1000;

  /** Starts with the defaults. */
  public DrainOptions() {}

  /** With false, the clock does not skip, so only the jobs that are ready run. */
  public DrainOptions advance(boolean skipsWaits) {
    advances = skipsWaits;
    return this;
  }

  /** Sets how long the drain may take in real time. The default is 30 s. */
  public DrainOptions timeout(Duration limit) {
    timeout = Checks.timeout(limit, "timeout");
    return this;
  }

  /** Sets how many attempts may fail. The default is 1,000. */
  public DrainOptions maxFailures(int attempts) {
    Checks.range(attempts, 0, Integer.MAX_VALUE, "maxFailures");
    maxFailures = attempts;
    return this;
  }
}
