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
   *
   * <ul>
   *   <li>Jackson leaves out a private field without a getter. Missing properties get their
   *       default, and a worker warns if that is a record's 0 or false.
   *   <li>A subclass in a field of its parent's type loses its own fields, unless the parent has
   *       {@code @JsonTypeInfo} and {@code @JsonSubTypes}.
   *   <li>An Optional is written as its value, or as null. A java.sql.Date keeps its day in any
   *       time zone. A relative Path or File stays relative, so the worker resolves it in its own
   *       directory.
   *   <li>A number that is too large for the reader's float or double fails the job.
   *   <li>These cause an IllegalArgumentException that names the type: a lambda, stream or future,
   *       a protobuf message, a record as a map key without its own toString(), an Iterable whose
   *       getters hide its elements, and an object that shows only flags such as isEmpty().
   * </ul>
   *
   * <p>Jackson 2 ignores the annotations in tools.jackson, such as the {@code @JsonNaming} of
   * Jackson 3. The codec logs a warning for such a class, and fails a job with a property that the
   * class seems to lack. Use {@code @JsonProperty}, which both versions read, or add Jackson 2's
   * annotation of the same name.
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
