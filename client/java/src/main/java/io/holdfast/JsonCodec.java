package io.holdfast;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.util.JsonGeneratorDelegate;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.datatype.jsr310.JavaTimeModule;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.reflect.Type;
import java.util.Arrays;

/** See {@link Codec#json()}. */
record JsonCodec(ObjectMapper mapper) implements Codec {
  static ObjectMapper defaultMapper() {
    return new ObjectMapper()
        .registerModule(new JavaTimeModule())
        .disable(SerializationFeature.WRITE_DATES_AS_TIMESTAMPS)
        .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
        .disable(DeserializationFeature.ADJUST_DATES_TO_CONTEXT_TIME_ZONE)
        .disable(DeserializationFeature.ACCEPT_FLOAT_AS_INT)
        .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS);
  }

  @Override
  public byte[] encode(Object value) throws IOException {
    if (value instanceof byte[] bytes) {
      return bytes;
    }
    var output = new ByteArrayOutputStream();
    try (var generator = new FiniteNumbers(mapper.createGenerator(output))) {
      mapper.writeValue(generator, value);
    }
    return output.toByteArray();
  }

  @Override
  public Object decode(byte[] body, Type type) throws IOException {
    return type == byte[].class ? body : mapper.readValue(body, mapper.constructType(type));
  }

  /** Jackson would write NaN as a string, which a worker in another language takes for text. */
  private static final class FiniteNumbers extends JsonGeneratorDelegate {
    FiniteNumbers(JsonGenerator generator) {
      super(generator, false);
    }

    @Override
    public void writeNumber(double value) throws IOException {
      check(value);
      super.writeNumber(value);
    }

    @Override
    public void writeNumber(float value) throws IOException {
      check(value);
      super.writeNumber(value);
    }

    @Override
    public void writeArray(double[] values, int offset, int length) throws IOException {
      Arrays.stream(values, offset, offset + length).forEach(FiniteNumbers::check);
      super.writeArray(values, offset, length);
    }

    private static void check(double value) {
      if (!Double.isFinite(value)) {
        throw new IllegalArgumentException("JSON cannot represent " + value);
      }
    }
  }
}
