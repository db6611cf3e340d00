package io.holdfast;

import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.ser.std.IterableSerializer;
import com.google.protobuf.ByteString;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Enumeration;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.stream.BaseStream;
import java.util.stream.Stream;

/** What a value that a handler returns means for its job, and how to look inside it. */
enum Shape {
  PLAIN, FUTURE, HANDLE, VERDICT, OTHER_WORK, COLLECTION, ARRAY, MAP, ENTRY, OPTIONAL, RECORD, TRY,
  /** Iterating may do work, or be possible only once. So a list takes its place. */
  SEQUENCE,
  /** The default codec rejects it, so it stays as it is for a codec that knows its class. */
  ITERABLE;

  // These do nothing until someone subscribes, or are no Future. A Mono or Flux is a publisher.
  private static final Set<String> FOREIGN_WORK = Set.of(
      "java.lang.Process",
      "java.util.concurrent.Flow$Publisher",
      "org.reactivestreams.Publisher",
      "io.smallrye.mutiny.Uni",
      "io.smallrye.mutiny.subscription.Cancellable",
      "kotlinx.coroutines.Job",
      "kotlinx.coroutines.flow.Flow");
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

  /** Returns whether a declared type is a stream, or work that is no future. */
  static boolean cannotBeAwaited(Class<?> type) {
    return (isForeign(type) || is(type, BaseStream.class)) && SHAPES.get(type) == OTHER_WORK;
  }

  /** Takes a SEQUENCE or an ITERABLE. */
  static Iterator<?> iterate(Object value) throws ExecutionException {
    if (value instanceof Iterator<?> iterator) {
      return iterator;
    } else if (value instanceof Enumeration<?> enumeration) {
      return enumeration.asIterator();
    }
    return value instanceof Iterable<?> iterable
        ? iterable.iterator() : (Iterator<?>) Idiom.SEQUENCE.call(value);
  }

  /** Returns a new array with what a container of another shape holds. */
  Object[] open(Object container) throws IllegalAccessException, ExecutionException {
    var parts = new ArrayList<Object>();
    switch (this) {
      case COLLECTION -> parts.addAll((Collection<?>) container);
      case ARRAY -> parts.addAll(Arrays.asList((Object[]) container));
      case OPTIONAL -> parts.add(((Optional<?>) container).orElse(null));
      case TRY -> parts.add(Idiom.TRY.call(container));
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
   * values. A record becomes a map if the parts do not fit its components.
   */
  Object refill(Object container, Object[] parts) {
    return switch (this) {
      case COLLECTION, SEQUENCE, ITERABLE -> Arrays.asList(parts);
      case TRY -> parts[0];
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
      default -> refillRecord(container.getClass(), parts);
    };
  }

  private static Object refillRecord(Class<?> type, Object[] parts) {
    List<Field> components = COMPONENTS.get(type);
    try {
      var constructor = type.getDeclaredConstructor(
          components.stream().map(Field::getType).toArray(Class<?>[]::new));
      constructor.trySetAccessible();
      return constructor.newInstance(parts);
    } catch (ReflectiveOperationException | IllegalArgumentException misfit) {
      var map = new LinkedHashMap<String, Object>();
      for (int i = 0; i < parts.length; i++) {
        map.put(components.get(i).getName(), parts[i]);
      }
      return map;
    }
  }

  private static Shape classify(Class<?> type) {
    if (is(type, Future.class, CompletionStage.class)) {
      return FUTURE;
    } else if (type == Handle.class) {
      return HANDLE;
    } else if (type == Verdict.class) {
      return VERDICT;
    } else if (is(type, Runnable.class, Callable.class, BaseStream.class) || isForeign(type)
        || Idiom.FUTURE.fits(type) || Idiom.DISPOSABLE.fits(type)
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
    } else if (Idiom.TRY.fits(type)) {
      return TRY;
    } else if (type.isRecord()) {
      return RECORD;
    } else if (is(type, Iterable.class)) {
      return is(type, ByteString.class) ? PLAIN : classifyIterable(type);
    } else if (is(type, Iterator.class, Enumeration.class) || Idiom.SEQUENCE.fits(type)) {
      return SEQUENCE;
    }
    return type == Optional.class ? OPTIONAL : PLAIN;
  }

  /** If JSON can hold it without iterating, it is data: a Path, a JsonNode or a page of rows. */
  private static Shape classifyIterable(Class<?> type) {
    if (type.isAnonymousClass() || is(type, Iterator.class)) {
      return SEQUENCE;
    }
    try {
      Object writer =
          JsonCodec.defaultMapper().getSerializerProviderInstance().findValueSerializer(type);
      return writer instanceof IterableSerializer ? SEQUENCE
          : writer instanceof LossChecks.Rejection ? ITERABLE : PLAIN;
    } catch (JsonMappingException unknown) {
      return ITERABLE;
    }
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
