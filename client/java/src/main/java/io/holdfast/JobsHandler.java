package io.holdfast;

import java.util.List;

/**
 * Does many jobs at once, and returns nothing; see {@link WorkerBuilder#onJobs}. It may block, and
 * should stop when its thread is interrupted.
 *
 * <p>If you assign a lambda with a value to a variable, declare it as a
 * {@link ReturningJobsHandler}, because Java would discard its value for this type.
 */
@FunctionalInterface
public interface JobsHandler<T> {
  /** Returns when the work is done. The list is never empty, and the handler may change it. */
  void handle(List<Job<T>> jobs) throws Exception;
}
