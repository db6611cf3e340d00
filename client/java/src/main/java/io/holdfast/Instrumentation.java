package io.holdfast;

import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;

/** Carries a context from producers to handlers. It is the outermost middleware of a worker. */
public interface Instrumentation extends Middleware {
  /** Returns attributes for a job that this thread adds. The job's own ones take precedence. */
  Map<String, String> attributes();

  /**
   * Takes the place of {@link #around} for one call of a handler for many jobs, by the same rules.
   * The default only calls {@code next}.
   */
  default Object aroundJobs(List<Job<?>> jobs, Callable<Object> next) throws Exception {
    return next.call();
  }
}
