package io.holdfast;

import java.time.Duration;

/**
 * How a worker runs the jobs of one queue.
 *
 * @param maxJobs the most jobs of one call, or 0 for a handler of single jobs
 * @param timeout of one call; zero is never
 * @param slots the same object for all queues that share the worker's concurrency
 */
record Binding(Class<?> type, Payloads payloads, Warnings warnings, Body body, int maxJobs,
    Duration maxWait, Duration timeout, Slots slots) {
  /** Calls the handler inside its middleware, on the handler's thread. */
  interface Body {
    /** Throws a real error, or a verdict other than skip. */
    Chain.Returned run(Invocation call) throws Exception;
  }

  boolean takesMany() {
    return maxJobs > 0;
  }

  Job<?> newJob(io.holdfast.v1.Job message) {
    var job = new Job<>(message, type, payloads);
    job.amongMany = takesMany();
    job.warnings = warnings;
    return job;
  }
}
