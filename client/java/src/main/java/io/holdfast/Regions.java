package io.holdfast;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.DeserializationConfig;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.deser.BeanDeserializerModifier;
import com.fasterxml.jackson.databind.deser.std.DelegatingDeserializer;
import java.io.IOException;
import java.time.DateTimeException;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.util.IdentityHashMap;
import java.util.Map;

/**
 * The regions of the times in one body of typed JSON. Only a ZonedDateTime receives its region.
 * Any other type, such as an Instant or a String, reads plain ISO 8601.
 */
final class Regions {
  /** Applies the regions in the context's attribute Regions.class. */
  static final BeanDeserializerModifier READERS = new BeanDeserializerModifier() {
    private static final long serialVersionUID = 1;

    @Override
    public JsonDeserializer<?> modifyDeserializer(
        DeserializationConfig config, BeanDescription bean, JsonDeserializer<?> chosen) {
      return bean.getBeanClass() == ZonedDateTime.class ? new Reader(chosen) : chosen;
    }
  };

  // By identity, because two regions can have the same time and offset.
  private final Map<String, String> byText = new IdentityHashMap<>();

  /** Returns the time. */
  JsonNode note(JsonNode time, JsonNode region) {
    byText.put(time.textValue(), region.asText());
    return time;
  }

  private static final class Reader extends DelegatingDeserializer {
    private static final long serialVersionUID = 1;

    Reader(JsonDeserializer<?> iso) {
      super(iso);
    }

    @Override
    protected JsonDeserializer<?> newDelegatingInstance(JsonDeserializer<?> iso) {
      return new Reader(iso);
    }

    @Override
    public Object deserialize(JsonParser input, DeserializationContext context) throws IOException {
      String region = context.getAttribute(Regions.class) instanceof Regions regions
          ? regions.byText.get(input.getText()) : null;
      var time = (ZonedDateTime) super.deserialize(input, context);
      try {
        return region == null || time == null ? time : time.withZoneSameInstant(ZoneId.of(region));
      } catch (DateTimeException unknown) {
        throw JsonMappingException.from(input, "a ZonedDateTime has the unknown zone " + region);
      }
    }
  }
}
