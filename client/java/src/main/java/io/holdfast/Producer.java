package io.holdfast;

import io.grpc.Status;
import io.holdfast.v1.EnqueueRequest;
import io.holdfast.v1.HoldfastGrpc;
import io.holdfast.v1.JobSpec;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** Adds the jobs of all callers in shared messages, and bounds what is unanswered. Thread-safe. */
final class Producer {
  private static final int JOBS_MAX = 10_000;
  private static final long BYTES_MAX = 64 << 20;

  /** One answer in two futures. Users never see the direct one, so no callback can delay it. */
  record Answer(CompletableFuture<Enqueued> direct, CompletableFuture<Enqueued> forCallbacks) {
    Answer() {
      this(new CompletableFuture<>(), new CompletableFuture<>());
    }
  }

  private record Pending(JobSpec spec, Deadline sendBy, Answer answer) {}

  private final Calls calls;
  private final Coalescer<Pending> messages = new Coalescer<>(Pending::spec, this::sendInTime);
  private final Set<Answer> unanswered = ConcurrentHashMap.newKeySet();
  private int jobs;
  private long bytes;
  private boolean closed;

  Producer(Calls calls) {
    this.calls = calls;
  }

  /** Blocks while the buffer is full, at most for the client's timeout. */
  List<Answer> submit(String queue, List<JobSpec> specs) {
    Checks.present(queue, "queue");
    var answers = new ArrayList<Answer>();
    var rest = new ArrayDeque<>(specs);
    try {
      while (!rest.isEmpty()) {
        List<Pending> part = admit(Coalescer.takeMessage(rest, spec -> spec));
        part.forEach(one -> answers.add(one.answer));
        messages.add(queue, part);
      }
    } catch (HoldfastException unsent) {
      CompletableFuture<Enqueued> failed = CompletableFuture.failedFuture(unsent);
      while (answers.size() < specs.size()) {
        answers.add(new Answer(failed, failed));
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
    var futures = unanswered.stream().flatMap(one -> Stream.of(one.direct, one.forCallbacks));
    CompletableFuture.allOf(futures.toArray(CompletableFuture<?>[]::new))
        .exceptionally(callersError -> null)
        .completeOnTimeout(null, calls.timeout.toNanos(), TimeUnit.NANOSECONDS)
        .join();
  }

  private synchronized List<Pending> admit(List<JobSpec> specs) {
    Deadline deadline = Deadline.after(calls.timeout);
    while (!closed && (jobs >= JOBS_MAX || bytes >= BYTES_MAX)) {
      if (deadline.passed()) {
        throw notSent();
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
    List<Pending> part =
        specs.stream().map(spec -> new Pending(spec, deadline, new Answer())).toList();
    for (Pending one : part) {
      jobs++;
      bytes += one.spec.getSerializedSize();
      unanswered.add(one.answer);
    }
    return part;
  }

  private static HoldfastException notSent() {
    return HoldfastException.unavailable(
        "the job was not sent, because no node has answered for earlier ones within the timeout");
  }

  /** Without this, an outage would cost a full timeout for each message in the buffer. */
  private CompletableFuture<Void> sendInTime(String queue, List<Pending> part) {
    List<Pending> late = part.stream().takeWhile(one -> one.sendBy.passed()).toList();
    if (!late.isEmpty()) {
      fail(late, notSent());
    }
    List<Pending> rest = part.subList(late.size(), part.size());
    return rest.isEmpty() ? CompletableFuture.completedFuture(null) : send(queue, rest);
  }

  private CompletableFuture<Void> send(String queue, List<Pending> part) {
    var request = EnqueueRequest.newBuilder().setQueue(queue);
    part.forEach(one -> request.addJobs(one.spec));
    return calls.call(HoldfastGrpc.getEnqueueMethod(), request.build())
        .thenAccept(
            reply -> answer(part, reply.getResultsList().stream().map(Enqueued::from).toList()))
        .exceptionallyCompose(thrown -> {
          HoldfastException error = HoldfastException.of(thrown);
          boolean oneJobsFault =
              error.field().startsWith("jobs") || error.code() == Status.Code.UNIMPLEMENTED;
          if (oneJobsFault && error.outcomeKnown() && part.size() > 1) {
            // One caller's invalid job must not fail those that share its message.
            int half = part.size() / 2;
            return send(queue, part.subList(0, half))
                .thenCompose(ok -> send(queue, part.subList(half, part.size())));
          }
          fail(part, error);
          return CompletableFuture.completedFuture(null);
        });
  }

  private void fail(List<Pending> part, HoldfastException error) {
    answer(part, Collections.nCopies(part.size(), CompletableFuture.failedFuture(error)));
  }

  private void answer(List<Pending> part, List<CompletableFuture<Enqueued>> results) {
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
    Futures.CALLBACKS.execute(() -> {
      for (int i = 0; i < part.size(); i++) {
        pass(results.get(i), part.get(i).answer.forCallbacks);
        unanswered.remove(part.get(i).answer);
      }
    });
  }

  private static void pass(CompletableFuture<Enqueued> from, CompletableFuture<Enqueued> to) {
    from.handle((value, error) ->
        error == null ? to.complete(value) : to.completeExceptionally(error));
  }
}
