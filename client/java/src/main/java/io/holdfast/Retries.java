package io.holdfast;

import io.holdfast.v1.ErrorReason;
import io.holdfast.v1.GetQueueRequest;
import io.holdfast.v1.HoldfastGrpc;
import io.holdfast.v1.Queue;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Applies the worker's retry settings. Of these and a queue's policy, the lower limit and the
 * longer wait count. Thread-safe.
 */
final class Retries {
  private static final Logger LOG = LoggerFactory.getLogger(Worker.class);
  static final IntFunction<Duration> DEFAULT_BACKOFF = doubling(Rules.FIRST_BACKOFF);
  static final Duration REMEMBER = Duration.ofMinutes(1);

  private record Known(CompletableFuture<RetryRules> rules, Deadline until) {}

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
    this.maxAttempts = Objects.requireNonNullElse(maxAttempts, Rules.DEFAULT_MAX_ATTEMPTS);
    this.backoff = Objects.requireNonNullElse(backoff, DEFAULT_BACKOFF);
  }

  static IntFunction<Duration> doubling(Duration first) {
    return failures -> Times.jitter(Times.doubled(first, failures - 1, Rules.LONGEST_BACKOFF));
  }

  /** Fails a job that must not start, as happens when its last attempt ended a worker. */
  void checkNotSpent(Job<?> job) {
    int failures = job.info().getFailures();
    if (hasOwnLimit && failures >= maxAttempts) {
      throw Verdict.retry("it has used up its attempts, with " + failures + " failures");
    }
  }

  CompletableFuture<Outcome> apply(Job<?> job, Outcome failure) {
    int before = hasProgressed(job) ? 0 : job.info().getFailures();
    int losses = hasProgressed(job) ? 0 : job.info().getLosses();
    Deadline leaseEnd = Deadline.after(Leases.outageLimit(job));
    var known = Calls.outlast(leaseEnd, HoldfastException::retryable, () -> rules(job.queue()))
        .exceptionally(this::withoutRules);
    return known.thenApplyAsync(rules -> {
      if (rules.isLastAttempt(before, losses)) {
        return rules.isServersLastAttempt(before, losses) ? failure : failure.exhausted();
      }
      return failure.release().hasDelay()
          ? failure : ownWait(before + 1, rules).map(failure::delayed).orElse(failure);
    }, Futures.CALLBACKS);
  }

  /**
   * Returns the jobs that must run again alone, in the same attempt, after their call has failed as
   * a whole. That may exceed their limit, so a job counts a failure instead if it safely can. The
   * jobs of a run stay together. This may call the user's backoff function.
   */
  Set<Attempt> toRepeat(List<Attempt> attempts, Outcome shared, RetryRules rules) {
    boolean isFinal = shared.ending() != Ending.FAILED;
    if (!rules.isSeen() || isFinal && rules.limit() == 0) {
      return Set.copyOf(attempts);
    }
    Outcome failure = shared.asFailure();
    var repeated = new HashSet<Attempt>();
    var groups = new HashSet<String>();
    for (Attempt attempt : attempts) {
      Outcome share = rules.shareOf(attempt.job, failure);
      if (rules.isLastAttempt(attempt.job) || mayExpire(attempt, share, rules)) {
        repeated.add(attempt);
        groups.add(attempt.job.group());
      }
    }
    attempts.stream().filter(one -> one.ordered && groups.contains(one.job.group()))
        .forEach(repeated::add);
    return repeated;
  }

  /** Blocks to learn whether a failure would end the job's retries. */
  boolean isLast(Job<?> job) {
    RetryRules rules = rules(job.queue()).exceptionally(this::withoutRules).join();
    return hasProgressed(job) ? rules.limit() == 1 : rules.isLastAttempt(job);
  }

  /** Reads a queue's current rules, which then also apply to its failures. */
  CompletableFuture<RetryRules> read(String queue) {
    return ask(queue).thenApply(rules -> {
      remember(queue, CompletableFuture.completedFuture(rules));
      return rules;
    });
  }

  private static boolean hasProgressed(Job<?> job) {
    return job.workflow != null && job.workflow.store.progressed;
  }

  private boolean mayExpire(Attempt attempt, Outcome failure, RetryRules rules) {
    if (!attempt.job.info().hasExpireTime()) {
      return false;
    }
    int failures = attempt.job.info().getFailures() + 1;
    Duration wait = failure.release().hasDelay() ? Times.fromProto(failure.release().getDelay())
        : ownWait(failures, rules).orElseGet(() -> rules.serversBackoff(failures));
    // The margin covers the jitter, the release and the next hand-out.
    return attempt.ttlLeft().compareTo(wait.multipliedBy(2).plusSeconds(1)) < 0;
  }

  /** Returns the worker's wait, unless the server's applies. */
  private Optional<Duration> ownWait(int failures, RetryRules rules) {
    if (rules.serverDecides() && backoff == DEFAULT_BACKOFF) {
      return Optional.empty();
    }
    return Optional.of(delay(failures)).filter(
        wait -> !rules.serverDecides() || wait.compareTo(rules.serversBackoff(failures)) > 0);
  }

  private Duration delay(int failures) {
    try {
      return Checks.timeout(backoff.apply(failures), "the result of backoff");
    } catch (Throwable error) {
      LOG.warn("the backoff function failed, so the default backoff applies", error);
      return DEFAULT_BACKOFF.apply(failures);
    }
  }

  private synchronized CompletableFuture<RetryRules> rules(String queue) {
    Known known = queues.get(queue);
    if (known == null || known.until.passed() || known.rules.isCompletedExceptionally()) {
      remember(queue, ask(queue));
    }
    return queues.get(queue).rules;
  }

  private synchronized void remember(String queue, CompletableFuture<RetryRules> rules) {
    queues.put(queue, new Known(rules, Deadline.after(REMEMBER)));
  }

  private CompletableFuture<RetryRules> ask(String queue) {
    var request = GetQueueRequest.newBuilder().setName(queue).build();
    return calls.call(HoldfastGrpc.getGetQueueMethod(), request).handle(this::rulesOf);
  }

  private RetryRules rulesOf(Queue queue, Throwable error) {
    if (error == null) {
      return withLimit(queue, RetryRules.serverDecides(queue, chosen));
    } else if (HoldfastException.of(error).is(ErrorReason.NOT_PERMITTED)) {
      return withoutRules(error);
    }
    throw HoldfastException.of(error);
  }

  /** Our defaults must not override a policy that the worker cannot see, or an outage hides. */
  private RetryRules withoutRules(Throwable error) {
    boolean serverDecides = !chosen || HoldfastException.of(error).retryable();
    return withLimit(Queue.getDefaultInstance(), serverDecides);
  }

  private RetryRules withLimit(Queue queue, boolean serverDecides) {
    return new RetryRules(queue, serverDecides, hasOwnLimit || !serverDecides ? maxAttempts : 0);
  }
}
