package io.holdfast;

import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Runs a check for each open call, 20 times a second. Thread-safe.
 *
 * <p>A timer for each call would wake the timer's thread each time. Here all calls share one timer,
 * which stops when none is open.
 */
final class Silences {
  private static final Duration INTERVAL = Duration.ofMillis(50);

  private final Set<Runnable> checks = ConcurrentHashMap.newKeySet();
  private final AtomicBoolean ticking = new AtomicBoolean();

  /** The check must not throw. */
  void watch(Runnable check) {
    checks.add(check);
    tickLater();
  }

  void forget(Runnable check) {
    checks.remove(check);
  }

  private void tickLater() {
    if (!ticking.get() && !ticking.getAndSet(true)) {
      Futures.pause(INTERVAL).thenRun(this::tick);
    }
  }

  private void tick() {
    ticking.set(false);
    if (!checks.isEmpty()) {
      tickLater();
      checks.forEach(Runnable::run);
    }
  }
}
