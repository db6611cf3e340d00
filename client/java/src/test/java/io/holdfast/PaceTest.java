package io.holdfast;

import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class PaceTest {
  private static final Duration USUAL = ofMillis(500);

  private Duration now = Duration.ZERO;
  private final Pace pace = new Pace(() -> now.toNanos());

  @Test
  void eachTimeoutRaisesTheLimitUpToItsBound() {
    for (long ms : new long[] {500, 1000, 2000, 4000, 6000, 9000, 13_500, 20_250, 30_000, 30_000}) {
      assertEquals(ofMillis(ms), pace.limit(USUAL));
      pace.timedOut(ofMillis(ms));
      pace.timedOut(ofMillis(ms)); // Calls that time out together count once.
    }
  }

  @Test
  void fastResponsesLowerTheLimitOnlyAfterTheSlowOnesHaveEnded() {
    for (int round = 0; round < 5; round++) {
      pace.responded(ofSeconds(round == 0 ? 4 : 3));
      now = now.plusSeconds(5);
      pace.responded(ofMillis(1));
      assertEquals(ofSeconds(8), pace.limit(USUAL));
    }
    now = now.plusSeconds(5);
    pace.responded(ofMillis(1));
    assertEquals(USUAL, pace.limit(USUAL));
  }

  @Test
  void idleClientForgets() {
    pace.timedOut(ofSeconds(10));
    now = now.plusMinutes(2);
    assertEquals(USUAL, pace.limit(USUAL));
  }

  @Test
  void onlyShortLeasesAreRenewedSooner() {
    assertEquals(ofSeconds(1), pace.renewalDelay(ofSeconds(3)));
    pace.responded(ofMillis(1200));
    assertEquals(ofMillis(300), pace.renewalDelay(ofSeconds(3)));
    assertEquals(ofSeconds(20), pace.renewalDelay(ofSeconds(60)));
  }
}
