package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.grpc.Status;
import io.holdfast.v1.EnqueueRequest;
import io.holdfast.v1.HoldfastGrpc;
import io.holdfast.v1.JobProgress;
import io.holdfast.v1.TouchRequest;
import io.holdfast.v1.WorkResponse;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.function.BiFunction;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A client passes a silent node without waiting for a timeout, but stays in a slow cluster. */
class FrozenNodesTest extends WithNode {
  private static final Status OUTAGE = FaultyProxy.ofNode(Status.UNAVAILABLE, "NODE_UNAVAILABLE");
  /** An attempt outlasts the test, so only a second copy can get a response. */
  private static final Calls.Limits ENDLESS =
      new Calls.Limits(Duration.ofHours(1), Duration.ofHours(1), 0);

  private final List<String> started = new CopyOnWriteArrayList<>();
  private final List<HoldfastException> errors = new CopyOnWriteArrayList<>();
  private FaultyProxy first; // The one that the client uses at first.
  private FaultyProxy second;
  private Client client;

  @BeforeEach
  void startProxies() throws IOException {
    var proxies = new ArrayList<>(
        List.of(new FaultyProxy(node.endpoint()), new FaultyProxy(node.endpoint())));
    client = Client.builder(proxies.get(0).endpoint() + "," + proxies.get(1).endpoint())
        .timeout(PATIENCE).build();
    first = proxies.remove(inUse().equals(proxies.get(0).endpoint()) ? 0 : 1);
    second = proxies.get(0);
    hf.updateQueue(queue, q -> q.setDefaultLease(Times.toProto(Duration.ofHours(1))));
  }

  @AfterEach
  void stopProxies() {
    client.close();
    first.close();
    second.close();
  }

  @Test
  void secondCopyOvertakesASilentEnqueueAndCancelsIt() {
    checkBothNodes();
    first.fault = (method, number) -> FaultyProxy.HANG;
    second.fault = (method, number) -> number <= 2 ? OUTAGE : null;
    Futures.await(enqueue(ENDLESS));
    await(() -> first.cancelled.get() == 1);
    assertEquals(1, first.calls("Enqueue"));
    assertEquals(second.endpoint(), inUse());
    assertEquals(1, counts().getTotalEnqueued());
  }

  @Test
  void secondCopiesOvertakeSilentChecksAndCancelThem() {
    first.fault = (method, number) -> FaultyProxy.HANG;
    List.of(enqueue(ENDLESS), enqueue(ENDLESS)).forEach(Futures::await);
    await(() -> first.cancelled.get() == first.calls("GetNodeInfo"));
    assertEquals(0, first.calls("Enqueue"));
    assertEquals(2, counts().getTotalEnqueued());
  }

  @Test
  void failureAfterOnlySilentChecksHasAKnownOutcome() {
    first.fault = (method, number) -> FaultyProxy.HANG;
    second.fault = first.fault;
    var limits = new Calls.Limits(Duration.ofSeconds(1), Duration.ofSeconds(1), 0);
    assertTrue(
        expectReason("NODE_UNAVAILABLE", () -> Futures.await(enqueue(limits))).outcomeKnown());
  }

  @Test
  void workerLeavesANodeThatIsFrozenFromTheStart() {
    client.calls.pace.timedOut(Duration.ofMinutes(1)); // Keeps the probe's timeout out of the way.
    first.fault = (method, number) -> FaultyProxy.HANG;
    start(builder());
    assertEquals(List.of(0, 1), List.of(first.calls("Work"), second.calls("Work")));
  }

  @Test
  void twoCopiesAddOneJob() {
    checkBothNodes();
    var secondIsDone = new CountDownLatch(1);
    first.rewrite = response -> {
      await(() -> secondIsDone.getCount() == 0);
      return response;
    };
    Futures.await(enqueue(ENDLESS));
    secondIsDone.countDown();
    await(() -> first.requests.size() == 1);
    assertEquals(first.requests, second.requests);
    assertEquals(1, counts().getTotalEnqueued());
  }

  @Test
  void refusalOfOneCopyDoesNotDecide() {
    checkBothNodes();
    Status refusal = FaultyProxy.ofNode(Status.PERMISSION_DENIED, "NOT_PERMITTED");
    second.fault = (method, number) -> refusal;
    first.rewrite = response -> {
      await(() -> second.calls("Enqueue") > 0);
      return response;
    };
    Futures.await(enqueue(ENDLESS));
    assertEquals(1, second.calls("Enqueue"));
    assertEquals(1, counts().getTotalEnqueued());
  }

  @Test
  void failureAfterASilentCopyHasAnUnknownOutcome() {
    checkBothNodes();
    first.fault = (method, number) -> FaultyProxy.HANG;
    second.fault = (method, number) -> OUTAGE;
    var limits = new Calls.Limits(Duration.ofSeconds(2), Duration.ofSeconds(2), 0);
    assertFalse(HoldfastException.of(enqueue(limits).handle((ok, error) -> error).join())
        .outcomeKnown());
  }

  @Test
  void onlyCallsWithARequestIdOverlap() {
    assertTrue(Requests.mayOverlap(EnqueueRequest.newBuilder().setRequestId("a").build()));
    assertFalse(Requests.mayOverlap(EnqueueRequest.getDefaultInstance()));
    assertFalse(Requests.mayOverlap(
        TouchRequest.newBuilder().setProgress(JobProgress.getDefaultInstance()).build()));
  }

  @Test
  void workerLeavesAFrozenNodeAndGetsTheJobThatWasLostThere() {
    start(builder());
    first.rewrite = response -> response instanceof WorkResponse ? null : response;
    hf.enqueue(queue, "lost");
    await(() -> counts().getReserved() == 1);
    client.calls.pace.timedOut(Duration.ofMinutes(1)); // Keeps the probe's timeout out of the way.
    first.fault = (method, number) -> FaultyProxy.HANG;
    await(() -> counts().getTotalDeleted() == 1 && !errors.isEmpty());
    assertEquals(List.of("lost 1"), started);
    assertTrue(errors.get(0).getMessage().contains("while " + second.endpoint() + " does"));
  }

  @Test
  void workerStaysWhileNoOtherNodeIsQuick() {
    start(builder());
    client.calls.pace.timedOut(Duration.ofMinutes(1));
    BiFunction<String, Integer, Status> silentProbes =
        (method, number) -> method.equals("GetNodeInfo") ? FaultyProxy.HANG : null;
    second.fault = silentProbes;
    first.fault = silentProbes;
    await(() -> second.cancelled.get() >= 3);
    assertEquals(0, second.calls("Work"));
  }

  @Test
  void workerWithReleaseWaitsForTheProbesTimeout() {
    start(builder().releaseOnDisconnect());
    first.fault = (method, number) -> FaultyProxy.HANG;
    await(() -> !errors.isEmpty());
    assertEquals(Status.Code.DEADLINE_EXCEEDED, errors.get(0).code());
  }

  private void checkBothNodes() {
    Node one = client.calls.nodes.pick("");
    for (Node each : List.of(one, client.calls.nodes.after(one))) {
      Futures.await(ServerCheck.require(each, ServerCheck.OLDEST_LEVEL, PATIENCE));
    }
    first.requests.clear();
    second.requests.clear();
  }

  private String inUse() {
    return client.calls.nodes.pick("").address;
  }

  private CompletableFuture<?> enqueue(Calls.Limits limits) {
    var request = EnqueueRequest.newBuilder().setQueue(queue);
    request.addJobsBuilder();
    return client.calls.call(HoldfastGrpc.getEnqueueMethod(), request.build(), limits);
  }

  private WorkerBuilder builder() {
    return Worker.builder(client)
        .on(queue, String.class, job -> started.add(job.data() + " " + job.attempt()))
        .listener(new WorkerListener() {
          @Override
          public void onDisconnected(String address, HoldfastException error) {
            errors.add(error);
          }
        });
  }

  private static void start(WorkerBuilder builder) {
    Worker worker = builder.build().start();
    await(() -> worker.status().connected());
  }
}
