package io.holdfast;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.DeserializationConfig;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.deser.BeanDeserializerBuilder;
import com.fasterxml.jackson.databind.deser.BeanDeserializerModifier;
import com.fasterxml.jackson.databind.deser.SettableBeanProperty;
import com.fasterxml.jackson.databind.deser.ValueInstantiator;
import com.fasterxml.jackson.databind.deser.impl.PropertyValueBuffer;
import com.fasterxml.jackson.databind.introspect.BeanPropertyDefinition;
import java.io.IOException;
import java.lang.reflect.Type;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Warns when a job's data lacks a primitive component of a record. Other classes are left alone,
 * because their fields can have initial values.
 */
final class MissingProperties extends BeanDeserializerModifier {
  private static final long serialVersionUID = 1;
  // A Codec receives only the bytes, and the user's own one may wrap ours.
  private static final ThreadLocal<Job<?>> DECODING = new ThreadLocal<>();

  /** Decodes a job's body, and gives that job the warnings. */
  static <T> T decode(Job<?> job, Type type) {
    DECODING.set(job);
    try {
      return job.payloads.decode(job.info().getBody(), type);
    } finally {
      DECODING.set(null);
    }
  }

  @Override
  public BeanDeserializerBuilder updateBuilder(
      DeserializationConfig config, BeanDescription bean, BeanDeserializerBuilder builder) {
    ValueInstantiator usual = builder.getValueInstantiator();
    // Jackson's Delegating would hide the creators for large numbers.
    if (!bean.getBeanClass().isRecord() || !usual.canCreateFromObjectWith()
        || usual.canCreateFromBigDecimal() || usual.canCreateFromBigInteger()) {
      return builder;
    }
    JsonInclude.Value inclusion = bean.findPropertyInclusion(JsonInclude.Value.empty());
    Set<String> expected = bean.findProperties().stream()
        .filter(one -> one.getRawPrimaryType().isPrimitive())
        .filter(one -> !builder.hasIgnorable(one.getName()))
        .filter(one -> inclusion.withOverrides(one.findInclusion()).getValueInclusion()
            != JsonInclude.Include.NON_DEFAULT)
        .map(BeanPropertyDefinition::getName)
        .collect(Collectors.toSet());
    if (!expected.isEmpty()) {
      builder.setValueInstantiator(new Checked(usual, expected));
    }
    return builder;
  }

  private static final class Checked extends ValueInstantiator.Delegating {
    private static final long serialVersionUID = 1;

    private final transient Set<String> expected;

    Checked(ValueInstantiator usual, Set<String> expected) {
      super(usual);
      this.expected = expected;
    }

    @Override
    public Object createFromObjectWith(DeserializationContext context,
        SettableBeanProperty[] properties, PropertyValueBuffer found) throws IOException {
      for (SettableBeanProperty property : properties) {
        if (!found.hasParameter(property) && expected.contains(property.getName())
            && DECODING.get() != null) {
          DECODING.get().warn(WarningKind.MISSING_PROPERTY, "The record "
              + getValueClass().getSimpleName() + " expects \"" + property.getName() + "\".");
        }
      }
      return super.createFromObjectWith(context, properties, found);
    }
  }
}
