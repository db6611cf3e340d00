package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.grpc.Status;
import io.holdfast.v1.GetNodeInfoRequest;
import io.holdfast.v1.HoldfastGrpc;
import io.holdfast.v1.NodeInfo;
import io.holdfast.v1.ResumeQueueRequest;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A proxy changes the version and the level that the node reports. */
class ServerCheckTest extends WithNode {
  private FaultyProxy proxy;
  private Client client;

  @BeforeEach
  void startProxy() throws IOException {
    proxy = new FaultyProxy(node.endpoint());
    client = Client.builder(proxy.endpoint()).timeout(PATIENCE).build();
  }

  @AfterEach
  void stopProxy() {
    client.close();
    proxy.close();
  }

  @Test
  void oldNodeGetsNoCallAndNoStream() {
    report("0.4.10", 0);
    Worker worker = Worker.builder(client).on(queue, String.class, Job::data).build().start();
    for (var error : List.of(
        expectReason("SERVER_TOO_OLD", () -> client.enqueue(queue, 1)),
        expectReason("SERVER_TOO_OLD", () -> Futures.await(worker.closed())))) {
      assertTrue(error.outcomeKnown());
      assertTrue(error.getMessage().matches(".*0.4.10.*0.5.0.*upgrade the servers first.*"));
    }
    assertTrue(proxy.requests.stream().allMatch(GetNodeInfoRequest.class::isInstance));
    assertEquals(0, proxy.calls("Work"));
  }

  @Test
  void nodeIsCheckedOnce() {
    Map.of("0.5.0", 0, "0.6.0", 7, "0.10.0-rc1", 10).forEach((version, level) -> {
      report(version, level);
      int before = proxy.calls("GetNodeInfo");
      try (Client fresh = Client.builder(proxy.endpoint()).timeout(PATIENCE).build()) {
        fresh.enqueue(queue, 1);
        fresh.enqueue(queue, 2);
      }
      assertEquals(before + 1, proxy.calls("GetNodeInfo"));
    });
  }

  @Test
  void featureOfLevelTenWaitsForTheRaise() {
    hf.enqueue(queue, 1);
    for (int level : new int[] {0, 9}) {
      report(level == 0 ? "0.5.0" : "0.6.0", level);
      String message = expectReason("SERVER_TOO_OLD", this::endHolds).getMessage();
      assertTrue(message.matches(".*feature level 10.*holdfast cluster upgrade.*"), message);
    }
    assertEquals(0, proxy.calls("ResumeQueue"));
    report("0.6.0", 10);
    endHolds();
    endHolds();
    assertEquals(3, proxy.calls("GetNodeInfo"));
  }

  @Test
  void oldNodeIsPassedForANewerOne() {
    report("0.4.0", 0);
    for (boolean works : new boolean[] {false, true}) {
      int before = proxy.calls("GetNodeInfo");
      await(() -> { // Each client tries its endpoints in a random order.
        try (Client both = Client.builder(proxy.endpoint() + "," + node.endpoint()).build()) {
          if (works) {
            Worker worker = Worker.builder(both).on(queue, String.class, Job::data).build().start();
            await(() -> worker.status().connected());
          } else {
            both.enqueue(queue, "a");
          }
        }
        return proxy.calls("GetNodeInfo") > before;
      });
    }
    assertEquals(0, proxy.calls("Enqueue") + proxy.calls("Work"));
  }

  @Test
  void workerKeepsAJobThatNeedsAnUpgrade() {
    report("0.5.0", 0);
    Status tooLow = FaultyProxy.ofNode(Status.FAILED_PRECONDITION, "FEATURE_LEVEL_TOO_LOW");
    proxy.fault = (method, number) -> method.matches("AddSteps|Complete") ? tooLow : null;
    var wentOn = new AtomicBoolean();
    Map<String, Handler<String>> handlers = Map.of(
        "handler", job -> {
          throw new IOException(expectReason("SERVER_TOO_OLD", this::endHolds));
        },
        "step", job -> {
          try {
            job.step("resume", Boolean.class, 2, this::endHolds);
          } catch (RuntimeException caught) {
            job.step("undo", Boolean.class, () -> wentOn.getAndSet(true));
          }
        },
        "row", job -> job.step("cannot be stored", Integer.class, () -> 1),
        "follow-up", job -> job.followUp("next", 1),
        "suspension", job -> job.sleep(Duration.ofDays(1)));
    List<Enqueued> jobs = hf.enqueueAll(queue, handlers.keySet());
    try (var log = new Log()) {
      try (Worker worker = Worker.builder(client).maxAttempts(1).on(queue, String.class, job -> {
        handlers.get(job.data()).handle(job);
      }).build().start()) {
        await(() -> worker.status().ended().values().stream().mapToLong(n -> n).sum() >= 5);
      }
      assertEquals(5, log.with("the server needs an upgrade").size());
      assertEquals(5, log.with("WARNING").size());
    }
    assertEquals(5, counts().getReady() + counts().getDelayed());
    assertEquals(0, counts().getTotalFailed());
    jobs.forEach(job -> assertEquals(List.of(), hf.listSteps(job.id())));
    assertFalse(wentOn.get());
  }

  private void report(String version, int level) {
    proxy.rewrite = response -> response instanceof NodeInfo info
        ? info.toBuilder().setVersion(version).setFeatureLevel(level).build() : response;
  }

  private boolean endHolds() {
    var request = ResumeQueueRequest.newBuilder().setQueue(queue).setOnlyHolds(true).build();
    return client.call(HoldfastGrpc.getResumeQueueMethod(), request) != null;
  }
}
