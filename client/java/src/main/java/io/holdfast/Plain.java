package io.holdfast;

import com.google.protobuf.Timestamp;
import java.time.Instant;
import java.util.Optional;
import java.util.stream.Stream;

/** Converts the fields of generated messages for the library's own records. */
final class Plain {
  private Plain() {}

  /** Returns the constant with which a generated one's name ends, or else the fallback. */
  static <E extends Enum<E>> E constant(Enum<?> generated, String prefix, E fallback) {
    return Stream.of(fallback.getDeclaringClass().getEnumConstants())
        .filter(one -> generated.name().equals(prefix + one.name()))
        .findFirst()
        .orElse(fallback);
  }

  static Optional<Instant> time(Timestamp at) {
    return at.equals(Timestamp.getDefaultInstance())
        ? Optional.empty() : Optional.of(Times.fromProto(at));
  }
}
