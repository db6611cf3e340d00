package io.holdfast;

import com.fasterxml.jackson.core.type.TypeReference;
import java.lang.reflect.Type;
import java.time.Duration;

/**
 * A call of a child with options, for {@link Job#call(ChildCall, Object)} and
 * {@link Job#map(ChildCall, Iterable)}. R is the type of the child's result.
 *
 * <p>Immutable: each method returns a copy. For the child's own options, such as a ttl, wrap its
 * data in a {@link NewJob}.
 */
public final class ChildCall<R> {
  final String queue;
  final Type type;
  final String name; // Null in an unnamed call.
  final boolean waitsOnFailure;
  final Duration limit; // Null without a timeout.
  final int window; // 0 without a concurrency.

  private ChildCall(
      String queue, Type type, String name, boolean waitsOnFailure, Duration limit, int window) {
    this.queue = Checks.nonEmpty(queue, "queue");
    this.type = Checks.present(type, "type");
    this.name = name;
    this.waitsOnFailure = waitsOnFailure;
    this.limit = limit;
    this.window = window;
  }

  /** Returns a call to this queue. With Void.class, it ignores the child's result. */
  public static <R> ChildCall<R> to(String queue, Class<R> type) {
    return new ChildCall<>(queue, type, null, false, null, 0);
  }

  /** Returns a call whose result has a generic type, such as a list of records. */
  public static <R> ChildCall<R> to(String queue, TypeReference<R> type) {
    return new ChildCall<>(queue, Checks.present(type, "type").getType(), null, false, null, 0);
  }

  /**
   * Names the step, with 1 to 200 bytes and no control characters. The default is the queue's name.
   * A replay does not compare the data of a named call. A run may use a name only once.
   */
  public ChildCall<R> named(String step) {
    return new ChildCall<>(queue, type, StepNames.check(step), waitsOnFailure, limit, window);
  }

  /** Leaves a failed child buried. The parent waits until someone kicks or cancels the child. */
  public ChildCall<R> waitOnFailure() {
    return new ChildCall<>(queue, type, name, true, limit, window);
  }

  /**
   * Cancels the child of a call if it has not ended after this time. Its
   * {@link ChildFailedException} then has the outcome TIMEOUT.
   */
  public ChildCall<R> timeout(Duration length) {
    Checks.present(length, "timeout");
    return new ChildCall<>(queue, type, name, waitsOnFailure, length, window);
  }

  /**
   * Lets a map have at most this many unfinished children. The next one starts when one ends.
   */
  public ChildCall<R> concurrency(int children) {
    Checks.range(children, 1, Integer.MAX_VALUE, "concurrency");
    return new ChildCall<>(queue, type, name, waitsOnFailure, limit, children);
  }
}
