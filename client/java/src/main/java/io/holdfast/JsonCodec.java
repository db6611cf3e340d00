package io.holdfast;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.util.JsonGeneratorDelegate;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.datatype.jdk8.Jdk8Module;
import com.fasterxml.jackson.datatype.jsr310.JavaTimeModule;
import com.google.protobuf.ByteString;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.reflect.Type;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;

/** See {@link Codec#json()}. */
record JsonCodec(ObjectMapper mapper) implements Codec {
  static ObjectMapper defaultMapper() {
    var own = new SimpleModule("holdfast")
        .setSerializerModifier(new LossChecks())
        .setDeserializerModifier(new NegativeDurations());
    RelativePaths.addTo(own);
    // An image from jlink may lack this module.
    if (ModuleLayer.boot().findModule("java.sql").isPresent()) {
      SqlTimestamps.addTo(own);
      SqlDates.addTo(own);
    }
    return new ObjectMapper()
        .registerModules(new JavaTimeModule(), new Jdk8Module(), new Jackson3Annotations(), own)
        .registerModule(
            new SimpleModule("holdfast-fields").setDeserializerModifier(new MiscasedFields()))
        .registerModule(
            new SimpleModule("holdfast-missing").setDeserializerModifier(new MissingProperties()))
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
    } else if (value instanceof ByteString body) {
      return body.toByteArray();
    }
    var output = new ByteArrayOutputStream();
    try (var generator = new CheckedOutput(mapper.createGenerator(output))) {
      mapper.writeValue(generator, value);
    }
    return output.toByteArray();
  }

  @Override
  public Object decode(byte[] body, Type type) throws IOException {
    if (type == byte[].class) {
      return body;
    } else if (type == ByteString.class) {
      return ByteString.copyFrom(body);
    }
    try (var parser = new FloatRange(new ExactNumbers(mapper.createParser(body)))) {
      return mapper.readValue(parser, mapper.constructType(type));
    }
  }

  /**
   * Jackson would write NaN as a string, which a worker in another language takes for text. It
   * would also write the keys 1 and "1" under one name, and a reader would keep only one of them.
   */
  private static final class CheckedOutput extends JsonGeneratorDelegate {
    CheckedOutput(JsonGenerator generator) {
      super(generator, false);
    }

    @Override
    public void writeStartObject(Object value) throws IOException {
      if (value instanceof Map<?, ?> map && !hasOnlyTextKeys(map)) {
        checkKeys(map);
      }
      super.writeStartObject(value);
    }

    /** A lambda would become {}. */
    @Override
    public void writeEndObject() throws IOException {
      Object value = getOutputContext().getCurrentValue();
      if (getOutputContext().getEntryCount() == 0 && value != null && isCode(value.getClass())) {
        throw new IllegalArgumentException("a job cannot carry code, such as "
            + value.getClass().getName() + "; send its arguments, and run it in a handler");
      }
      super.writeEndObject();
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
      Arrays.stream(values, offset, offset + length).forEach(CheckedOutput::check);
      super.writeArray(values, offset, length);
    }

    private static boolean isCode(Class<?> type) {
      return type.isSynthetic() || type.isAnonymousClass()
          && (type.getInterfaces().length > 0 || Runnable.class.isAssignableFrom(type));
    }

    private static boolean hasOnlyTextKeys(Map<?, ?> map) {
      for (Object key : map.keySet()) {
        if (!(key instanceof String)) {
          return false;
        }
      }
      return true;
    }

    private static void checkKeys(Map<?, ?> map) {
      var types = new HashMap<String, Class<?>>();
      for (Object key : map.keySet()) {
        Class<?> other = key == null ? null : types.put(key.toString(), key.getClass());
        if (other != null && other != key.getClass()) {
          throw new IllegalArgumentException("a map has the key " + key + " as a "
              + other.getName() + " and as a " + key.getClass().getName());
        }
      }
    }

    private static void check(double value) {
      if (!Double.isFinite(value)) {
        throw new IllegalArgumentException(
            "JSON cannot represent " + value + " in a Double or Float");
      }
    }
  }
}
