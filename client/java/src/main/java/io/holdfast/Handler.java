package io.holdfast;

/**
 * Does a job, and returns nothing. It may block, and should stop when its thread is interrupted.
 *
 * <p>Pass lambdas directly to {@link WorkerBuilder#on}. If you assign one to a variable, declare it
 * as a {@link ReturningHandler}, because Java would discard its value for this type.
 */
@FunctionalInterface
public interface Handler<T> {
  /** Returns when the work is done. Any exception other than a {@link Verdict} is a failure. */
  void handle(Job<T> job) throws Exception;
}
