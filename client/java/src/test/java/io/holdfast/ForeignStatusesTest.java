package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import holdfast.push.v1.PushGrpc;
import holdfast.push.v1.RotatePushSecretRequest;
import io.grpc.Metadata;
import io.grpc.Status;
import io.holdfast.v1.HoldfastGrpc;
import io.holdfast.v1.ListQueuesRequest;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.logging.Level;
import java.util.logging.Logger;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A status that is not Holdfast's ends no worker, and fails no job. */
class ForeignStatusesTest extends WithJobsHandler {
  private static final List<Status> OF_ENVOY = List.of(Status.UNIMPLEMENTED,
      Status.UNAUTHENTICATED.withDescription("Jwt is missing"),
      Status.PERMISSION_DENIED.withDescription("RBAC: access denied"), Status.RESOURCE_EXHAUSTED);
  private static final Status OUTAGE = FaultyProxy.ofNode(Status.UNAVAILABLE, "NODE_UNAVAILABLE");

  private FaultyProxy proxy;

  @BeforeEach
  void startProxy() throws IOException {
    proxy = new FaultyProxy(node.endpoint());
  }

  @AfterEach
  void stopProxy() {
    proxy.close();
  }

  @Test
  void everyMethodOutlastsThem() {
    proxy.fault = (method, number) -> number > OF_ENVOY.size() ? null : OF_ENVOY.get(number - 1);
    try (var log = new Log(); Client client = behindProxy(PATIENCE)) {
      Worker.builder(client).handleWithResult(queue, String.class, job -> {
        calls.add(job.data());
        job.followUp(queue + ".next", 1);
        return job.step("upper", String.class, job.data()::toUpperCase);
      }).build().start();
      assertEquals("A", client.enqueueAndWait(queue, "a", String.class, PATIENCE));
      assertEquals(List.of("a"), calls);
      assertEquals(1, log.with(proxy.endpoint() + " responded, but not as Holdfast").size());
    }
  }

  @Test
  void messageArrivesOnceAlthoughTheProxyLosesTheResponse() {
    long id = hf.enqueue(queue, "a").id();
    proxy.fault = (method, number) ->
        method.equals("SendMessage") && number <= OF_ENVOY.size() ? OF_ENVOY.get(number - 1) : null;
    proxy.rewrite = response -> {
      if (proxy.calls("SendMessage") == OF_ENVOY.size() + 1) {
        throw new IllegalStateException("the node has stored the message");
      }
      return response;
    };
    try (Client client = behindProxy(PATIENCE)) {
      client.send(JobMessage.of("paid", 1).to(id));
    }
    assertTrue(proxy.calls("SendMessage") > OF_ENVOY.size() + 1);
    assertEquals(1, hf.listSteps(id).size());
  }

  @Test
  void exceptionInAnAttemptFailsItsCall() {
    var method = HoldfastGrpc.getListQueuesMethod();
    var request = ListQueuesRequest.getDefaultInstance();
    Logger logger = Logger.getLogger(Client.class.getName());
    proxy.fault = (name, number) -> OUTAGE;
    try (Client client = behindProxy(PATIENCE)) {
      var unsent = new Calls(client.calls.nodes, PATIENCE, null).call(method, request);
      expectReason("INTERNAL_ERROR", () -> Futures.await(unsent));

      logger.setLevel(Level.FINE);
      logger.setFilter(line -> {
        throw new IllegalStateException("a broken logger");
      });
      assertFalse(
          expectReason("INTERNAL_ERROR", () -> client.call(method, request)).outcomeKnown());
    } finally {
      logger.setFilter(null);
      logger.setLevel(null);
    }
  }

  @Test
  void workersLimitAppliesAlthoughAProxyHidesThePolicy() {
    failOnceWhilePolicyIsHiddenBy(Status.PERMISSION_DENIED);
  }

  @Test
  void workersLimitAppliesAlthoughAnOutageHidesThePolicy() {
    failOnceWhilePolicyIsHiddenBy(OUTAGE);
  }

  private void failOnceWhilePolicyIsHiddenBy(Status status) {
    allowAttempts(5);
    add("a");
    proxy.fault = (method, number) -> method.equals("GetQueue") && number < 10 ? status : null;
    try (Client client = behindProxy(Duration.ofSeconds(1))) {
      Worker worker = Worker.builder(client).maxAttempts(1).on(queue, String.class, job -> {
        assertTrue(job.attempt() > 1);
      }).build().start();
      await(() -> worker.status().ended().get(Ending.DONE) + counts().getBuried() == 1);
      assertEquals(1, counts().getBuried());
    }
  }

  @Test
  void subscriptionThatTheProxyLeavesOpenIsReplaced() {
    proxy.fault =
        (method, number) -> method.equals("Work") && number == 1 ? FaultyProxy.HANG : null;
    try (Client client = behindProxy(PATIENCE)) {
      Worker.builder(client).on(queue, String.class, Job::data).build().start();
      assertEquals("a", call("a"));
    }
  }

  @Test
  void missingRouteIsRetriedForTheCheckAndTheCall() {
    long id = hf.enqueue(queue, "a").id();
    proxy.fault = (method, number) -> number > 3 ? null : Status.UNIMPLEMENTED;
    try (Client client = behindProxy(PATIENCE)) {
      assertEquals(List.of(), client.listSteps(id));
      assertEquals(List.of(4, 4), List.of(proxy.calls("GetNodeInfo"), proxy.calls("ListSteps")));
    }
  }

  @Test
  void harmfulCallIsRepeatedOnlyAfterAFailedCheck() {
    proxy.fault = (method, number) ->
        method.equals("GetNodeInfo") && number > 1 ? null : Status.UNIMPLEMENTED;
    try (Client client = behindProxy(PATIENCE)) {
      assertFalse(expectReason("OUTCOME_UNKNOWN", () -> client.call(
          PushGrpc.getRotatePushSecretMethod(), RotatePushSecretRequest.getDefaultInstance()))
          .outcomeKnown());
      assertEquals(1, proxy.calls("RotatePushSecret"));
    }
  }

  @Test
  void stalledLeaderLeavesTimeForTheEndpoints() {
    proxy.responseHeaders.put(Node.header("holdfast-leader"), proxy.endpoint());
    proxy.responseHeaders.put(Node.header("holdfast-cluster"), "1");
    proxy.responseHeaders.put(Node.header("holdfast-shards"), "1");
    proxy.fault = (method, number) -> method.equals("Enqueue") ? FaultyProxy.HANG : null;
    try (Client client = Client.builder(node.endpoint()).build()) {
      client.calls.nodes.routes.learn(queue, proxy.responseHeaders);
      await(() -> client.calls.nodes.routes.find(queue).isPresent());
      client.calls.pace.timedOut(PATIENCE);
      client.enqueue(queue, 1);
      assertEquals(1, proxy.calls("Enqueue"));
    }
  }

  @Test
  void renewalDoesNotWaitBehindOneThatHangs() {
    proxy.fault =
        (method, number) -> method.equals("Touch") && number == 1 ? FaultyProxy.HANG : null;
    try (Client client = behindProxy(PATIENCE)) {
      Worker.builder(client).concurrency(2).stopTimeout(Duration.ZERO)
          .on(queue, String.class, job -> {
            gate.acquire();
          }).build().start();
      // The first renewal hangs for this lease's length, which outlasts the second lease.
      hf.enqueue(queue, NewJob.of("a").lease(Duration.ofSeconds(18)));
      await(() -> proxy.calls("Touch") == 1);
      long id = add(Stream.of(NewJob.of("b").lease(Duration.ofSeconds(9)))).get(0);
      await(() -> proxy.calls("Touch") > 1 || failures(id) > 0);
      assertEquals(0, failures(id));
    }
  }

  @Test
  void webServerIsNamedAsTheWrongAddress() throws IOException {
    try (var web = new ServerSocket(0, 0, InetAddress.getByName("127.0.0.1"))) {
      var wrong = new Node("127.0.0.1:" + web.getLocalPort(), null, null, null);
      var reply = wrong.probe("", PATIENCE);
      try (Socket socket = web.accept()) {
        socket.getOutputStream()
            .write("HTTP/1.1 400 Bad Request\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
        String text = expectReason("OUTCOME_UNKNOWN", () -> Futures.await(reply)).getMessage();
        assertTrue(text.startsWith(wrong.address + " responded, but not as Holdfast"), text);
      } finally {
        wrong.close();
      }
    }
  }

  @Test
  void callNamesThemBrieflyEvenIfItsLastAttemptTimesOut() {
    try (Client client = behindProxy(Duration.ofSeconds(2))) {
      Futures.await(
          ServerCheck.require(client.calls.nodes.pick(""), ServerCheck.OLDEST_LEVEL, PATIENCE));
      proxy.fault = (method, number) -> number > 1 ? FaultyProxy.HANG
          : Status.INVALID_ARGUMENT.withDescription("\u001b\n<p>".repeat(200));
      var error = expectReason("OUTCOME_UNKNOWN", () -> client.enqueue(queue, 1));
      assertTrue(error.retryable() && !error.outcomeKnown());
      assertTrue(error.getMessage().matches(".*not as Holdfast \\([ -~]{1,150}\\)\\. Check.*"),
          error.getMessage());
    }
  }

  @Test
  void bareRejectionsOfHoldfastAndGrpcStayFinal() {
    for (Status status : List.of(
        Status.UNIMPLEMENTED.withDescription("This node has no such method."),
        Status.INVALID_ARGUMENT.withDescription("The metadata has 99999 bytes, more than 16384"),
        Status.RESOURCE_EXHAUSTED.withDescription("Received message larger than max (9 vs. 8)"),
        Status.RESOURCE_EXHAUSTED.withDescription("gRPC message exceeds maximum size 8: 9"))) {
      assertFalse(Statuses.classify("a:1", status, new Metadata()).retryable(), status.toString());
    }
    Status lost = Status.UNAVAILABLE.withDescription("Network closed for unknown reason");
    assertFalse(Statuses.classify("a:1", lost, new Metadata()).isForeign());
  }

  private Client behindProxy(Duration timeout) {
    return Client.builder(proxy.endpoint()).timeout(timeout).build();
  }
}
