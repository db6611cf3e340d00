package io.holdfast;

import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.DeserializationConfig;
import com.fasterxml.jackson.databind.deser.BeanDeserializerModifier;
import com.fasterxml.jackson.databind.introspect.AnnotatedField;
import com.fasterxml.jackson.databind.introspect.BeanPropertyDefinition;
import com.fasterxml.jackson.databind.util.SimpleBeanPropertyDefinition;
import java.util.ArrayList;
import java.util.List;

/**
 * Fills a field such as eTag that has only a getter. Jackson writes getETag() as "etag", and then
 * finds no field of that name. The name in JSON stays, because other programs read it.
 */
final class MiscasedFields extends BeanDeserializerModifier {
  private static final long serialVersionUID = 1;

  @Override
  public List<BeanPropertyDefinition> updateProperties(
      DeserializationConfig config, BeanDescription bean, List<BeanPropertyDefinition> properties) {
    var linked = new ArrayList<>(properties);
    if (!bean.getBeanClass().isRecord()) {
      linked.replaceAll(property -> withField(config, bean, property));
    }
    return linked;
  }

  private static BeanPropertyDefinition withField(
      DeserializationConfig config, BeanDescription bean, BeanPropertyDefinition property) {
    if (property.couldDeserialize() || !property.hasGetter()) {
      return property;
    }
    String name = property.getInternalName();
    for (AnnotatedField field : bean.getClassInfo().fields()) {
      if (field.getName().equalsIgnoreCase(name) && !field.getName().equals(name)
          && field.getType().equals(property.getGetter().getType()) && !field.isTransient()
          && !config.getAnnotationIntrospector().hasIgnoreMarker(field)
          && bean.findProperties().stream().noneMatch(other -> field.equals(other.getField()))) {
        return SimpleBeanPropertyDefinition.construct(config, field, property.getFullName());
      }
    }
    return property;
  }
}
