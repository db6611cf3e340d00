package io.holdfast;

import io.holdfast.v1.ErrorReason;
import io.holdfast.v1.GetQueueRequest;
import io.holdfast.v1.HoldfastGrpc;
import io.holdfast.v1.Queue;
import io.holdfast.v1.RetryPolicy;
import io.holdfast.v1.Subscribe;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Applies the worker's retry settings in queues without a policy of their own. Thread-safe. */
final class Retries {
  private static final Logger LOG = LoggerFactory.getLogger(Worker.class);
  private static final int DEFAULT_MAX_ATTEMPTS = 25;
  private static final IntFunction<Duration> DEFAULT_BACKOFF = doubling(Duration.ofSeconds(2));
  private static final Duration REMEMBER = Duration.ofMinutes(1);

  private record Rules(boolean serverDecides, String deadLetterQueue) {}

  private record Known(CompletableFuture<Rules> rules, Deadline until) {}

  private final Calls calls;
  private final boolean chosen;
  private final boolean hasOwnLimit;
  private final int maxAttempts;
  private final IntFunction<Duration> backoff;
  private final Map<String, Known> queues = new HashMap<>();

  /** If both settings are null, the cluster's default policy takes precedence over ours. */
  Retries(Calls calls, Integer maxAttempts, IntFunction<Duration> backoff) {
    this.calls = calls;
    chosen = maxAttempts != null || backoff != null;
    hasOwnLimit = maxAttempts != null && maxAttempts > 0;
    this.maxAttempts = Objects.requireNonNullElse(maxAttempts, DEFAULT_MAX_ATTEMPTS);
    this.backoff = Objects.requireNonNullElse(backoff, DEFAULT_BACKOFF);
  }

  static IntFunction<Duration> doubling(Duration first) {
    return failures -> Times.jitter(Times.doubled(first, failures - 1, Duration.ofDays(1)));
  }

  /** Adds the user's limit for each queue, so that the server can warn before a job fails. */
  void announce(Subscribe.Builder subscription) {
    if (hasOwnLimit) {
      subscription.getQueuesList().forEach(name -> subscription.putMaxAttempts(name, maxAttempts));
    }
  }

  CompletableFuture<Outcome> apply(Job<?> job, Outcome failure) {
    int failures = job.info().getFailures() + 1;
    return rules(job.queue()).exceptionally(unknown -> unseenRules()).thenApplyAsync(rules -> {
      boolean server = rules.serverDecides;
      if (!server && maxAttempts > 0 && failures >= maxAttempts) {
        if (!rules.deadLetterQueue.isEmpty()) {
          job.warn(WarningKind.WORKER_SKIPS_DEAD_LETTERS,
              "Job " + job.id() + " will not move to " + rules.deadLetterQueue + ".");
        }
        return failure.buried();
      }
      return server || failure.release().hasDelay() ? failure : failure.delayed(delay(failures));
    }, Futures.CALLBACKS);
  }

  /**
   * Returns whether the failure may bury the job, or let its ttl end before the retry. It reads the
   * policy each time, because an outdated one could bury jobs that are not to blame.
   */
  CompletableFuture<Boolean> mayEndAtFirstFailure(Job<?> job, Outcome failure, Duration ttlLeft) {
    if (maxAttempts == 1) {
      return CompletableFuture.completedFuture(true);
    }
    var request = GetQueueRequest.newBuilder().setName(job.queue()).build();
    CompletableFuture<Queue> options = calls.call(HoldfastGrpc.getGetQueueMethod(), request);
    return options.thenCombine(apply(job, failure), (queue, decided) -> {
      RetryPolicy policy = queue.getRetryPolicy();
      Duration wait = Times.fromProto(
          decided.release().hasDelay() ? decided.release().getDelay() : policy.getBackoffMin());
      // The margin covers the jitter, the release and the next hand-out.
      Duration needed = wait.multipliedBy(2).plusSeconds(1);
      return policy.getMaxAttempts() == 1 || ttlLeft.compareTo(needed) < 0;
    });
  }

  private Duration delay(int failures) {
    try {
      return Checks.timeout(backoff.apply(failures), "the result of backoff");
    } catch (Throwable error) {
      LOG.warn("the backoff function failed, so the default backoff applies", error);
      return DEFAULT_BACKOFF.apply(failures);
    }
  }

  private synchronized CompletableFuture<Rules> rules(String queue) {
    Known known = queues.get(queue);
    if (known == null || known.until.passed() || known.rules.isCompletedExceptionally()) {
      var request = GetQueueRequest.newBuilder().setName(queue).build();
      var answer = calls.call(HoldfastGrpc.getGetQueueMethod(), request).handle(this::rulesOf);
      known = new Known(answer, Deadline.after(REMEMBER));
      queues.put(queue, known);
    }
    return known.rules;
  }

  private Rules rulesOf(Queue queue, Throwable error) {
    if (error == null) {
      RetryPolicy policy = queue.getRetryPolicy();
      boolean waits = !Times.fromProto(policy.getBackoffMin()).isZero()
          || !Times.fromProto(policy.getBackoffMax()).isZero();
      boolean serverDecides = (waits || policy.getMaxAttempts() != 0)
          && !(chosen && queue.getRetryPolicyIsDefault());
      if (serverDecides) {
        warnOfIgnoredSettings(queue);
      }
      return new Rules(serverDecides, queue.getDeadLetterQueue());
    } else if (HoldfastException.of(error).is(ErrorReason.NOT_PERMITTED)) {
      return unseenRules();
    }
    throw HoldfastException.of(error);
  }

  /** Our defaults must not override a policy that the worker cannot see. */
  private Rules unseenRules() {
    return new Rules(!chosen, "");
  }

  private void warnOfIgnoredSettings(Queue queue) {
    int limit = queue.getRetryPolicy().getMaxAttempts();
    if (hasOwnLimit && maxAttempts != limit) {
      calls.warnings.log(WarningKind.WORKER_RETRIES_IGNORED, queue.getName(),
          "The worker has maxAttempts(" + maxAttempts + "), but the queue's limit is "
              + (limit == 0 ? "unlimited" : Integer.toUnsignedString(limit)) + ".");
    } else if (backoff != DEFAULT_BACKOFF) {
      calls.warnings.log(
          WarningKind.WORKER_RETRIES_IGNORED, queue.getName(), "The worker has a backoff.");
    }
  }
}
