package io.holdfast;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.lang.reflect.Type;

/** Turns data into the body or result of a job, and back. Implementations are thread-safe. */
public interface Codec {
  /** Returns the bytes for a value, which may be null. */
  byte[] encode(Object value) throws IOException;

  /** Returns a value of the given type. */
  Object decode(byte[] body, Type type) throws IOException;

  /**
   * Returns the default codec. It sends a byte[] or ByteString unchanged and all else as JSON, with
   * times in ISO 8601, which has offsets but no regions. It ignores properties that a class lacks.
   *
   * <p>It rejects NaN, infinities, a number such as 1.5 or 1.0 for an integer, and objects whose
   * contents Jackson cannot see. A fraction without a declared type arrives as a Double, or as a
   * BigDecimal if it has more digits than a Double holds.
   */
  static Codec json() {
    return json(JsonCodec.defaultMapper());
  }

  /** Returns the same as {@link #json()}, but your mapper decides how to write each class. */
  static Codec json(ObjectMapper mapper) {
    return new JsonCodec(Checks.present(mapper, "mapper"));
  }

  /** Returns the codec that Python and Node call TypedJson. A ZonedDateTime keeps its region. */
  static Codec typedJson() {
    return new TypedJsonCodec();
  }
}
