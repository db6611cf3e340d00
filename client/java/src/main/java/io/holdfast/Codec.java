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
   * Returns the default codec. It sends a byte[] unchanged and all else as JSON, with times in
   * ISO 8601. It refuses NaN, infinities, and a number such as 1.5 or 1.0 for an integer. It
   * ignores properties that a class lacks.
   */
  static Codec json() {
    return json(JsonCodec.defaultMapper());
  }

  /** Returns the same as {@link #json()}, but with your Jackson settings. */
  static Codec json(ObjectMapper mapper) {
    return new JsonCodec(Checks.present(mapper, "mapper"));
  }

  /** Returns the codec that the Python and Node libraries call TypedJson. */
  static Codec typedJson() {
    return new TypedJsonCodec();
  }
}
