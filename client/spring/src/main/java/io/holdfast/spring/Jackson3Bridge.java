package io.holdfast.spring;

import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.StringWriter;
import java.lang.reflect.Modifier;
import java.util.Arrays;
import org.springframework.beans.factory.BeanFactory;
import tools.jackson.core.JacksonException;
import tools.jackson.core.util.JsonGeneratorDelegate;
import tools.jackson.databind.SerializationFeature;
import tools.jackson.databind.json.JsonMapper;

/**
 * Lets {@code Codec.json} use a mapper of Jackson 3, by overriding the two methods that it calls. A
 * separate codec would not do: the client stores its results as opaque bytes, which the console and
 * other languages do not read as JSON.
 */
final class Jackson3Bridge extends ObjectMapper {
  private static final long serialVersionUID = 1;

  private final JsonMapper mapper;

  private Jackson3Bridge(JsonMapper mapper) {
    this.mapper = mapper;
  }

  /** Returns null if the application has no such mapper. */
  static ObjectMapper find(BeanFactory beans) {
    JsonMapper mapper = beans.getBeanProvider(JsonMapper.class).getIfAvailable();
    return mapper == null ? null : new Jackson3Bridge(mapper);
  }

  @Override
  public void writeValue(JsonGenerator output, Object value) throws IOException {
    var json = new StringWriter();
    try (var checked = new WithoutCode(mapper.createGenerator(json))) {
      mapper.writeValue(checked, value);
    } catch (JacksonException error) {
      throw new IOException(error.getMessage(), error);
    }
    String text = json.toString();
    if ((text.equals("{}") || text.equals("{ }")) && value != null && hasState(value.getClass())) {
      requireProperties(value);
    }
    output.writeRawValue(text);
  }

  /** Unlike Jackson 2, Jackson 3 accepts a class whose fields are all hidden from it. */
  private void requireProperties(Object value) throws IOException {
    try {
      mapper.writer().with(SerializationFeature.FAIL_ON_EMPTY_BEANS).writeValueAsString(value);
    } catch (JacksonException error) {
      throw new IOException("JSON would lose the contents of a " + value.getClass().getName()
          + "; give it getters, or convert it to a record", error);
    }
  }

  private static boolean hasState(Class<?> type) {
    return type != null && (hasState(type.getSuperclass())
        || Arrays.stream(type.getDeclaredFields()).anyMatch(field ->
            (field.getModifiers() & (Modifier.STATIC | Modifier.TRANSIENT)) == 0
                && !field.isSynthetic() && !field.isAnnotationPresent(JsonIgnore.class)));
  }

  @Override
  public <T> T readValue(JsonParser input, JavaType type) throws IOException {
    var json = new ByteArrayOutputStream();
    try (JsonGenerator copy = createGenerator(json)) {
      while (input.nextToken() != null) {
        if (input.currentToken().isNumeric()) {
          copy.writeNumber(input.getText()); // A double would lose digits.
        } else {
          copy.copyCurrentEvent(input);
        }
      }
    }
    try {
      return mapper.readValue(json.toByteArray(), convert(type));
    } catch (JacksonException error) {
      throw new IOException(error.getMessage(), error);
    }
  }

  private tools.jackson.databind.JavaType convert(JavaType type) {
    var types = mapper.getTypeFactory();
    if (type.isArrayType()) {
      return types.constructArrayType(convert(type.getContentType()));
    }
    var parameters = type.getBindings().getTypeParameters().stream()
        .map(this::convert).toArray(tools.jackson.databind.JavaType[]::new);
    return parameters.length == 0 ? types.constructType(type.getRawClass())
        : types.constructParametricType(type.getRawClass(), parameters);
  }

  /** Rejects a lambda that would become {}, as the library does for Jackson 2. */
  private static final class WithoutCode extends JsonGeneratorDelegate {
    WithoutCode(tools.jackson.core.JsonGenerator output) {
      super(output);
    }

    @Override
    public tools.jackson.core.JsonGenerator writeEndObject() {
      Object value = streamWriteContext().currentValue();
      if (streamWriteContext().getEntryCount() == 0 && value != null && isCode(value.getClass())) {
        throw new IllegalArgumentException("a job cannot carry code, such as "
            + value.getClass().getName() + "; send its arguments, and run it in a handler");
      }
      return super.writeEndObject();
    }

    private static boolean isCode(Class<?> type) {
      return type.isSynthetic() || type.isAnonymousClass()
          && (type.getInterfaces().length > 0 || Runnable.class.isAssignableFrom(type));
    }
  }
}
