package io.holdfast;

import com.google.protobuf.Timestamp;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.ThreadLocalRandom;

/** Converts between the times of Java and those of the generated messages. */
public final class Times {
  /** The server's longest span. Its nanoseconds fit a long many times over. */
  static final Duration LONGEST = ServerLimits.DELAY_MAX;

  private Times() {}

  /** Returns the same span as a message. */
  public static com.google.protobuf.Duration toProto(Duration span) {
    int sign = span.isNegative() ? -1 : 1;
    return com.google.protobuf.Duration.newBuilder()
        .setSeconds(sign * span.abs().getSeconds())
        .setNanos(sign * span.abs().getNano())
        .build();
  }

  /** Returns the same moment as a message. */
  public static Timestamp toProto(Instant at) {
    return Timestamp.newBuilder().setSeconds(at.getEpochSecond()).setNanos(at.getNano()).build();
  }

  /** Returns the span in a message. */
  public static Duration fromProto(com.google.protobuf.Duration span) {
    return Duration.ofSeconds(span.getSeconds(), span.getNanos());
  }

  /** Returns the moment in a message. */
  public static Instant fromProto(Timestamp at) {
    return Instant.ofEpochSecond(at.getSeconds(), at.getNanos());
  }

  static String text(Duration span) {
    return span.toMillis() / 100 / 10.0 + " s";
  }

  static Duration clamp(Duration span, Duration low, Duration high) {
    return span.compareTo(low) < 0 ? low : span.compareTo(high) > 0 ? high : span;
  }

  /** Makes a span up to a quarter shorter or longer. */
  static Duration jitter(Duration span) {
    double factor = ThreadLocalRandom.current().nextDouble(0.75, 1.25);
    return Duration.ofNanos((long) (span.toNanos() * factor));
  }

  /** Returns first * 2^times, but at most the limit. */
  static Duration doubled(Duration first, int times, Duration limit) {
    double nanos = Math.scalb((double) first.toNanos(), times);
    return Duration.ofNanos((long) Math.min(nanos, limit.toNanos()));
  }
}
