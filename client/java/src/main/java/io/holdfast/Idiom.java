package io.holdfast;

import com.fasterxml.jackson.databind.util.ClassUtil;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.stream.Stream;

/** A type that libraries share without a common interface. Its name and a method identify it. */
enum Idiom {
  /** As in Vavr, Vert.x and Scala. */
  FUTURE("Future", "onComplete"),
  /** The value of subscribe(). Even after its end, it does not show whether the work failed. */
  DISPOSABLE("Disposable", "isDisposed"),
  /** As in Vavr and Scala. The method throws if the work has failed. */
  TRY("Try", "get"),
  /** As in Kotlin. */
  SEQUENCE("Sequence", "iterator");

  private final String typeName;
  private final String methodName;

  Idiom(String typeName, String methodName) {
    this.typeName = typeName;
    this.methodName = methodName;
  }

  boolean fits(Class<?> type) {
    return method(type).isPresent();
  }

  /** Calls the method of a value whose class fits. */
  Object call(Object value) throws ExecutionException {
    try {
      return method(value.getClass()).orElseThrow().invoke(value);
    } catch (InvocationTargetException failed) {
      throw new ExecutionException(failed.getCause());
    } catch (IllegalAccessException hidden) {
      throw new ExecutionException(hidden);
    }
  }

  private Optional<Method> method(Class<?> type) {
    return ClassUtil.findRawSuperTypes(type, Object.class, false).stream()
        .filter(base -> base.getName().endsWith("." + typeName)
            || base.getName().endsWith("$" + typeName))
        .flatMap(base -> Stream.of(base.getMethods()))
        .filter(method -> method.getName().equals(methodName))
        .filter(method -> this == FUTURE || method.getParameterCount() == 0)
        .filter(Method::trySetAccessible)
        .findFirst();
  }
}
