package io.holdfast;

import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/**
 * Decides which jobs of one queue may share a call, so that none is buried for a neighbour's fault.
 * Bound to the loop.
 *
 * <p>Jobs that have failed before share calls up to a window. It doubles when such a call was full
 * and has succeeded, and returns to 1 when any call fails as a whole. Fresh jobs do not widen it:
 * in a busy queue, a bad job would otherwise meet all its neighbours again.
 */
final class Sharing {
  private static final Duration REFRESH = Duration.ofSeconds(1);
  private static final Duration OUTDATED = Duration.ofSeconds(5);
  private static final int SUSPECTS_MAX = 10_000;

  /** The jobs of a call are of one kind. */
  enum Kind { FRESH, RETRIED, ALONE }

  private final String queue;
  private final Binding binding;
  private final Retries retries;
  private final Loop loop;
  private final Runnable onRead;
  private final Set<Long> suspects = new LinkedHashSet<>(); // Ids, the oldest first.
  private RetryRules rules; // Null until a read has succeeded.
  private Deadline readAt = Deadline.after(OUTDATED.negated());
  private boolean reading;
  private boolean hasSeenJob;
  private int window = 1;

  Sharing(String queue, Binding binding, Retries retries, Loop loop, Runnable onRead) {
    this.queue = queue;
    this.binding = binding;
    this.retries = retries;
    this.loop = loop;
    this.onRead = onRead;
  }

  /** Call it for each job. It refreshes the rules. After false, the job must wait for onRead. */
  boolean prepare() {
    hasSeenJob = true;
    Duration age = readAt.since();
    if (age.compareTo(REFRESH) >= 0) {
      read();
    }
    return !reading || age.compareTo(OUTDATED) < 0;
  }

  void read() {
    if (reading || binding.maxJobs() == 1) {
      return;
    }
    reading = true;
    boolean queueExists = hasSeenJob;
    loop.when(retries.read(queue), (current, error) -> {
      reading = false;
      if (error == null) {
        learn(current);
      } else if (queueExists) {
        readAt = Deadline.after(Duration.ZERO); // The jobs go on by the old rules, or alone.
      }
      onRead.run();
    });
  }

  Kind kindOf(Attempt attempt) {
    Job<?> job = attempt.job;
    if (attempt.alone || rules == null || rules.isLastAttempt(job)) {
      return Kind.ALONE;
    } else if (job.info().getFailures() == 0) {
      return Kind.FRESH;
    }
    return suspects.contains(job.id()) ? Kind.ALONE : Kind.RETRIED;
  }

  /** Returns how many jobs of this kind a call may start with now. */
  int sizeOf(Kind kind) {
    return switch (kind) {
      case FRESH -> binding.maxJobs();
      case RETRIED -> window;
      case ALONE -> 1;
    };
  }

  void callEnded(Invocation call, Invocation.Result result) {
    if (result.mayBlameWrongJob()
        || result.outcomes().stream().allMatch(outcome -> outcome.ending().isFailure())) {
      window = 1;
    } else if (call.kind == Kind.RETRIED && call.jobs.length >= window
        && result.outcomes().stream().anyMatch(outcome -> outcome.ending() == Ending.DONE)) {
      window = Math.min(2 * window, binding.maxJobs());
    }
  }

  /** See {@link Retries#toRepeat}. It reads the rules again, as they may have become stricter. */
  CompletableFuture<Set<Attempt>> toRepeat(Invocation call, Outcome shared) {
    return retries.read(queue).handleAsync((current, error) -> {
      if (error == null) {
        learn(current);
      }
      return rules;
    }, loop).thenApplyAsync(
        known -> retries.toRepeat(call.attempts, shared, known), Futures.CALLBACKS);
  }

  /** Requires a job that {@link #toRepeat} has left out, so the rules are known. */
  Outcome shareOf(Attempt attempt, Outcome failure) {
    return rules.shareOf(attempt.job, failure);
  }

  void jobEnded(Attempt attempt, Ending ending) {
    if (ending == Ending.DONE || ending == Ending.BURIED || attempt.isDeleted()) {
      suspects.remove(attempt.job.id());
    } else if (ending == Ending.LOST) {
      suspect(attempt);
    }
  }

  /** Makes the job run alone when it returns. A forgotten suspect is an ordinary retry. */
  void suspect(Attempt attempt) {
    if (suspects.add(attempt.job.id()) && suspects.size() > SUSPECTS_MAX) {
      suspects.remove(suspects.iterator().next());
    }
  }

  private void learn(RetryRules current) {
    rules = current;
    readAt = Deadline.after(Duration.ZERO);
    if (rules.limit() == 1 || !rules.isSeen()) {
      binding.warnings().log(
          rules.limit() == 1 ? WarningKind.BULK_RUNS_ALONE : WarningKind.BULK_ATTEMPTS_UNKNOWN,
          queue, "The handler takes up to " + binding.maxJobs() + " jobs.");
    }
  }
}
