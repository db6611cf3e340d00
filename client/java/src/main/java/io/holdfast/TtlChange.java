package io.holdfast;

/** Which jobs get the queue's ttl after {@link Client#updateQueue}. */
public enum TtlChange {
  /** Only the jobs that are added later. */
  LATER_JOBS,
  /**
   * Also the jobs that the queue already has, unless they have their own ttl. It counts from their
   * enqueue, so a shorter one can expire them at once.
   */
  RETROACTIVE
}
