package io.holdfast;

import java.util.Map;

/** Carries a context from producers to handlers. It is the outermost middleware of a worker. */
public interface Instrumentation extends Middleware {
  /** Returns attributes for a job that this thread adds. The job's own ones take precedence. */
  Map<String, String> attributes();
}
