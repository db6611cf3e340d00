package io.holdfast;

import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Future;
import java.util.stream.BaseStream;
import java.util.stream.Stream;

/** What a value that a handler returns means for its job, and how to look inside it. */
enum Shape {
  PLAIN, FUTURE, VERDICT, OTHER_WORK, COLLECTION, ARRAY, MAP, ENTRY, OPTIONAL, RECORD;

  // These do nothing until someone subscribes, or are no Future. A Mono or Flux is a publisher.
  private static final Set<String> FOREIGN_WORK = Set.of(
      "java.lang.Process",
      "java.util.concurrent.Flow$Publisher",
      "org.reactivestreams.Publisher",
      "io.smallrye.mutiny.Uni",
      "io.vertx.core.Future",
      "kotlinx.coroutines.Job",
      "kotlinx.coroutines.flow.Flow",
      "scala.concurrent.Future");
  private static final ClassValue<Shape> SHAPES = new ClassValue<>() {
    @Override
    protected Shape computeValue(Class<?> type) {
      return classify(type);
    }
  };
  private static final ClassValue<List<Field>> COMPONENTS = new ClassValue<>() {
    @Override
    protected List<Field> computeValue(Class<?> type) {
      return Stream.of(type.getDeclaredFields())
          .filter(field -> !Modifier.isStatic(field.getModifiers()) && field.trySetAccessible())
          .toList();
    }
  };

  static Shape of(Object value) {
    return value == null ? PLAIN : SHAPES.get(value.getClass());
  }

  /** Returns a new array with what a container of this shape holds. */
  Object[] open(Object container) throws IllegalAccessException {
    var parts = new ArrayList<Object>();
    switch (this) {
      case COLLECTION -> parts.addAll((Collection<?>) container);
      case ARRAY -> parts.addAll(Arrays.asList((Object[]) container));
      case OPTIONAL -> parts.add(((Optional<?>) container).orElse(null));
      case MAP -> ((Map<?, ?>) container).forEach((key, value) -> {
        parts.add(key);
        parts.add(value);
      });
      case ENTRY -> {
        parts.add(((Map.Entry<?, ?>) container).getKey());
        parts.add(((Map.Entry<?, ?>) container).getValue());
      }
      default -> {
        for (Field component : COMPONENTS.get(container.getClass())) {
          parts.add(component.get(container));
        }
      }
    }
    return parts.toArray();
  }

  /**
   * Returns a container with other parts. A set becomes a list, because its futures may have equal
   * values. A record becomes a map, because its components cannot change their types.
   */
  Object refill(Object container, Object[] parts) {
    return switch (this) {
      case COLLECTION -> Arrays.asList(parts);
      case ARRAY -> parts;
      case OPTIONAL -> Optional.ofNullable(parts[0]);
      case MAP, ENTRY -> {
        var map = new LinkedHashMap<Object, Object>();
        for (int i = 0; i < parts.length; i += 2) {
          map.put(parts[i], parts[i + 1]);
        }
        Checks.that(map.size() * 2 == parts.length, "two keys of a returned map have one value");
        yield map;
      }
      default -> {
        var map = new LinkedHashMap<String, Object>();
        List<Field> components = COMPONENTS.get(container.getClass());
        for (int i = 0; i < parts.length; i++) {
          map.put(components.get(i).getName(), parts[i]);
        }
        yield map;
      }
    };
  }

  private static Shape classify(Class<?> type) {
    if (is(type, Future.class, CompletionStage.class)) {
      return FUTURE;
    } else if (type == Verdict.class) {
      return VERDICT;
    } else if (is(type, Runnable.class, Callable.class, BaseStream.class) || isForeign(type)
        || type.isHidden() && type.isSynthetic()) { // a lambda
      return OTHER_WORK;
    } else if (is(type, Collection.class)) {
      return COLLECTION;
    } else if (is(type, Object[].class)) {
      return ARRAY;
    } else if (is(type, Map.class)) {
      return MAP;
    } else if (is(type, Map.Entry.class)) {
      return ENTRY;
    }
    return type == Optional.class ? OPTIONAL : type.isRecord() ? RECORD : PLAIN;
  }

  private static boolean is(Class<?> type, Class<?>... bases) {
    return Stream.of(bases).anyMatch(base -> base.isAssignableFrom(type));
  }

  private static boolean isForeign(Class<?> type) {
    return type != null
        && (FOREIGN_WORK.contains(type.getName()) || type.getName().startsWith("io.reactivex.")
            || isForeign(type.getSuperclass())
            || Stream.of(type.getInterfaces()).anyMatch(Shape::isForeign));
  }
}
