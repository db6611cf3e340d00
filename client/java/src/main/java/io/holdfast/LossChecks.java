package io.holdfast;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.SerializationConfig;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.introspect.AnnotatedField;
import com.fasterxml.jackson.databind.introspect.BeanPropertyDefinition;
import com.fasterxml.jackson.databind.ser.BeanSerializerModifier;
import com.fasterxml.jackson.databind.ser.std.BeanSerializerBase;
import com.fasterxml.jackson.databind.ser.std.StdKeySerializers;
import com.google.protobuf.MessageLite;
import java.io.IOException;
import java.io.Serializable;
import java.lang.reflect.Modifier;
import java.util.List;
import java.util.concurrent.Future;
import java.util.stream.BaseStream;
import java.util.stream.StreamSupport;

/**
 * Rejects values that Jackson would write without their contents. It takes any class that it does
 * not know for a bean, and writes a ByteString as {"empty":false,"validUtf8":true}.
 */
final class LossChecks extends BeanSerializerModifier {
  private static final long serialVersionUID = 1;

  @Override
  public JsonSerializer<?> modifySerializer(
      SerializationConfig config, BeanDescription bean, JsonSerializer<?> chosen) {
    Class<?> type = bean.getBeanClass();
    boolean isBean = chosen instanceof BeanSerializerBase;
    // The module for Optional would also consume streams, which may be endless.
    if (BaseStream.class.isAssignableFrom(type)
        || isBean && (isOpaque(type) || showsOnlyFlags(config, bean)
            || hidesElements(config, bean))) {
      return new Rejection();
    }
    return chosen;
  }

  @Override
  public JsonSerializer<?> modifyKeySerializer(
      SerializationConfig config, JavaType type, BeanDescription bean, JsonSerializer<?> chosen) {
    return chosen instanceof StdKeySerializers.Default byText ? new KeyWithText(byText) : chosen;
  }

  private static boolean isOpaque(Class<?> type) {
    return Future.class.isAssignableFrom(type)
        || MessageLite.class.isAssignableFrom(type)
        || type.getName().startsWith("tools.jackson.");
  }

  /** Returns whether the class has other state, but only read-only properties like isEmpty(). */
  private static boolean showsOnlyFlags(SerializationConfig config, BeanDescription bean) {
    List<BeanPropertyDefinition> shown =
        bean.findProperties().stream().filter(BeanPropertyDefinition::couldSerialize).toList();
    return !shown.isEmpty() && !bean.getBeanClass().isRecord() && bean.findAnyGetter() == null
        && shown.stream().allMatch(LossChecks::isReadOnlyFlag)
        && StreamSupport.stream(bean.getClassInfo().fields().spliterator(), false)
            .anyMatch(field -> holdsContents(config, field));
  }

  /** Returns whether an Iterable has objects in a field, and no property that could show them. */
  private static boolean hidesElements(SerializationConfig config, BeanDescription bean) {
    if (!Iterable.class.isAssignableFrom(bean.getBeanClass()) || bean.findAnyGetter() != null) {
      return false;
    }
    List<BeanPropertyDefinition> shown =
        bean.findProperties().stream().filter(BeanPropertyDefinition::couldSerialize).toList();
    return shown.stream().noneMatch(LossChecks::mayShowElements)
        && StreamSupport.stream(bean.getClassInfo().fields().spliterator(), false)
            .filter(field -> !field.getType().isPrimitive() && holdsContents(config, field))
            .map(AnnotatedField::getName)
            .anyMatch(name -> shown.stream().noneMatch(one -> one.getInternalName().equals(name)));
  }

  private static boolean mayShowElements(BeanPropertyDefinition property) {
    JavaType type = property.getPrimaryType();
    return type.isContainerType() || type.isTypeOrSubTypeOf(Iterable.class)
        || !property.hasField() && (property.couldDeserialize() || property.isExplicitlyIncluded());
  }

  private static boolean isReadOnlyFlag(BeanPropertyDefinition property) {
    Class<?> type = property.getRawPrimaryType(); // org.json also shows the class of its map.
    return (type == boolean.class || type == Class.class) && property.hasGetter()
        && !property.hasSetter() && !property.hasConstructorParameter()
        && !property.isExplicitlyIncluded();
  }

  private static boolean holdsContents(SerializationConfig config, AnnotatedField field) {
    // A Serializable class may write its transient fields by hand, as Guava's collections do.
    boolean leftOut = Modifier.isTransient(field.getModifiers())
        && !Serializable.class.isAssignableFrom(field.getDeclaringClass());
    return field.getRawType() != boolean.class && !leftOut
        && !config.getAnnotationIntrospector().hasIgnoreMarker(field);
  }

  static final class Rejection extends JsonSerializer<Object> {
    @Override
    public void serialize(Object value, JsonGenerator output, SerializerProvider provider)
        throws IOException {
      throw JsonMappingException.from(output, "JSON would lose the contents of a "
          + value.getClass().getName() + "; convert it to a record, a collection or a byte[]");
    }
  }

  /** Jackson writes a key with toString(), whose default forms no reader can turn back. */
  private static final class KeyWithText extends JsonSerializer<Object> {
    private final JsonSerializer<Object> byText;

    KeyWithText(JsonSerializer<Object> byText) {
      this.byText = byText;
    }

    @Override
    public void serialize(Object key, JsonGenerator output, SerializerProvider provider)
        throws IOException {
      String name = key.getClass().getName();
      String text = key.toString();
      if (key instanceof Record && text.startsWith(key.getClass().getSimpleName() + "[")
          || !(key instanceof byte[])
              && text.equals(name + "@" + Integer.toHexString(key.hashCode()))) {
        throw JsonMappingException.from(
            output, "JSON would lose the contents of a " + name + " as a key; use text for keys");
      }
      byText.serialize(key, output, provider);
    }
  }
}
