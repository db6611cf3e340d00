package io.holdfast;

/**
 * Observes a worker, for metrics and alerts. One thread calls the methods in order. Exceptions are
 * logged, and events are dropped while the listener is 10,000 behind.
 */
public interface WorkerListener {
  /** A job has left the worker. The error is null if there was none. */
  default void onEnded(Job<?> job, Ending ending, Throwable error) {}

  /** A handler has ignored its cancellation, and is abandoned. This is its first job. */
  default void onStuck(Job<?> job) {}

  /** The first job of a queue has begun to wait for room for its follow-ups. */
  default void onBlocked(BlockedQueue queue) {}

  /** The last such job of this queue has stopped waiting. */
  default void onUnblocked(String queue) {}

  /**
   * The node with this address sends jobs from now on. Each handler for many jobs has its own
   * stream, which reports this and the next event separately.
   */
  default void onConnected(String node) {}

  /** A node has failed. The worker tries all nodes until one answers. */
  default void onDisconnected(String node, HoldfastException error) {}
}
