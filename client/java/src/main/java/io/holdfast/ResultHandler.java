package io.holdfast;

/** A {@link Handler} with a result, or one that works asynchronously. */
@FunctionalInterface
public interface ResultHandler<T> {
  /**
   * Returns the result, or null for none. The job waits for each Future or CompletionStage in it,
   * also inside collections, maps, arrays, optionals and records. Their values take their places.
   * Work that has not started, such as a Stream or a Mono, fails the job.
   */
  Object handle(Job<T> job) throws Exception;
}
