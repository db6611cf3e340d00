package io.holdfast;

import io.holdfast.v1.GetQueueRequest;
import io.holdfast.v1.HoldfastGrpc;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Warns if a worker prefetches from a queue with a rate limit. Bound to the loop. */
final class PrefetchCheck {
  private final Calls calls;
  private final int prefetch;
  private final Set<String> checked = ConcurrentHashMap.newKeySet(); // At most the worker's queues.

  PrefetchCheck(Calls calls, int prefetch) {
    this.calls = calls;
    this.prefetch = calls.warnings.isSilenced(WarningKind.PREFETCH_WITH_RATE) ? 0 : prefetch;
  }

  /** Reads a queue's options at its first job. After an outage, the next job tries again. */
  void onJob(String name) {
    if (prefetch == 0 || !checked.add(name)) {
      return;
    }
    var request = GetQueueRequest.newBuilder().setName(name).build();
    calls.call(HoldfastGrpc.getGetQueueMethod(), request).whenComplete((queue, error) -> {
      if (error != null) {
        if (HoldfastException.of(error).retryable()) {
          checked.remove(name);
        }
      } else if (queue.getMaxRate().getJobs() != 0 || queue.getGroupMaxRate().getJobs() != 0) {
        calls.warnings.log(
            WarningKind.PREFETCH_WITH_RATE, name, "The worker has prefetch(" + prefetch + ").");
      }
    });
  }
}
