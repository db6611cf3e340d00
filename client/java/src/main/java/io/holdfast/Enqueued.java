package io.holdfast;

import io.holdfast.v1.EnqueueResult;
import java.util.concurrent.CompletableFuture;

/**
 * A job that is on stable storage.
 *
 * @param id the job's id
 * @param duplicate whether its dedup key was taken. Then nothing was added, and the id is that of
 *     the earlier job
 */
public record Enqueued(long id, boolean duplicate) {
  static CompletableFuture<Enqueued> from(EnqueueResult result) {
    return result.hasError()
        ? CompletableFuture.failedFuture(HoldfastException.from(result.getError()))
        : CompletableFuture.completedFuture(
            new Enqueued(result.getJobId(), result.getDeduplicated()));
  }
}
