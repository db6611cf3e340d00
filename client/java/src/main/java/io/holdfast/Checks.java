package io.holdfast;

import java.nio.charset.StandardCharsets;
import java.time.Duration;

/** Checks arguments. Each method throws an IllegalArgumentException that names the argument. */
final class Checks {
  private Checks() {}

  static void that(boolean condition, String message) {
    if (!condition) {
      throw new IllegalArgumentException(message);
    }
  }

  static <T> T present(T value, String name) {
    if (value == null) {
      throw new IllegalArgumentException(name + " must not be null");
    }
    return value;
  }

  /** Protobuf would replace a lone surrogate with "?", and so merge different keys. */
  static String text(String value, String name) {
    boolean valid = StandardCharsets.UTF_8.newEncoder().canEncode(present(value, name));
    that(valid, name + " has a lone surrogate, which UTF-8 cannot represent");
    return value;
  }

  static String nonEmpty(String value, String name) {
    that(!text(value, name).isEmpty(), name + " must not be empty");
    return value;
  }

  static void range(long value, long low, long high, String name) {
    that(low <= value && value <= high,
        name + " must be " + low + " to " + high + ", not " + value);
  }

  static Duration span(Duration value, String name) {
    that(!present(value, name).isNegative(), name + " must not be negative, but is " + value);
    return value;
  }

  /** Cuts values such as ChronoUnit.FOREVER, which would overflow a deadline. */
  static Duration timeout(Duration value, String name) {
    return Times.clamp(span(value, name), Duration.ZERO, Times.LONGEST);
  }
}
