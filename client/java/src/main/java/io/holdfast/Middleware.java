package io.holdfast;

import java.util.concurrent.Callable;

/** Code around each handler, on the handler's thread. */
@FunctionalInterface
public interface Middleware {
  /**
   * Calls {@code next} and returns the job's result. Null keeps the handler's result.
   *
   * <p>Catching the handler's exception makes the job succeed with a warning, unless it was a
   * {@link Verdict} or the handler was cancelled. Returning before {@code next} has run to its end
   * fails the job. To end a job as done on purpose, throw {@link Verdict#skip}.
   *
   * <p>To cancel the handler, interrupt its thread. If it then returns with its interrupt flag
   * set, {@code next} throws an InterruptedException.
   */
  Object around(Job<?> job, Callable<Object> next) throws Exception;
}
