package io.holdfast;

/**
 * A handler whose value the worker receives. It extends {@link Handler} so that the compiler
 * prefers it for {@link WorkerBuilder#on}: a lambda with a value is never taken for one without.
 */
@FunctionalInterface
public interface ReturningHandler<T> extends Handler<T> {
  /** Returns what {@link ResultHandler#handle} returns. */
  Object call(Job<T> job) throws Exception;

  /** Calls the handler and waits for its futures, for callers that know only {@link Handler}. */
  @Override
  default void handle(Job<T> job) throws Exception {
    ReturnedWork.await(call(job), job, WorkerBuilder.DEFAULT_GRACE);
  }
}
