package io.holdfast;

import io.holdfast.v1.ErrorReason;
import io.holdfast.v1.HoldfastGrpc;
import io.holdfast.v1.JobProgress;
import io.holdfast.v1.Lease;
import io.holdfast.v1.LeaseResult;
import io.holdfast.v1.TouchRequest;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Renews each lease when a third of it has passed, or sooner in a slow cluster. Also sends progress
 * and logs. Bound to the loop.
 */
final class Leases {
  private static final Duration RETRY = Duration.ofMillis(200);
  private static final Duration PROGRESS_INTERVAL = Duration.ofSeconds(1);
  private static final Duration LOG_INTERVAL = Duration.ofSeconds(2);
  /** Between any two logs of a worker's jobs, because each costs the server a logged command. */
  private static final Duration LOG_PAUSE = Duration.ofMillis(20);
  private static final long HOLD_UP_MS_MAX = 100;

  private static final class Held {
    final Attempt attempt;
    Deadline end;
    Future<?> renewal;
    boolean reporting;
    Future<?> logCheck; // Null until the handler logs.
    String sentLog = "";

    Held(Attempt attempt) {
      this.attempt = attempt;
    }
  }

  private final Calls calls;
  private final Loop loop;
  private final Consumer<Attempt> onLost;
  private final Consumer<Attempt> onCancel;
  private final Map<Lease, Held> held = new HashMap<>();
  private final Coalescer<Held> touches = new Coalescer<>(one -> one.attempt.lease(), this::touch);
  /** The jobs whose logs have changed, in the order of their turns. */
  private final Set<Held> unsentLogs = new LinkedHashSet<>();
  private boolean pausesLogs;

  Leases(Calls calls, Loop loop, Consumer<Attempt> onLost, Consumer<Attempt> onCancel) {
    this.calls = calls;
    this.loop = loop;
    this.onLost = onLost;
    this.onCancel = onCancel;
  }

  /** Returns how long a node may take, so that others can be asked before a lease ends. */
  static Duration attemptLimit(Stream<Job<?>> jobs) {
    Duration shortest = jobs.map(job -> Times.fromProto(job.info().getLeaseDuration()))
        .min(Comparator.naturalOrder())
        .orElseThrow();
    return Times.clamp(shortest.dividedBy(6), Duration.ofMillis(500), Duration.ofSeconds(3));
  }

  /** Returns for how long an outage may leave the job's lease intact, up to an hour. */
  static Duration outageLimit(Job<?> job) {
    Duration lease = Times.fromProto(job.info().getLeaseDuration());
    return Times.clamp(lease, Duration.ZERO, Duration.ofHours(1));
  }

  void add(Attempt attempt) {
    var one = new Held(attempt);
    held.put(attempt.lease(), one);
    attempt.job.onReport = () -> loop.execute(() -> {
      report(one);
      if (one.logCheck == null && attempt.job.logTail.get() != LogTail.UNUSED) {
        checkLogLater(one);
      }
    });
    granted(one, attempt.job.info().getLeaseRemaining());
  }

  boolean holds(Attempt attempt) {
    return held.containsKey(attempt.lease());
  }

  void remove(Attempt attempt) {
    Held one = held.remove(attempt.lease());
    if (one != null) {
      one.renewal.cancel(false);
      if (one.logCheck != null) {
        one.logCheck.cancel(false);
        unsentLogs.remove(one);
      }
    }
  }

  /** For a lease whose end the server has reported. */
  void lose(Lease lease, boolean jobIsGone) {
    Held one = held.get(lease);
    if (one != null) {
      one.attempt.gone = jobIsGone;
      one.attempt.confirmEnd();
      giveUp(one);
    }
  }

  /** For a job that is cancelled, but stays until its lease ends. The renewals go on. */
  void requestCancel(Lease lease) {
    Held one = held.get(lease);
    if (one != null && !one.attempt.job.cancelRequested) {
      one.attempt.job.cancelRequested = true;
      onCancel.accept(one.attempt);
    }
  }

  private void giveUp(Held one) {
    remove(one.attempt);
    onLost.accept(one.attempt);
  }

  private void granted(Held one, com.google.protobuf.Duration remaining) {
    one.end = Deadline.after(Times.fromProto(remaining));
    renewAfter(one, calls.pace.renewalDelay(one.end.left()));
  }

  private void renewAfter(Held one, Duration delay) {
    one.renewal = loop.after(delay, () -> touches.add(one.attempt.job.queue(), List.of(one)));
  }

  /** Runs on any thread. */
  private CompletableFuture<?> touch(String queue, List<Held> due) {
    var request = TouchRequest.newBuilder();
    due.forEach(one -> request.addLeases(one.attempt.lease()));
    Duration limit = attemptLimit(due.stream().map(one -> one.attempt.job));
    var limits = new Calls.Limits(limit.multipliedBy(6), limit, 0);
    var call = calls.call(HoldfastGrpc.getTouchMethod(), request.build(), limits);
    loop.when(call, (response, error) -> {
      for (int i = 0; i < due.size(); i++) {
        if (holds(due.get(i).attempt)) {
          onTouched(due.get(i), error == null ? response.getResults(i) : null);
        }
      }
    });
    // A short lease could expire while it waits behind a slow call.
    return call.copy().completeOnTimeout(null, HOLD_UP_MS_MAX, TimeUnit.MILLISECONDS);
  }

  /** The result is null if the call has failed. */
  private void onTouched(Held one, LeaseResult result) {
    if (result != null && !result.hasError()) {
      granted(one, result.getLeaseRemaining());
      if (result.getCancelRequested()) {
        requestCancel(one.attempt.lease());
      }
      return;
    }
    HoldfastException error = result == null ? null : HoldfastException.from(result.getError());
    if (error != null && error.isLeaseEnd()) {
      lose(one.attempt.lease(), error.is(ErrorReason.JOB_NOT_FOUND));
    } else if (one.end.passed()) {
      giveUp(one);
    } else {
      renewAfter(one, RETRY);
    }
  }

  private void report(Held one) {
    AtomicReference<JobProgress> unsent = one.attempt.job.unsentProgress;
    if (one.reporting || !holds(one.attempt) || unsent.get() == null) {
      return;
    }
    one.reporting = true;
    JobProgress progress = unsent.getAndSet(null);
    var request = TouchRequest.newBuilder().addLeases(one.attempt.lease()).setProgress(progress);
    loop.when(calls.call(HoldfastGrpc.getTouchMethod(), request.build()), (response, error) -> {
      if (error != null || response.getResults(0).hasError()) {
        unsent.compareAndSet(null, progress);
      } else if (response.getResults(0).getCancelRequested()) {
        requestCancel(one.attempt.lease());
      }
      loop.after(PROGRESS_INTERVAL, () -> {
        one.reporting = false;
        report(one);
      });
    });
  }

  private void checkLogLater(Held one) {
    if (!holds(one.attempt)) {
      return;
    }
    one.logCheck = loop.after(LOG_INTERVAL, () -> {
      if (one.attempt.job.logTail.get().text().equals(one.sentLog)) {
        checkLogLater(one);
      } else {
        unsentLogs.add(one);
        sendNextLog();
      }
    });
  }

  private void sendNextLog() {
    if (pausesLogs || unsentLogs.isEmpty()) {
      return;
    }
    Held one = unsentLogs.iterator().next();
    unsentLogs.remove(one);
    String log = one.attempt.job.logTail.get().text();
    var request = TouchRequest.newBuilder().addLeases(one.attempt.lease()).setLog(log);
    loop.when(calls.call(HoldfastGrpc.getTouchMethod(), request.build()), (response, error) -> {
      // The renewals deal with a lost lease.
      if (error == null && !response.getResults(0).hasError()) {
        one.sentLog = log;
      }
      checkLogLater(one);
    });
    pausesLogs = true;
    loop.after(LOG_PAUSE, () -> {
      pausesLogs = false;
      sendNextLog();
    });
  }
}
