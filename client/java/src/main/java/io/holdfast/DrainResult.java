package io.holdfast;

/**
 * What {@link TemporaryNode#drain(Worker)} has done.
 *
 * @param done the jobs that the worker finished
 * @param failed its attempts that failed or buried their job
 * @param buried the buried jobs in its queues at the end
 * @param left the other jobs that are still there, such as suspended ones
 */
public record DrainResult(long done, long failed, long buried, long left) {}
