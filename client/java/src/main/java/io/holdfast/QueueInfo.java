package io.holdfast;

import io.holdfast.v1.Queue;
import io.holdfast.v1.QueueCounts;
import io.holdfast.v1.RateLimit;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;

/**
 * A queue's counts and main options when it was read. Absent text is "", and a limit or a duration
 * of zero means none.
 *
 * @param resumeTime when a pause ends by itself
 * @param pushes whether it sends its jobs to subscribers
 * @param maxReserved the most jobs that all workers together may have
 */
public record QueueInfo(
    String name,
    Counts counts,
    boolean paused,
    Optional<Instant> resumeTime,
    boolean pushes,
    Retry retryPolicy,
    Duration defaultLease,
    Duration ttl,
    Duration keepFinished,
    long maxJobs,
    long maxBytes,
    long maxReserved,
    Optional<Rate> maxRate,
    long groupMaxReserved,
    Optional<Rate> groupMaxRate,
    String deadLetterQueue,
    Map<String, String> labels) {
  /** Exact counts, all from the same moment. The totals count from the queue's creation. */
  public record Counts(long ready, long delayed, long reserved, long buried, long finished,
      long bytes, long totalEnqueued, long totalDeleted, long totalFailed) {}

  /** The retry policy that applies, which may be the cluster's default. */
  public record Retry(
      long maxAttempts, Duration backoffMin, Duration backoffMax, int multiplierPercent) {}

  /** A limit on the jobs that are handed out in each period. */
  public record Rate(int jobs, Duration period, int burst) {}

  static QueueInfo of(Queue queue) {
    QueueCounts counts = queue.getCounts();
    var policy = queue.getRetryPolicy();
    return new QueueInfo(
        queue.getName(),
        new Counts(counts.getReady(), counts.getDelayed(), counts.getReserved(), counts.getBuried(),
            counts.getFinished(), counts.getBytes(), counts.getTotalEnqueued(),
            counts.getTotalDeleted(), counts.getTotalFailed()),
        queue.getPaused(),
        Plain.time(queue.getResumeTime()),
        queue.getPushes(),
        new Retry(Integer.toUnsignedLong(policy.getMaxAttempts()),
            Times.fromProto(policy.getBackoffMin()), Times.fromProto(policy.getBackoffMax()),
            policy.getMultiplierPercent()),
        Times.fromProto(queue.getDefaultLease()),
        Times.fromProto(queue.getTtl()),
        Times.fromProto(queue.getKeepFinished()),
        queue.getMaxJobs(),
        queue.getMaxBytes(),
        queue.getMaxReserved(),
        rate(queue.getMaxRate()),
        queue.getGroupMaxReserved(),
        rate(queue.getGroupMaxRate()),
        queue.getDeadLetterQueue(),
        queue.getLabelsMap());
  }

  private static Optional<Rate> rate(RateLimit limit) {
    return Optional.of(limit).filter(one -> one.getJobs() > 0)
        .map(one -> new Rate(one.getJobs(), Times.fromProto(one.getPeriod()), one.getBurst()));
  }
}
