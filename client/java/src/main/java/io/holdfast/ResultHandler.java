package io.holdfast;

/** A {@link Handler} with a result, or one that works asynchronously. */
@FunctionalInterface
public interface ResultHandler<T> {
  /** Returns the result, null for none, or a Future or CompletionStage that the job waits for. */
  Object handle(Job<T> job) throws Exception;
}
