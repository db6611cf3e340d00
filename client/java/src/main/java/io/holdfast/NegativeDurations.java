package io.holdfast;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.DeserializationConfig;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.deser.BeanDeserializerModifier;
import com.fasterxml.jackson.databind.deser.std.DelegatingDeserializer;
import java.io.IOException;
import java.math.BigDecimal;
import java.time.Duration;

/** Corrects old versions of Jackson, such as 2.15, which read -1.25 seconds as -0.75. */
final class NegativeDurations extends BeanDeserializerModifier {
  private static final long serialVersionUID = 1;

  @Override
  public JsonDeserializer<?> modifyDeserializer(
      DeserializationConfig config, BeanDescription bean, JsonDeserializer<?> chosen) {
    return bean.getBeanClass() == Duration.class ? new Reader(chosen) : chosen;
  }

  private static final class Reader extends DelegatingDeserializer {
    private static final long serialVersionUID = 1;

    Reader(JsonDeserializer<?> usual) {
      super(usual);
    }

    @Override
    protected JsonDeserializer<?> newDelegatingInstance(JsonDeserializer<?> usual) {
      return new Reader(usual);
    }

    @Override
    public Object deserialize(JsonParser input, DeserializationContext context) throws IOException {
      if (input.hasToken(JsonToken.VALUE_NUMBER_FLOAT)) {
        BigDecimal seconds = input.getDecimalValue();
        // A huge exponent would make the arithmetic slow.
        if (seconds.signum() < 0 && seconds.scale() > 0 && seconds.scale() < 100) {
          long nanos = seconds.remainder(BigDecimal.ONE).movePointRight(9).longValue();
          return Duration.ofSeconds(seconds.longValue(), nanos);
        }
      }
      return super.deserialize(input, context);
    }
  }
}
