package io.holdfast;

import io.grpc.Status;
import io.holdfast.v1.ErrorReason;
import io.holdfast.v1.HoldfastGrpc;
import io.holdfast.v1.JobKey;
import io.holdfast.v1.JobOutcome;
import io.holdfast.v1.JobProgress;
import io.holdfast.v1.JobState;
import io.holdfast.v1.WaitForJobRequest;
import io.holdfast.v1.WaitForJobResponse;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** Follows jobs to their end with long polls, which hold no thread. Thread-safe. */
final class Waits {
  private static final int WAITS_PER_CONNECTION = 5000;
  private static final int POLL_CONNECTIONS = 20;
  private static final Duration POLL = Duration.ofSeconds(30);
  private static final Duration LATE = Duration.ofSeconds(2);

  private final Calls calls;
  private final Payloads payloads;
  private final int[] waitsByConnection = new int[1 + POLL_CONNECTIONS];

  Waits(Calls calls, Payloads payloads) {
    this.calls = calls;
    this.payloads = payloads;
  }

  /** Cancelling the future ends the wait after its current poll. */
  <T> CompletableFuture<T> start(
      long id, Class<T> type, Duration timeout, Consumer<JobProgress> progress) {
    var wait = new Wait<>(type, Deadline.after(timeout), progress);
    return begin(wait, CompletableFuture.completedFuture(id));
  }

  /** Goes on by id after the first answer, because the job may free its key when it finishes. */
  <T> CompletableFuture<T> start(
      JobKey key, Class<T> type, Duration timeout, Consumer<JobProgress> progress) {
    var wait = new Wait<>(type, Deadline.after(timeout), progress);
    wait.key = key;
    wait.byKey = true;
    return begin(wait, CompletableFuture.completedFuture(0L));
  }

  /** This job is known to exist, so the wait also outlasts an outage before its first answer. */
  <T> CompletableFuture<T> afterEnqueue(
      String queue, CompletableFuture<Enqueued> added, Class<T> type, Duration timeout) {
    var wait = new Wait<>(type, Deadline.after(timeout), null);
    wait.seen = true;
    wait.checkSlots(queue);
    // The first poll may create a channel, which is too slow for the transport's thread.
    return begin(wait, added.thenApplyAsync(Enqueued::id, Futures.CALLBACKS));
  }

  private <T> CompletableFuture<T> begin(Wait<T> wait, CompletableFuture<Long> id) {
    id.thenAccept(wait::begin).exceptionallyAsync(error -> {
      wait.result.completeExceptionally(Futures.unwrap(error));
      return null;
    }, Futures.CALLBACKS);
    return wait.result;
  }

  private synchronized int enterConnection(io.holdfast.v1.Job job) {
    for (int connection = 1; connection <= POLL_CONNECTIONS; connection++) {
      if (waitsByConnection[connection] < WAITS_PER_CONNECTION) {
        waitsByConnection[connection]++;
        return connection;
      }
    }
    throw new WaitException(job, new HoldfastException(Status.Code.RESOURCE_EXHAUSTED,
        "OVERLOADED",
        "a client can have at most " + POLL_CONNECTIONS * WAITS_PER_CONNECTION + " waits"));
  }

  private synchronized void leaveConnection(int connection) {
    waitsByConnection[connection]--;
  }

  /** One wait. Its polls run one after another, so it needs no lock. */
  private final class Wait<T> {
    final CompletableFuture<T> result = new CompletableFuture<>();
    private final Class<T> type;
    private final Deadline deadline;
    private final Consumer<JobProgress> onProgress;
    private final Binding handler = Invocation.runningHere(); // That of the caller, or null.
    private io.holdfast.v1.Job job;
    private JobKey key; // Null in a wait by id.
    private boolean byKey; // Whether the next poll, or the one in flight, looks up the key.
    private long knownProgress;
    private boolean seen;
    private boolean answered;
    private int connection;

    Wait(Class<T> type, Deadline deadline, Consumer<JobProgress> onProgress) {
      this.type = type;
      this.deadline = deadline;
      this.onProgress = onProgress;
    }

    void begin(long id) {
      var known = io.holdfast.v1.Job.newBuilder().setId(id);
      if (byKey) {
        known.setQueue(key.getQueue()).setDedupKey(key.getDedupKey())
            .setParentId(key.getParentId()).setStep(key.getStep());
      }
      job = known.build();
      connection = enterConnection(job);
      poll();
    }

    /** Warns if the job needs a slot like the caller's. Another client may use another cluster. */
    void checkSlots(String queue) {
      if (handler != null && handler.warnings() == calls.warnings
          && handler.slots().queues.contains(queue) && !deadline.passed()) {
        calls.warnings.log(WarningKind.WAIT_FOR_OWN_WORKER, queue,
            "Both jobs share a concurrency of " + handler.slots().size + ".");
      }
    }

    private void poll() {
      // The first answer comes at once, and tells an unknown id from a job that ends meanwhile.
      Duration longest = answered && !byKey ? Times.jitter(POLL) : Duration.ZERO;
      Duration length = Times.clamp(deadline.left(), Duration.ZERO, longest);
      var request = WaitForJobRequest.newBuilder()
          .setWait(Times.toProto(length))
          .setUntilProgress(onProgress != null)
          .setKnownProgress(knownProgress);
      if (byKey) {
        request.setKey(key);
      } else {
        request.setJobId(job.getId());
      }
      Duration patience = Times.clamp(deadline.left().minus(length), LATE, calls.timeout);
      calls
          .call(
              HoldfastGrpc.getWaitForJobMethod(),
              request.build(),
              Calls.Limits.of(patience, connection))
          .whenCompleteAsync(this::onAnswer, Futures.CALLBACKS);
    }

    private void onAnswer(WaitForJobResponse response, Throwable thrown) {
      try {
        if (thrown != null) {
          onError(HoldfastException.of(thrown));
        } else if (!result.isDone()) {
          onJob(response.getJob());
        }
        if (!result.isDone() && deadline.passed()) {
          throw new WaitException(job, new HoldfastException(
              Status.Code.DEADLINE_EXCEEDED, "WAIT_TIMEOUT", "it has not ended in time"));
        }
      } catch (Throwable error) {
        result.completeExceptionally(error);
      }
      answered = thrown == null;
      if (result.isDone()) {
        leaveConnection(connection);
      } else if (answered) {
        poll();
      } else {
        Futures.pause(Times.jitter(Duration.ofMillis(200))).thenRun(this::poll);
      }
    }

    private void onError(HoldfastException error) {
      if (seen && error.is(ErrorReason.JOB_NOT_FOUND)) {
        if (key == null || byKey) {
          throw noRecord();
        }
        byKey = true; // Another job may have replaced it.
      } else if (!seen || !error.retryable()) {
        throw new WaitException(job, error);
      }
    }

    private void onJob(io.holdfast.v1.Job current) {
      JobOutcome outcome = current.getEnd().getOutcome();
      boolean mayHaveSuccessor = key != null && !byKey && (
          outcome == JobOutcome.JOB_OUTCOME_REPLACED || outcome == JobOutcome.JOB_OUTCOME_UNKNOWN);
      knownProgress = current.getId() == job.getId() ? knownProgress : 0;
      if (!seen && !current.hasEnd() && current.getState() != JobState.JOB_STATE_BURIED) {
        checkSlots(current.getQueue());
      }
      seen = true;
      byKey = false;
      job = current;
      if (job.getEnd().getSuccessorJobId() != 0) {
        job = io.holdfast.v1.Job.newBuilder().setId(job.getEnd().getSuccessorJobId()).build();
        knownProgress = 0;
      } else if (mayHaveSuccessor) {
        byKey = true;
      } else if (job.hasEnd() || job.getState() == JobState.JOB_STATE_BURIED) {
        result.complete(value());
      } else if (onProgress != null
          && job.hasProgress() && job.getProgress().getVersion() != knownProgress) {
        knownProgress = job.getProgress().getVersion();
        onProgress.accept(job.getProgress());
      }
    }

    private T value() {
      JobOutcome outcome = job.getEnd().getOutcome();
      if (outcome != JobOutcome.JOB_OUTCOME_DONE && outcome != JobOutcome.JOB_OUTCOME_UNKNOWN) {
        String how = job.hasEnd() ? "it ended with " + outcome : "it was buried";
        String why = job.getFailureRecordsList().stream()
            .map(record -> ": " + record.getType() + ": " + record.getMessage())
            .reduce("", (older, newer) -> newer);
        throw ended("JOB_FAILED", how + why);
      }
      if (!job.getEnd().hasExpireTime()) {
        throw noRecord();
      }
      try {
        return payloads.decodeResult(job.getEnd(), type);
      } catch (RuntimeException error) {
        throw ended("RESULT_LOST", "it is done, but has no usable result: " + error.getMessage());
      }
    }

    private WaitException noRecord() {
      return ended("NO_RECORD", "it has finished without a record; set keepFinished");
    }

    private WaitException ended(String reason, String message) {
      return new WaitException(job, new HoldfastException(Status.Code.ABORTED, reason, message));
    }
  }
}
