package io.holdfast;

import java.time.Duration;
import java.util.function.LongSupplier;

/**
 * Learns how long a client must wait for a response, so that it does not mistake a slow cluster for
 * a row of silent nodes. Thread-safe.
 *
 * <p>Timeouts and slow responses raise the allowance, to at most 30 s. A fast response lowers it
 * only if no call has been slow for as long as the allowance, because reads stay fast on slow
 * disks. After a minute without a slow call, the allowance is forgotten.
 */
final class Pace {
  private static final long FAST_NS = Duration.ofMillis(25).toNanos();
  private static final long DOUBLES_UP_TO_NS = Duration.ofSeconds(2).toNanos();
  private static final long ALLOWANCE_NS_MAX = Duration.ofSeconds(30).toNanos();
  private static final long REMEMBER_NS = Duration.ofMinutes(1).toNanos();

  private final LongSupplier nanoTime;
  private volatile long allowanceNs;
  private volatile long slowAtNs;

  Pace(LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
  }

  /** Returns the limit of an attempt that gets {@code usual} in a fast cluster. */
  Duration limit(Duration usual) {
    long allowance = allowance();
    return allowance > usual.toNanos() ? Duration.ofNanos(allowance) : usual;
  }

  /** Leaves time for the renewal, and for a second attempt. */
  Duration renewalDelay(Duration leaseLeft) {
    long left = leaseLeft.toNanos();
    return Duration.ofNanos(Math.max(left / 10, Math.min(left / 3, left - 2 * allowance())));
  }

  /** Long limits grow only by half, so that a call can still get past two silent nodes. */
  synchronized void timedOut(Duration limit) {
    long waited = limit.toNanos();
    long next = waited + Math.max(Math.min(waited, DOUBLES_UP_TO_NS), waited / 2);
    set(Math.max(next, allowance()));
  }

  void responded(Duration took) {
    long needed = took.toNanos() < FAST_NS ? 0 : 2 * took.toNanos();
    if (needed != 0 || allowanceNs != 0) {
      adjust(needed);
    }
  }

  private synchronized void adjust(long needed) {
    long allowance = allowance();
    if (needed >= allowance / 2) {
      set(Math.max(needed, allowance));
    } else if (nanoTime.getAsLong() - slowAtNs > allowance) {
      set(needed);
    }
  }

  private void set(long allowance) {
    slowAtNs = nanoTime.getAsLong();
    allowanceNs = Math.min(allowance, ALLOWANCE_NS_MAX);
  }

  private long allowance() {
    long allowance = allowanceNs;
    return allowance == 0 || nanoTime.getAsLong() - slowAtNs > REMEMBER_NS ? 0 : allowance;
  }
}
