package io.holdfast;

import static io.holdfast.WithNode.PATIENCE;
import static io.holdfast.WithNode.await;
import static io.holdfast.WithNode.expectReason;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.FieldMask;
import holdfast.push.v1.PushGrpc;
import holdfast.push.v1.PushSettings;
import holdfast.push.v1.UpdatePushRequest;
import io.grpc.Server;
import io.grpc.Status;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.StreamObserver;
import io.holdfast.v1.AdminGrpc;
import io.holdfast.v1.EnqueuePendingRequest;
import io.holdfast.v1.EnqueuePendingResponse;
import io.holdfast.v1.EnqueueRequest;
import io.holdfast.v1.EnqueueResponse;
import io.holdfast.v1.GetNodeInfoRequest;
import io.holdfast.v1.HoldfastGrpc;
import io.holdfast.v1.JobFilter;
import io.holdfast.v1.ListJobsRequest;
import io.holdfast.v1.NodeInfo;
import io.holdfast.v1.SettlePendingRequest;
import io.holdfast.v1.SettlePendingResponse;
import io.holdfast.v1.WaitForJobRequest;
import io.holdfast.v1.WaitForJobResponse;
import java.io.IOException;
import java.net.InetSocketAddress;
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
  private static final NewJob GROUPED = NewJob.of(1).group("g");
  private static final Status REJECTED = // With another text, it would count as a proxy's.
      Status.INVALID_ARGUMENT.withDescription("The request is malformed, says the test.");

  private final List<Server> servers = new ArrayList<>();
  private final AtomicInteger added = new AtomicInteger();
  private final Queue<Status> lostAnswers = new ConcurrentLinkedQueue<>();
  private final AtomicInteger goodWaits = new AtomicInteger();
  private volatile Status otherWaits = Status.UNIMPLEMENTED;
  private volatile CompletableFuture<Void> gate = CompletableFuture.completedFuture(null);
  private Client hf;

  @BeforeEach
  void start() throws IOException {
    var endpoints = new StringBuilder();
    for (int i = 0; i < 2; i++) {
      var builder = NettyServerBuilder.forAddress(new InetSocketAddress("127.0.0.1", 0));
      builder.addService(new ScriptedNode()).addService(new ReleasedAdmin());
      servers.add(builder.build().start());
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
  void oldServerGetsOnlyTheJobsThatItUnderstands() {
    var error = expectReason("SERVER_TOO_OLD", () -> hf.enqueueAll("q", List.of(1, GROUPED, 2)));
    assertTrue(error.outcomeKnown());
    assertEquals(2, added.get());
  }

  @Test
  void oldServerGetsNoTypedAttributesOrConditions() {
    NewJob typed = NewJob.of(1).typedAttribute("n", "Binary", new byte[1]);
    expectReason("SERVER_TOO_OLD", () -> hf.enqueue("q", typed));
    var request = EnqueueRequest.newBuilder().setQueue("q").setMustExist(true).build();
    expectReason("SERVER_TOO_OLD", () -> hf.call(HoldfastGrpc.getEnqueueMethod(), request));
    assertEquals(0, added.get());
  }

  @Test
  void serverWithBatchesButNoStrictOnesGetsNoNewerOption() {
    goodWaits.set(10);
    hf.batch("q", "loose").add(1);
    expectReason("SERVER_TOO_OLD", () -> hf.batch("q", "strict").strict().add(1));
    assertEquals(1, added.get());
    var list = ListJobsRequest.newBuilder().setFilter(JobFilter.newBuilder().setBatch("b")).build();
    expectReason("SERVER_TOO_OLD", () -> hf.call(HoldfastGrpc.getListJobsMethod(), list));
  }

  @Test
  void oldServerGetsNoNewerPushSetting() {
    var statuses = PushSettings.newBuilder().addNoRetryStatuses(410);
    var method = PushGrpc.getUpdatePushMethod();
    for (var request : List.of(
        UpdatePushRequest.newBuilder().setSettings(statuses),
        UpdatePushRequest.newBuilder().putSubscriberSecrets("a", "whsec_"),
        UpdatePushRequest.newBuilder().setUpdateMask(FieldMask.newBuilder().addPaths("ironmq")))) {
      expectReason("SERVER_TOO_OLD", () -> hf.call(method, request.build()));
    }
    assertEquals(0, NewFields.levelIn(UpdatePushRequest.newBuilder().setQueue("q").build(), 0));
  }

  @Test
  void failoverToOldServerDoublesNothing() {
    goodWaits.set(1);
    lostAnswers.add(Status.UNAVAILABLE);
    var error = expectReason("SERVER_TOO_OLD", () -> hf.enqueueAll("q", List.of(1, GROUPED)));
    assertEquals(2, added.get());
    assertFalse(error.outcomeKnown());
  }

  @Test
  void bulkOutcomeIsUnknownIfAnyItemsIs() {
    lostAnswers.add(Status.RESOURCE_EXHAUSTED.withDescription("The node is overloaded."));
    var error = expectReason("SERVER_TOO_OLD", () -> hf.enqueueAll("q", List.of(GROUPED, 1)));
    assertFalse(error.outcomeKnown());
  }

  @Test
  void outageAfterTheEnqueueDoesNotInviteRepeats() {
    goodWaits.set(1);
    otherWaits = Status.UNAVAILABLE;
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

  private static final class ReleasedAdmin extends AdminGrpc.AdminImplBase {
    @Override
    public void getNodeInfo(GetNodeInfoRequest request, StreamObserver<NodeInfo> response) {
      response.onNext(NodeInfo.newBuilder().setVersion("0.2.10").build());
      response.onCompleted();
    }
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
      Status error = goodWaits.getAndDecrement() > 0 ? null : otherWaits;
      reply(answer, WaitForJobResponse.getDefaultInstance(), error);
    }

    private <R> void reply(StreamObserver<R> answer, R response, Status error) {
      if (error == null) {
        answer.onNext(response);
        answer.onCompleted();
      } else {
        answer.onError(error.asException());
      }
    }
  }
}
