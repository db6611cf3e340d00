package io.holdfast;

import java.util.concurrent.Callable;

/** Code around each handler, on the handler's thread. */
@FunctionalInterface
public interface Middleware {
  /**
   * Calls {@code next} and returns the job's result. Null keeps the handler's result.
   *
   * <p>Catching the handler's exception makes the job succeed, unless it was a {@link Verdict}
   * or the handler was cancelled. Returning before {@code next} has run to its end fails the job.
   * To delete a job without its handler, throw {@link Verdict#skip}.
   *
   * <p>To cancel the handler, interrupt its thread. If it then returns with its interrupt flag
   * set, {@code next} throws an InterruptedException.
   */
  Object around(Job<?> job, Callable<Object> next) throws Exception;
}
