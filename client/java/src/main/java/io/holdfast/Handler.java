package io.holdfast;

/** Does a job. It may block, and should stop when its thread is interrupted. */
@FunctionalInterface
public interface Handler<T> {
  /** Returns when the work is done. Any exception other than a {@link Verdict} is a failure. */
  void handle(Job<T> job) throws Exception;
}
