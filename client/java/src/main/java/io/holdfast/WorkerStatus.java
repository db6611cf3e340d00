package io.holdfast;

import java.util.Map;

/**
 * A snapshot of a worker, for health checks.
 *
 * @param connected whether nodes send jobs for all queues. False before the start and from the
 *     stop on
 * @param running the handlers that run, without the abandoned ones
 * @param abandoned the handlers that have ignored their cancellation and still run
 * @param ended how many jobs have had each ending
 */
public record WorkerStatus(
    boolean connected, int running, int abandoned, Map<Ending, Long> ended) {}
