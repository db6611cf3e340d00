package io.holdfast;

import java.time.Duration;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs the failures of enqueueAsync that nothing waits for. Thread-safe. In a minute, it logs one
 * line for each queue and reason, and at most 100.
 */
final class IgnoredFailures {
  private static final Logger LOG = LoggerFactory.getLogger(Client.class);
  private static final Duration PERIOD = Duration.ofMinutes(1);
  private static final int LINES_MAX = 100;

  private final Set<Producer.Answer> ignoredAtClose = ConcurrentHashMap.newKeySet();
  private final Set<List<Object>> shown = new HashSet<>();
  private Deadline periodEnd = Deadline.after(Duration.ZERO);

  /** Must precede the failure of the answer's future, which removes the future's dependents. */
  void check(String queue, Producer.Answer answer, Throwable thrown) {
    if (!isIgnored(answer)) {
      return;
    }
    HoldfastException error = HoldfastException.of(thrown);
    if (isFirst(List.of(queue, error.code(), error.reason()))) {
      Warnings.show(LOG, "enqueueAsync to " + queue + " failed before anything waited for its "
          + "future: " + error.getMessage() + "; repeats are logged once a minute");
    }
  }

  /** Closing waits for the futures, and must not count as their user. */
  void beforeClose(Collection<Producer.Answer> unanswered) {
    unanswered.stream().filter(this::isIgnored).forEach(ignoredAtClose::add);
  }

  /** The program may exit before the remaining futures fail. */
  void afterClose() {
    long open = ignoredAtClose.stream().filter(one -> !one.direct().isDone()).count();
    if (open > 0) {
      Warnings.show(LOG, "the client closed before the cluster had confirmed " + open
          + " jobs of enqueueAsync, so they may be lost");
    }
  }

  private boolean isIgnored(Producer.Answer answer) {
    return answer.use() == Producer.Use.CALLBACKS
        && (answer.forCallbacks().getNumberOfDependents() == 0 || ignoredAtClose.contains(answer));
  }

  private synchronized boolean isFirst(List<Object> kind) {
    if (periodEnd.passed()) {
      shown.clear();
      periodEnd = Deadline.after(PERIOD);
    }
    return shown.size() < LINES_MAX && shown.add(kind);
  }
}
