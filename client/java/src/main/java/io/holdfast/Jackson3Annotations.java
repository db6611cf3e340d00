package io.holdfast;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.DeserializationConfig;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.SerializationConfig;
import com.fasterxml.jackson.databind.deser.BeanDeserializerBuilder;
import com.fasterxml.jackson.databind.deser.BeanDeserializerModifier;
import com.fasterxml.jackson.databind.deser.DeserializationProblemHandler;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.ser.BeanSerializerModifier;
import com.fasterxml.jackson.databind.util.ClassUtil;
import java.io.IOException;
import java.lang.reflect.AnnotatedElement;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.slf4j.LoggerFactory;

/**
 * Notices annotations of Jackson 3, such as its JsonNaming, which Jackson 2 ignores.
 *
 * <p>Such a class gets one warning. It still travels between Java programs, which both ignore the
 * annotation. But a property that it seems to lack may only have another name, so that is an error.
 */
final class Jackson3Annotations extends SimpleModule {
  private static final long serialVersionUID = 1;
  private static final String PACKAGE_3 = "tools.jackson.";
  private static final String PACKAGE_2 = "com.fasterxml.jackson.";
  private static final ClassValue<Optional<String>> PROBLEMS = new ClassValue<>() {
    @Override
    protected Optional<String> computeValue(Class<?> type) {
      Optional<String> problem = ignoredIn(type).findFirst().map(name -> "the codec uses Jackson 2,"
          + " which ignores the @" + name + " of " + type.getName() + "; use @JsonProperty, or add"
          + " @" + name.replace(PACKAGE_3, PACKAGE_2));
      problem.ifPresent(LoggerFactory.getLogger(Client.class)::warn);
      return problem;
    }
  };

  @Override
  public void setupModule(SetupContext context) {
    context.addBeanSerializerModifier(new Writing());
    context.addBeanDeserializerModifier(new Reading());
    context.addDeserializationProblemHandler(new UnknownProperties());
  }

  private static Stream<String> ignoredIn(Class<?> type) {
    return ClassUtil.findRawSuperTypes(type, Object.class, true).stream()
        .filter(owner -> owner.getClassLoader() != null)
        .flatMap(Jackson3Annotations::elementsOf)
        .flatMap(Jackson3Annotations::ignoredOn);
  }

  private static Stream<AnnotatedElement> elementsOf(Class<?> type) {
    return Stream.<Stream<? extends AnnotatedElement>>of(
            Stream.of(type),
            Stream.of(type.getDeclaredFields()),
            Stream.of(type.getDeclaredMethods()),
            Stream.of(type.getDeclaredConstructors()).flatMap(c -> Stream.of(c.getParameters())))
        .flatMap(elements -> elements);
  }

  /** Also looks into bundles: annotations that only carry others. */
  private static Stream<String> ignoredOn(AnnotatedElement element) {
    List<String> names = Stream.of(element.getDeclaredAnnotations())
        .flatMap(one -> Stream.concat(
            Stream.of(one), Stream.of(one.annotationType().getDeclaredAnnotations())))
        .map(one -> one.annotationType().getName())
        .toList();
    return names.stream().filter(
        name -> name.startsWith(PACKAGE_3) && !names.contains(name.replace(PACKAGE_3, PACKAGE_2)));
  }

  private static final class Writing extends BeanSerializerModifier {
    private static final long serialVersionUID = 1;

    @Override
    public JsonSerializer<?> modifySerializer(
        SerializationConfig config, BeanDescription bean, JsonSerializer<?> chosen) {
      PROBLEMS.get(bean.getBeanClass());
      return chosen;
    }
  }

  private static final class Reading extends BeanDeserializerModifier {
    private static final long serialVersionUID = 1;

    @Override
    public BeanDeserializerBuilder updateBuilder(
        DeserializationConfig config, BeanDescription bean, BeanDeserializerBuilder builder) {
      if (PROBLEMS.get(bean.getBeanClass()).isPresent()) {
        builder.setIgnoreUnknownProperties(false);
        // A Java producer also writes what a getter computes.
        bean.findProperties().stream()
            .filter(property -> !property.couldDeserialize() && property.hasGetter())
            .filter(property -> builder.findProperty(property.getFullName()) == null)
            .forEach(property -> builder.addIgnorable(property.getName()));
      }
      return builder;
    }
  }

  private static final class UnknownProperties extends DeserializationProblemHandler {
    @Override
    public boolean handleUnknownProperty(DeserializationContext context, JsonParser input,
        JsonDeserializer<?> reader, Object beanOrClass, String name) throws IOException {
      Optional<String> problem =
          PROBLEMS.get(beanOrClass instanceof Class<?> type ? type : beanOrClass.getClass());
      if (problem.isPresent()) {
        throw JsonMappingException.from(
            input, "the property \"" + name + "\" has no place: " + problem.get());
      }
      return false;
    }
  }
}
