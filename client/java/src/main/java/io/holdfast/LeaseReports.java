package io.holdfast;

import io.grpc.Metadata;
import io.holdfast.v1.HoldfastGrpc;
import io.holdfast.v1.ReportLeasesRequest;
import java.time.Duration;
import java.util.Deque;
import java.util.concurrent.ConcurrentLinkedDeque;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports the leases of one feed's broken streams, so that the jobs that never arrived return at
 * once. Thread-safe.
 *
 * <p>It bypasses {@link Calls}. A report for a stopped shard fails at every node for minutes, which
 * must not move the client's other calls from node to node.
 */
final class LeaseReports {
  private static final Logger LOG = LoggerFactory.getLogger(Worker.class);
  private static final int IN_FLIGHT_MAX = 8; // Beyond that, the oldest report is dropped.
  private static final Duration PATIENCE = Duration.ofMinutes(10);
  private static final Duration ATTEMPT_MIN = Duration.ofSeconds(1);
  private static final Duration ATTEMPT_MAX = Duration.ofSeconds(30);
  private static final Duration PAUSE_MIN = Duration.ofMillis(25);
  private static final Duration PAUSE_MAX = Duration.ofSeconds(5);
  private static final Duration DELAYS_STOP = Duration.ofMillis(500);

  private record Report(ReportLeasesRequest request, Deadline start) {}

  private final Calls calls;
  private final Deque<Report> inFlight = new ConcurrentLinkedDeque<>();

  LeaseReports(Calls calls) {
    this.calls = calls;
  }

  void send(ReportLeasesRequest request, Node first) {
    var report = new Report(request, Deadline.after(Duration.ZERO));
    inFlight.add(report);
    if (inFlight.size() > IN_FLIGHT_MAX) {
      inFlight.poll();
    }
    attempt(report, first, 0);
  }

  /** Returns whether a report has just begun, so that a stopping worker should wait for it. */
  boolean delaysStop() {
    Report last = inFlight.peekLast();
    return last != null && !last.start.plus(DELAYS_STOP).passed();
  }

  private void attempt(Report report, Node node, int tries) {
    int rounds = tries / calls.nodes.size();
    Duration limit = Times.doubled(ATTEMPT_MIN, rounds, ATTEMPT_MAX);
    node.call(HoldfastGrpc.getReportLeasesMethod(), report.request, 0, limit, new Metadata())
        .whenComplete((reply, thrown) -> {
          if (thrown != null) {
            LOG.debug("ReportLeases failed at {}", node.address, thrown);
          }
          if (thrown == null || !HoldfastException.of(thrown).retryable() || calls.isClosed()
              || report.start.plus(PATIENCE).passed() || !inFlight.contains(report)) {
            inFlight.remove(report);
          } else {
            Futures.pause(Times.jitter(Times.doubled(PAUSE_MIN, rounds, PAUSE_MAX)))
                .thenRun(() -> attempt(report, calls.nodes.after(node), tries + 1));
          }
        });
  }
}
