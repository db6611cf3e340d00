package io.holdfast;

import static io.holdfast.WithNode.PATIENCE;
import static io.holdfast.WithNode.await;
import static io.holdfast.WithNode.expectReason;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import io.grpc.Server;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import io.holdfast.v1.EnqueuePendingRequest;
import io.holdfast.v1.EnqueuePendingResponse;
import io.holdfast.v1.EnqueueRequest;
import io.holdfast.v1.EnqueueResponse;
import io.holdfast.v1.HoldfastGrpc;
import io.holdfast.v1.SettlePendingRequest;
import io.holdfast.v1.SettlePendingResponse;
import io.holdfast.v1.WaitForJobRequest;
import io.holdfast.v1.WaitForJobResponse;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Enqueues at two scripted nodes, for orders of events that real ones cannot be told to have. */
@Timeout(value = 180, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class ProducerTest {
  private static final Status REJECTED = // With another text, it would count as a proxy's.
      Status.INVALID_ARGUMENT.withDescription("The request is malformed, says the test.");

  private final List<Server> servers = new ArrayList<>();
  private final AtomicInteger added = new AtomicInteger();
  private final Queue<Status> lostAnswers = new ConcurrentLinkedQueue<>();
  private volatile CompletableFuture<Void> gate = CompletableFuture.completedFuture(null);
  private Client hf;

  @BeforeEach
  void start() throws IOException {
    var endpoints = new StringBuilder();
    for (int i = 0; i < 2; i++) {
      servers.add(StubNode.serve(new ScriptedNode()));
      endpoints.append(" 127.0.0.1:").append(servers.get(i).getPort());
    }
    hf = Client.builder(endpoints.toString()).timeout(PATIENCE).build();
    hf.enqueue("q", "loads the classes, which can take longer than an attempt may");
    added.set(0);
  }

  @AfterEach
  void stop() {
    hf.close();
    servers.forEach(Server::shutdownNow);
  }

  @Test
  void bulkOutcomeIsUnknownIfAnyItemsIs() {
    lostAnswers.add(FaultyProxy.ofNode(Status.PERMISSION_DENIED, "NOT_PERMITTED"));
    lostAnswers.add(Status.RESOURCE_EXHAUSTED.withDescription("The node is overloaded."));
    var error = // It takes two messages.
        expectReason("NOT_PERMITTED", () -> hf.enqueueAll("q", Collections.nCopies(1001, 1)));
    assertFalse(error.outcomeKnown());
  }

  @Test
  void outageAfterTheEnqueueDoesNotInviteRepeats() {
    expectReason("WAIT_TIMEOUT", () -> hf.enqueueAndWait("q", 1, String.class, Duration.ZERO));
  }

  @Test
  void callbackDoesNotBlockOtherThreadsEnqueue() {
    gate = new CompletableFuture<>();
    hf.enqueueAsync("q", "makes the next two share a message");
    var other = new CompletableFuture<Enqueued>();
    var callback = hf.enqueueAsync("q", 1).thenRun(other::join);
    openGateBehind(() -> other.complete(hf.enqueue("q", 2)));
    await(callback::isDone);
  }

  @Test
  void usersCodeRunsNeitherOnTheTransportNorInTheEnqueue() {
    Queue<String> threads = new ConcurrentLinkedQueue<>();
    Runnable note = () -> threads.add(Thread.currentThread().getName().replaceAll("-\\d+$", ""));
    var builder = Client.builder("127.0.0.1:" + servers.get(0).getPort()).timeout(PATIENCE);
    try (Client client = builder.tokenSource(() -> {
      note.run();
      return "secret";
    }).build()) {
      gate = new CompletableFuture<>();
      var callback = client.enqueueAsync("q", 1).thenRun(note);
      gate.complete(null);
      await(callback::isDone);
    }
    assertEquals(List.of("holdfast-callback"), threads.stream().distinct().toList());
  }

  @Test
  void closeSendsJobsWhoseFuturesWereCancelled() {
    gate = new CompletableFuture<>();
    hf.enqueueAsync("q", 1).cancel(false);
    hf.enqueueAsync("q", 2).cancel(false);
    openGateBehind(hf::close);
    await(() -> added.get() >= 2);
  }

  @Test
  void failureIsLoggedOnceIfNothingWaitsForIt() {
    try (var log = new Log()) {
      gate = new CompletableFuture<>();
      lostAnswers.addAll(Collections.nCopies(3, REJECTED));
      var handled = hf.enqueueAsync("handled", 1).exceptionally(error -> null);
      var ignored = List.of(hf.enqueueAsync("q", 1), hf.enqueueAsync("q", 2));
      gate.complete(null);
      await(() -> handled.isDone() && ignored.stream().allMatch(CompletableFuture::isDone));
      assertEquals(1, log.with("enqueueAsync").size());
      assertEquals(1, log.with("enqueueAsync to q failed").size());
    }
  }

  @Test
  void closeDoesNotHideAFailure() {
    try (var log = new Log()) {
      gate = new CompletableFuture<>();
      lostAnswers.add(REJECTED);
      hf.enqueueAsync("q", 1);
      openGateBehind(hf::close);
      await(() -> log.with("enqueueAsync to q failed").size() == 1);
      hf.enqueueAsync("late", 1);
      assertEquals(1, log.with("enqueueAsync to late failed").size());
    }
  }

  @Test
  void undecidedPendingJobIsLogged() {
    hf.producer.pending.renewalInterval = Duration.ofMillis(20);
    try (var log = new Log()) {
      hf.enqueuePending("decided", 1).release();
      hf.enqueuePending("decided", 2).cancel();
      hf.enqueuePending("decided", 3).abandon();
      PendingJob kept = hf.enqueuePending("kept", 4);
      hf.enqueuePending("dropped", 5);
      await(() -> {
        System.gc();
        return !log.with("queue dropped: ").isEmpty();
      });
      assertEquals(1, log.with("[pending_undecided]").size());
      hf.close();
      assertEquals(1, log.with("queue kept: Job " + kept.id() + " was still open").size());
      assertEquals(2, log.with("[pending_undecided]").size());
    }
  }

  private void openGateBehind(Runnable blocking) {
    Thread thread = Futures.daemons("caller").newThread(blocking);
    thread.start();
    await(() -> thread.getState() == Thread.State.WAITING || !thread.isAlive());
    gate.complete(null);
  }

  private final class ScriptedNode extends HoldfastGrpc.HoldfastImplBase {
    @Override
    public void enqueue(EnqueueRequest request, StreamObserver<EnqueueResponse> answer) {
      gate.join();
      var response = EnqueueResponse.newBuilder();
      request.getJobsList()
          .forEach(job -> response.addResultsBuilder().setJobId(added.incrementAndGet()));
      reply(answer, response.build(), lostAnswers.poll());
    }

    @Override
    public void enqueuePending(
        EnqueuePendingRequest request, StreamObserver<EnqueuePendingResponse> answer) {
      var response = EnqueuePendingResponse.newBuilder();
      response.addResultsBuilder().setJobId(added.incrementAndGet());
      reply(answer, response.build(), null);
    }

    @Override
    public void settlePending(
        SettlePendingRequest request, StreamObserver<SettlePendingResponse> answer) {
      var response = SettlePendingResponse.newBuilder();
      request.getJobsList().forEach(job -> response.addResultsBuilder().setJobId(job.getJobId()));
      reply(answer, response.build(), null);
    }

    @Override
    public void waitForJob(WaitForJobRequest request, StreamObserver<WaitForJobResponse> answer) {
      answer.onError(Status.UNAVAILABLE.asException());
    }

    private <R> void reply(StreamObserver<R> answer, R response, Status error) {
      if (error == null) {
        answer.onNext(response);
        answer.onCompleted();
      } else {
        answer.onError(error.getCause() == null ? error.asException() : error.getCause());
      }
    }
  }
}
