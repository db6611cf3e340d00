package io.holdfast;

import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;

/**
 * Chooses the exception that decides a job. A verdict counts even if it is the cause of another
 * exception. A suppressed exception stands beside the one that suppressed it, and a real error
 * beside a verdict wins.
 */
final class Verdicts {
  private static final List<Ending> WEAKEST_FIRST =
      List.of(Ending.DONE, Ending.RETURNED, Ending.FAILED, Ending.BURIED);
  private static final int EXCEPTIONS_MAX = 1000;

  private final Map<Throwable, Throwable> seen = new IdentityHashMap<>();

  private Verdicts() {}

  /** Returns a {@link Verdict} if the exception has only verdicts, and else a real error. */
  static Throwable decisive(Throwable thrown) {
    try {
      return Futures.unwrap(new Verdicts().search(thrown));
    } catch (RuntimeException unreadable) { // A subclass can override getCause().
      return thrown instanceof Verdict ? unreadable : thrown;
    }
  }

  /** Takes two results of {@link #decisive}, of which the first may be null and wins a tie. */
  static Throwable stronger(Throwable first, Throwable second) {
    return first == null || strength(second) > strength(first) ? second : first;
  }

  static boolean isSkip(Throwable error) {
    return error instanceof Verdict verdict && verdict.ending == Ending.DONE;
  }

  /** Returns whether an interrupt has caused the exception. */
  static boolean isInterrupt(Throwable error) {
    return Failures.chain(error, EXCEPTIONS_MAX).stream()
        .anyMatch(InterruptedException.class::isInstance);
  }

  private Throwable search(Throwable error) {
    if (seen.size() >= EXCEPTIONS_MAX) {
      return new IllegalStateException("over 1,000 nested exceptions, with " + error.getClass());
    }
    Throwable known = seen.putIfAbsent(error, error);
    if (known != null) {
      return known;
    }
    Throwable chosen = error;
    Throwable cause = error instanceof Verdict ? null : error.getCause(); // It only explains.
    if (cause != null) {
      Throwable inner = search(cause);
      chosen = inner != cause || cause instanceof Verdict ? inner : error;
    }
    for (Throwable beside : error.getSuppressed()) {
      if (chosen instanceof Verdict) {
        chosen = stronger(chosen, search(beside));
      }
    }
    seen.put(error, chosen);
    return chosen;
  }

  private static int strength(Throwable error) {
    return error instanceof Verdict verdict
        ? WEAKEST_FIRST.indexOf(verdict.ending) : WEAKEST_FIRST.size();
  }
}
