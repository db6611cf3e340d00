package io.holdfast;

import com.google.protobuf.Message;
import io.grpc.MethodDescriptor;
import io.holdfast.v1.AddStepsRequest;
import io.holdfast.v1.BuryRequest;
import io.holdfast.v1.BuryResponse;
import io.holdfast.v1.CompleteRequest;
import io.holdfast.v1.CompleteResponse;
import io.holdfast.v1.DeleteRequest;
import io.holdfast.v1.DeleteResponse;
import io.holdfast.v1.ErrorReason;
import io.holdfast.v1.FailureReport;
import io.holdfast.v1.HoldfastGrpc;
import io.holdfast.v1.JobState;
import io.holdfast.v1.Lease;
import io.holdfast.v1.LeaseResult;
import io.holdfast.v1.ReleaseMode;
import io.holdfast.v1.ReleaseRequest;
import io.holdfast.v1.ReleaseResponse;
import io.holdfast.v1.WorkResult;
import java.time.Duration;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells the server what became of jobs. Thread-safe. It makes unary calls, so a settlement does not
 * depend on the stream that brought the job. Deletes share messages.
 */
final class Settler {
  private static final Logger LOG = LoggerFactory.getLogger(Worker.class);
  private static final Duration PATIENCE = Duration.ofMinutes(1);
  private static final Duration PAUSE = Duration.ofMillis(500);
  private static final Duration PAUSE_MAX = Duration.ofSeconds(2);
  private static final CompleteRequest PLAIN = CompleteRequest.getDefaultInstance();

  private record Deletion(Job<?> job, WorkResult result, CompletableFuture<LeaseResult> answer) {}

  /** Once this is set, a job goes back instead of waiting for room for its follow-ups. */
  volatile boolean hurried;
  final Calls calls;
  final Retries retries;
  final RowCache rowCache = new RowCache();

  private final String worker;
  private final Coalescer<Deletion> deletions = new Coalescer<>(Deletion::result, this::delete);

  Settler(Calls calls, Retries retries, String worker) {
    this.calls = calls;
    this.retries = retries;
    this.worker = worker;
  }

  /**
   * Returns the outcome that the server has accepted, or fails with a HoldfastException. Any thread
   * calls atLimit whenever the job's follow-ups or children find no room.
   */
  CompletableFuture<Outcome> settle(
      Job<?> job, Outcome outcome, Consumer<HoldfastException> atLimit) {
    if (outcome.isSettled()) {
      return CompletableFuture.completedFuture(outcome);
    } else if (outcome.ending() == Ending.FAILED) {
      return retries.apply(job, outcome).thenCompose(decided -> giveUp(job, decided));
    } else if (outcome.ending() != Ending.DONE && outcome.complete() == null) {
      return giveUp(job, outcome);
    } else if (!outcome.isPlainDelete()) {
      var decided = new CompletableFuture<CompletableFuture<Outcome>>();
      complete(job, outcome, atLimit, decided);
      return decided.thenCompose(Function.identity());
    }
    var deletion = new Deletion(job, outcome.result(), new CompletableFuture<>());
    deletions.add(job.queue(), List.of(deletion));
    return deletion.answer.thenApply(result -> accepted(result, outcome));
  }

  /**
   * Stores rows, waits for room at a limit, and returns AddStepsResponse.step_count. Fails with a
   * HoldfastException, or with a CancellationException if the job is cancelled during that wait.
   */
  CompletableFuture<Integer> addSteps(Job<?> job, AddStepsRequest.Builder request) {
    var stored = new CompletableFuture<Integer>();
    addSteps(job, request.setLease(job.info().getLease()).build(), true, stored);
    return stored;
  }

  private void addSteps(
      Job<?> job, AddStepsRequest request, boolean isFirst, CompletableFuture<Integer> stored) {
    var rows = new AtomicInteger();
    var sent = send(HoldfastGrpc.getAddStepsMethod(), request, response -> {
      rows.set(response.getStepCount());
      return response.getResultsList();
    }, job);
    sent.thenAccept(list -> check(list.get(0))).whenComplete((ok, thrown) -> {
      HoldfastException error = thrown == null ? null : HoldfastException.of(thrown);
      if (error == null) {
        stored.complete(rows.get());
      } else if (error.isUndecided()) {
        LOG.warn("{} goes back, because a step could not be stored: {}", job, error.getMessage());
        stored.completeExceptionally(error);
      } else if (!error.retryable()) {
        stored.completeExceptionally(error);
      } else if (job.isCancelled()) {
        stored.completeExceptionally(new CancellationException(
            job + " was cancelled while a step waited: " + error.getMessage()));
      } else {
        if (isFirst) {
          LOG.warn("{} waits to store a step: {}", job, error.getMessage());
        }
        pauseAfter(error).thenRun(() -> addSteps(job, request, false, stored));
      }
    });
  }

  private CompletableFuture<?> delete(String queue, List<Deletion> all) {
    var request = DeleteRequest.newBuilder().setWorker(worker);
    all.forEach(one -> request.addLeases(one.job.info().getLease()));
    if (all.stream().anyMatch(one -> one.result != Payloads.NO_RESULT)) {
      all.forEach(one -> request.addResults(one.result));
    }
    Job<?> mostUrgent =
        Collections.min(all, Comparator.comparing(one -> Leases.outageLimit(one.job))).job;
    var results = send(HoldfastGrpc.getDeleteMethod(), request.build(),
        DeleteResponse::getResultsList, mostUrgent);
    return results
        .thenAccept(list ->
            IntStream.range(0, all.size()).forEach(i -> all.get(i).answer.complete(list.get(i))))
        .exceptionally(error -> {
          all.forEach(one -> one.answer.completeExceptionally(error));
          return null;
        });
  }

  /** Buries or releases a job. */
  private CompletableFuture<Outcome> giveUp(Job<?> job, Outcome outcome) {
    Lease lease = job.info().getLease();
    ReleaseRequest.Builder release = outcome.release().toBuilder().addLeases(lease);
    if (release.hasFailure()) {
      addContext(job, release.getFailureBuilder());
    }
    CompletableFuture<List<LeaseResult>> results;
    if (outcome.ending() == Ending.BURIED) {
      var bury = BuryRequest.newBuilder().addLeases(lease).setFailure(release.getFailure())
          .setAttemptsExhausted(outcome.isExhausted());
      results = send(HoldfastGrpc.getBuryMethod(), bury.build(),
          BuryResponse::getResultsList, job);
    } else {
      if (release.getMode() == ReleaseMode.RELEASE_MODE_UNSPECIFIED) {
        release.setMode(ReleaseMode.RELEASE_MODE_RETURN); // Without a mode, the job may back off.
      }
      results = send(HoldfastGrpc.getReleaseMethod(), release.build(),
          ReleaseResponse::getResultsList, job);
    }
    return results.thenApply(list -> accepted(list.get(0), outcome));
  }

  private void addContext(Job<?> job, FailureReport.Builder failure) {
    failure.setWorker(worker)
        .setStack(job.logTail.get().appendTo(failure.getStack(), job.lastProgress));
  }

  /** Repeats while a limit refuses the Complete. Refusals are remembered, so each id is new. */
  private void complete(Job<?> job, Outcome outcome, Consumer<HoldfastException> atLimit,
      CompletableFuture<CompletableFuture<Outcome>> decided) {
    boolean inWorkflow = outcome.ending() != Ending.DONE;
    var request = Objects.requireNonNullElse(outcome.complete(), PLAIN).toBuilder()
        .setLease(job.info().getLease())
        .addAllFollowUps(outcome.followUps())
        .setWorker(worker);
    if (request.hasFailure()) {
      addContext(job, request.getFailureBuilder());
    } else if (!inWorkflow && outcome.result() != Payloads.NO_RESULT) {
      request.setResult(outcome.result());
    }
    var sent = send(HoldfastGrpc.getCompleteMethod(), request.build(),
            CompleteResponse::getResultsList, job)
        .thenApply(list -> accepted(list.get(0), outcome));
    sent.whenComplete((done, thrown) -> {
      HoldfastException error = thrown == null ? null : HoldfastException.of(thrown);
      if (error == null || error.isLeaseEnd() || error.is(ErrorReason.NOT_AUTHENTICATED)
          || error.isUndecided()) {
        decided.complete(sent);
      } else if (error.hasBuriedJob()) {
        decided.complete(settle(job, Outcome.buriedByServer(job, error), atLimit));
      } else if (!error.retryable()) {
        String what = inWorkflow ? "steps or children" : "follow-ups";
        var refusal = new HoldfastException("the server refused the job's " + what + ": ", error);
        decided.complete(settle(job, Outcome.thrown(job, refusal), atLimit));
      } else if (hurried || job.cancelRequested) {
        decided.complete(giveUp(job, Outcome.RETURNED));
      } else {
        if (error.isLimit()) {
          atLimit.accept(error);
        }
        pauseAfter(error).thenRun(() -> complete(job, outcome, atLimit, decided));
      }
    });
  }

  private static CompletableFuture<Void> pauseAfter(HoldfastException error) {
    return Futures.pause(Times.jitter(Times.clamp(error.retryAfter(), PAUSE, PAUSE_MAX)));
  }

  private <Q extends Message, R> CompletableFuture<List<LeaseResult>> send(
      MethodDescriptor<Q, R> method, Q request, Function<R, List<LeaseResult>> results,
      Job<?> job) {
    Deadline leaseEnd = Deadline.after(Leases.outageLimit(job));
    var limits = new Calls.Limits(PATIENCE, Leases.attemptLimit(Stream.of(job)), 0,
        request instanceof CompleteRequest || request instanceof AddStepsRequest);
    return Requests.sendWithId(request, PATIENCE, identified -> untilDefinite(
        () -> Calls.outlast(leaseEnd, HoldfastException::isUndecided,
            () -> calls.call(method, identified, limits)).thenApply(results),
        Deadline.after(PATIENCE)));
  }

  /** A call can succeed although the shard of some leases did not answer. */
  private static CompletableFuture<List<LeaseResult>> untilDefinite(
      Supplier<CompletableFuture<List<LeaseResult>>> call, Deadline deadline) {
    return call.get().thenCompose(results -> {
      boolean open = results.stream()
          .anyMatch(one -> one.hasError() && HoldfastException.from(one.getError()).retryable());
      return open && !deadline.passed()
          ? Futures.pause(PAUSE).thenCompose(ok -> untilDefinite(call, deadline))
          : CompletableFuture.completedFuture(results);
    });
  }

  private static void check(LeaseResult result) {
    if (result.hasError()) {
      throw HoldfastException.from(result.getError());
    }
  }

  private static Outcome accepted(LeaseResult result, Outcome outcome) {
    check(result);
    if (outcome.complete() != null && result.getState() == JobState.JOB_STATE_READY
        && outcome.ending() == Ending.DONE) {
      return Outcome.RETURNED; // A message has arrived meanwhile.
    }
    return result.getState() == JobState.JOB_STATE_BURIED ? outcome.buried() : outcome;
  }
}
