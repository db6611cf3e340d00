package io.holdfast;

import io.holdfast.v1.GroupFailure;
import io.holdfast.v1.Queue;
import io.holdfast.v1.RetryPolicy;
import java.time.Duration;

/**
 * The rules by which a worker's failed jobs of one queue are retried.
 *
 * @param queue its options, or the default instance if the worker cannot read them
 * @param serverDecides whether its policy replaces the settings that the program has not chosen
 * @param workersLimit the one that is in force, or 0 for none
 */
record RetryRules(Queue queue, boolean serverDecides, int workersLimit) {
  /** The worker has {@code chosen} its retries if the program has set a limit or a backoff. */
  static boolean serverDecides(Queue queue, boolean chosen) {
    RetryPolicy policy = queue.getRetryPolicy();
    boolean waits = !Times.fromProto(policy.getBackoffMin()).isZero()
        || !Times.fromProto(policy.getBackoffMax()).isZero();
    return (waits || policy.getMaxAttempts() != 0) && !(chosen && queue.getRetryPolicyIsDefault());
  }

  boolean isSeen() {
    return !queue.getName().isEmpty();
  }

  /** Returns the lowest known limit of attempts, or 0 for none. */
  long limit() {
    long servers = Integer.toUnsignedLong(queue.getRetryPolicy().getMaxAttempts());
    long own = workersLimit;
    return servers == 0 || own == 0 ? servers + own : Math.min(servers, own);
  }

  boolean isLastAttempt(Job<?> job) {
    return isLastAttempt(job.info().getFailures(), job.info().getLosses());
  }

  /** Losses count only toward the queue's limit. */
  boolean isLastAttempt(long failures, long losses) {
    return isServersLastAttempt(failures, losses) || limit() != 0 && failures + 1 >= limit();
  }

  boolean isServersLastAttempt(long failures, long losses) {
    long servers = Integer.toUnsignedLong(queue.getRetryPolicy().getMaxAttempts());
    return servers != 0 && failures + losses + 1 >= servers;
  }

  /** Returns a job's share of a failed call. It skips a backoff in which its run would pass it. */
  Outcome shareOf(Job<?> job, Outcome failure) {
    boolean runGoesOn = !job.group().isEmpty() && queue.getGroupRuns()
        && queue.getGroupFailure() == GroupFailure.GROUP_FAILURE_NEXT;
    return runGoesOn && !failure.release().hasDelay() ? failure.delayed(Duration.ZERO) : failure;
  }

  /** Returns the server's wait after this many failures, without the jitter. */
  Duration serversBackoff(int failures) {
    RetryPolicy policy = queue.getRetryPolicy();
    double factor = policy.getMultiplierPercent() == 0 ? 2 : policy.getMultiplierPercent() / 100.0;
    double ms = Times.fromProto(policy.getBackoffMin()).toMillis() * Math.pow(factor, failures - 1);
    Duration max = Times.fromProto(policy.getBackoffMax());
    max = max.isZero() ? Rules.LONGEST_BACKOFF : max;
    return Duration.ofMillis(Math.min((long) ms, max.toMillis()));
  }
}
