package io.holdfast;

import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * The result of {@link Job#call} or {@link Job#map}, which may not exist yet. Thread-safe. A
 * handler may return handles, also in a list or record, and their results take their places.
 */
public final class Handle<R> {
  // Its argument is the thread that will receive a failure as an exception, or null.
  private final Function<Thread, R> source;

  Handle(Function<Thread, R> source) {
    this.source = source;
  }

  /**
   * Returns the result, which is null if the child returned none. It never blocks. A map has its
   * result once all its children have ended.
   *
   * @throws Suspension if a child has not ended. The job then waits for all its calls so far
   * @throws ChildFailedException if a child has ended without a result
   * @throws IllegalArgumentException if the result does not fit the type
   * @throws IllegalStateException inside a step's function
   */
  public R result() {
    return source.apply(Thread.currentThread());
  }

  /**
   * Returns a completed future with what {@link #result} returns or throws. This also suspends the
   * job, so first make all calls that should run in parallel.
   */
  public CompletableFuture<R> future() {
    try {
      return CompletableFuture.completedFuture(source.apply(null));
    } catch (RuntimeException | Suspension thrown) {
      return CompletableFuture.failedFuture(thrown);
    }
  }
}
