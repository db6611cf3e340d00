package io.holdfast;

import java.util.List;

/** A {@link JobsHandler} whose value the worker receives, as with {@link ReturningHandler}. */
@FunctionalInterface
public interface ReturningJobsHandler<T> extends JobsHandler<T> {
  /**
   * The jobs wait for all futures in the value, by the rules of {@link ResultHandler#handle}. A
   * verdict or a failed future in it counts as thrown. The value is not a result of any job: use
   * {@link Job#setResult} for those.
   */
  Object call(List<Job<T>> jobs) throws Exception;

  /** Calls the handler and waits for its futures, for callers that know only JobsHandler. */
  @Override
  default void handle(List<Job<T>> jobs) throws Exception {
    ReturnedWork.await(call(jobs), jobs.get(0), WorkerBuilder.DEFAULT_GRACE);
  }
}
