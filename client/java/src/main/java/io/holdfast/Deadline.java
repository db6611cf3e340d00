package io.holdfast;

import java.time.Duration;

/** A moment on the monotonic clock. */
record Deadline(long nanoTime) {
  static Deadline after(Duration span) {
    return new Deadline(System.nanoTime() + span.toNanos());
  }

  Deadline plus(Duration span) {
    return new Deadline(nanoTime + span.toNanos());
  }

  Duration left() {
    return Duration.ofNanos(Math.max(nanoTime - System.nanoTime(), 0));
  }

  /** Returns how long ago the moment was, which is negative before it. */
  Duration since() {
    return Duration.ofNanos(System.nanoTime() - nanoTime);
  }

  boolean passed() {
    return nanoTime - System.nanoTime() <= 0;
  }
}
