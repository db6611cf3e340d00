package io.holdfast;

import io.holdfast.v1.EnqueueRequest;
import io.holdfast.v1.ErrorReason;
import io.holdfast.v1.HoldfastGrpc;
import io.holdfast.v1.JobSpec;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Adds the jobs of all callers in shared messages, and bounds what is unanswered. Thread-safe. */
final class Producer {
  private static final int JOBS_MAX = 10_000;
  private static final long BYTES_MAX = 64 << 20;
  private static final Duration NOTABLE_WAIT = Duration.ofMillis(100);

  /** Which of an answer's futures the caller uses. RESULT is DIRECT before a wait for the job. */
  enum Use { DIRECT, CALLBACKS, RESULT }

  /** One answer in two futures. Users never see the direct one, so no callback can delay it. */
  record Answer(
      CompletableFuture<Enqueued> direct, CompletableFuture<Enqueued> forCallbacks, Use use) {
    Answer(Use use) {
      this(new CompletableFuture<>(), new CompletableFuture<>(), use);
    }
  }

  /** The jobs of one call have the same object as their caller. */
  private record Buffered(JobSpec spec, Deadline submitted, Answer answer, Object caller) {}

  private record Failure(Deadline at, HoldfastException error) {}

  final PendingJobs pending;

  private final Calls calls;
  private final BooleanSupplier inTransaction;
  private final Coalescer<Buffered> messages = new Coalescer<>(Buffered::spec, this::sendInTime);
  private final Set<Answer> unanswered = ConcurrentHashMap.newKeySet();
  private final IgnoredFailures ignored = new IgnoredFailures();
  private volatile Failure lastFailure;
  private int jobs;
  private long bytes;
  private boolean closed;

  Producer(Calls calls, BooleanSupplier inTransaction) {
    this.calls = calls;
    pending = new PendingJobs(calls);
    this.inTransaction = calls.warnings.isSilenced(WarningKind.ENQUEUE_OUTSIDE_TRANSACTION)
        ? () -> false : inTransaction;
  }

  /** Blocks while the buffer is full, at most for the client's timeout. */
  List<Answer> submit(String queue, List<JobSpec> specs, Use use) {
    Checks.present(queue, "queue");
    var answers = new ArrayList<Answer>();
    var rest = new ArrayDeque<>(specs);
    try {
      // A caller that waits for the result wants its job to run before the commit.
      if (use != Use.RESULT && !specs.isEmpty() && inTransaction.getAsBoolean()) {
        calls.warnings.rejectOrLog(WarningKind.ENQUEUE_OUTSIDE_TRANSACTION, queue,
            "A Client adds its jobs at once, unlike Outbox and HoldfastTemplate.enqueue.");
      }
      Invocation.noteEnqueue(queue, specs);
      while (!rest.isEmpty()) {
        List<Buffered> part = admit(Coalescer.takeMessage(rest, spec -> spec), use, answers);
        part.forEach(one -> answers.add(one.answer));
        messages.add(queue, part);
      }
    } catch (HoldfastException unsent) {
      CompletableFuture<Enqueued> failed = CompletableFuture.failedFuture(unsent);
      while (answers.size() < specs.size()) {
        var answer = new Answer(failed, failed, use);
        ignored.check(queue, answer, unsent);
        answers.add(answer);
      }
    }
    return answers;
  }

  /** Refuses further jobs, and waits for the others for at most the client's timeout. */
  void close() {
    synchronized (this) {
      closed = true;
      notifyAll();
    }
    ignored.beforeClose(unanswered);
    var futures = Stream.concat(pending.settling.stream(),
        unanswered.stream().flatMap(one -> Stream.of(one.direct, one.forCallbacks)));
    CompletableFuture.allOf(futures.toArray(CompletableFuture<?>[]::new))
        .exceptionally(callersError -> null)
        .completeOnTimeout(null, calls.timeout.toNanos(), TimeUnit.NANOSECONDS)
        .join();
    ignored.afterClose();
    pending.close();
  }

  private synchronized List<Buffered> admit(List<JobSpec> specs, Use use, Object caller) {
    Deadline submitted = Deadline.after(Duration.ZERO);
    Deadline deadline = submitted.plus(calls.timeout);
    while (!closed && (jobs >= JOBS_MAX || bytes >= BYTES_MAX)) {
      if (deadline.passed()) {
        throw notSent(submitted);
      }
      try {
        TimeUnit.NANOSECONDS.timedWait(this, deadline.left().toNanos());
      } catch (InterruptedException interrupted) {
        Thread.currentThread().interrupt();
        throw HoldfastException.cancelled("the thread was interrupted");
      }
    }
    if (closed) {
      throw HoldfastException.closed();
    }
    List<Buffered> part = specs.stream()
        .map(spec -> new Buffered(spec, submitted, new Answer(use), caller)).toList();
    for (Buffered one : part) {
      jobs++;
      bytes += one.spec.getSerializedSize();
      unanswered.add(one.answer);
    }
    return part;
  }

  private HoldfastException notSent(Deadline submitted) {
    Failure failure = lastFailure;
    boolean meanwhile = failure != null && failure.at.since().compareTo(submitted.since()) < 0;
    return HoldfastException.unavailable("the job was not sent, because no node has answered for "
        + "earlier ones within the timeout; it waited " + Times.text(submitted.since())
        + (meanwhile ? ", and an earlier " + failure.error.getMessage() : ""));
  }

  /** Without this, an outage would cost a full timeout for each message in the buffer. */
  private CompletableFuture<Void> sendInTime(String queue, List<Buffered> part) {
    List<Buffered> late =
        part.stream().takeWhile(one -> one.submitted.plus(calls.timeout).passed()).toList();
    if (!late.isEmpty()) {
      fail(queue, late, one -> notSent(one.submitted));
    }
    List<Buffered> rest = part.subList(late.size(), part.size());
    return rest.isEmpty() ? CompletableFuture.completedFuture(null) : send(queue, rest);
  }

  private CompletableFuture<Void> send(String queue, List<Buffered> part) {
    var request = EnqueueRequest.newBuilder().setQueue(queue);
    part.forEach(one -> request.addJobs(one.spec));
    Deadline sent = Deadline.after(Duration.ZERO);
    return calls.callDirectly(HoldfastGrpc.getEnqueueMethod(), request.build())
        .thenAccept(reply ->
            answer(queue, part, reply.getResultsList().stream().map(Enqueued::from).toList()))
        .exceptionallyCompose(thrown -> {
          HoldfastException error = HoldfastException.of(thrown);
          int half = error.outcomeKnown() ? splitPoint(part, error) : 0;
          if (half > 0) {
            return send(queue, part.subList(0, half))
                .thenCompose(ok -> send(queue, part.subList(half, part.size())));
          }
          if (error.retryable()) {
            lastFailure = new Failure(Deadline.after(Duration.ZERO), error);
          }
          fail(queue, part, one -> withWait(error, one.submitted.since().minus(sent.since())));
          return CompletableFuture.completedFuture(null);
        });
  }

  /**
   * One caller's job must not fail those that share its message. Returns where to split the message
   * for another try, or 0. A warning rejects one caller's jobs together.
   */
  private static int splitPoint(List<Buffered> part, HoldfastException error) {
    if (error.is(ErrorReason.WARNING_REJECTED)) {
      int[] starts = IntStream.range(0, part.size())
          .filter(i -> i == 0 || part.get(i).caller != part.get(i - 1).caller).toArray();
      return starts[starts.length / 2];
    }
    return error.field().startsWith("jobs") ? part.size() / 2 : 0;
  }

  /** The error of a call states only that call's own time. */
  private static HoldfastException withWait(HoldfastException error, Duration waited) {
    return !error.retryable() || waited.compareTo(NOTABLE_WAIT) < 0 ? error : new HoldfastException(
        "the job waited " + Times.text(waited) + " behind earlier ones, and then ", error);
  }

  private void fail(
      String queue, List<Buffered> part, Function<Buffered, HoldfastException> errors) {
    answer(queue, part,
        part.stream().map(errors).map(CompletableFuture::<Enqueued>failedFuture).toList());
  }

  private void answer(
      String queue, List<Buffered> part, List<CompletableFuture<Enqueued>> results) {
    Checks.that(results.size() == part.size(), "the server's answer has a wrong number of jobs");
    synchronized (this) {
      jobs -= part.size();
      part.forEach(one -> bytes -= one.spec.getSerializedSize());
      notifyAll();
    }
    for (int i = 0; i < part.size(); i++) {
      pass(results.get(i), part.get(i).answer.direct);
    }
    // A caller's callback may enqueue and block, so the next message must not wait for it.
    boolean hasCallbacks = part.stream().anyMatch(one -> one.answer.use == Use.CALLBACKS);
    (hasCallbacks ? Futures.CALLBACKS : Futures.DIRECT).execute(() -> {
      for (int i = 0; i < part.size(); i++) {
        Answer answer = part.get(i).answer;
        if (results.get(i).isCompletedExceptionally()) {
          results.get(i).whenComplete((none, error) -> ignored.check(queue, answer, error));
        }
        pass(results.get(i), answer.forCallbacks);
        unanswered.remove(answer);
      }
    });
  }

  private static void pass(CompletableFuture<Enqueued> from, CompletableFuture<Enqueued> to) {
    from.handle((value, error) ->
        error == null ? to.complete(value) : to.completeExceptionally(error));
  }
}
