package io.holdfast;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.Constructor;
import java.net.ConnectException;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.net.UnknownHostException;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Objects;
import java.util.WeakHashMap;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.regex.Pattern;

/**
 * The exception classes that a replay may create: common ones, those of Spring's HTTP clients,
 * registered ones, and those that a step has thrown in this process. No other class is loaded
 * because a row names it. Thread-safe.
 */
final class ErrorClasses {
  private static final int THROWN_MAX = 1000;
  // The subclasses for single statuses are nested, as in HttpClientErrorException$NotFound.
  private static final Pattern SPRING_HTTP = Pattern.compile("org\\.springframework\\.web\\."
      + "(client\\.(RestClientResponse|(Unknown)?HttpStatusCode|Http(Client|Server)Error)"
      + "|reactive\\.function\\.client\\.(WebClientResponse|UnknownHttpStatusCode))"
      + "Exception(\\$[A-Za-z]+)?");
  // Whether each class is registered. Weak keys let an application's class loader go.
  private static final Map<Class<?>, Boolean> KNOWN = new WeakHashMap<>();

  static {
    List.of(Exception.class, RuntimeException.class, IllegalArgumentException.class,
        IllegalStateException.class, UnsupportedOperationException.class, ArithmeticException.class,
        NullPointerException.class, NumberFormatException.class, NoSuchElementException.class,
        IOException.class, UncheckedIOException.class, FileNotFoundException.class,
        ConnectException.class, SocketException.class, SocketTimeoutException.class,
        UnknownHostException.class, TimeoutException.class, ExecutionException.class,
        CompletionException.class, Verdict.class).forEach(ErrorClasses::register);
  }

  private ErrorClasses() {}

  static synchronized void register(Class<? extends Throwable> type) {
    KNOWN.put(type, true);
  }

  static synchronized void noteThrown(Class<? extends Throwable> type) {
    if (KNOWN.size() < THROWN_MAX) {
      KNOWN.putIfAbsent(type, false);
    }
  }

  static synchronized boolean isRegistered(Class<?> type) {
    return KNOWN.getOrDefault(type, false) || SPRING_HTTP.matcher(type.getName()).matches();
  }

  /** Returns null for an unknown class. No constructor of the class runs, if the JDK allows it. */
  static Throwable create(String name, String message) throws ReflectiveOperationException {
    Class<?> type = find(name);
    if (type == null && SPRING_HTTP.matcher(name).matches()) {
      ClassLoader loader = Objects.requireNonNullElse(
          Thread.currentThread().getContextClassLoader(), ErrorClasses.class.getClassLoader());
      type = Class.forName(name, false, loader).asSubclass(Exception.class);
    } else if (type == null) {
      return null;
    }
    Constructor<?> constructor;
    try { // Constructors take any arguments, and often add to the message.
      Class<?> factory = Class.forName("sun.reflect.ReflectionFactory");
      constructor = (Constructor<?>) factory
          .getMethod("newConstructorForSerialization", Class.class, Constructor.class)
          .invoke(factory.getMethod("getReflectionFactory").invoke(null),
              type, Throwable.class.getConstructor(String.class));
    } catch (ReflectiveOperationException withoutModule) {
      constructor = type.getDeclaredConstructor(String.class);
      constructor.trySetAccessible();
    }
    return (Throwable) constructor.newInstance(message);
  }

  /** After a reload, several classes can have one name. */
  private static synchronized Class<?> find(String name) {
    ClassLoader current = Thread.currentThread().getContextClassLoader();
    return KNOWN.keySet().stream().filter(type -> type.getName().equals(name))
        .max(Comparator.comparing(type -> type.getClassLoader() == current)).orElse(null);
  }
}
