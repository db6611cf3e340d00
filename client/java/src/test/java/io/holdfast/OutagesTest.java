package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.Any;
import com.google.rpc.ErrorInfo;
import io.grpc.Server;
import io.grpc.Status;
import io.grpc.protobuf.StatusProto;
import io.grpc.stub.StreamObserver;
import io.holdfast.v1.EnqueueRequest;
import io.holdfast.v1.EnqueueResponse;
import io.holdfast.v1.HoldfastGrpc;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** What errors and warnings say while nodes cannot serve. */
class OutagesTest extends WithNode {
  private static final Duration SHORT = Duration.ofSeconds(1);

  private final List<Socket> deadPorts = new ArrayList<>();

  @AfterEach
  void freePorts() throws IOException {
    for (Socket socket : deadPorts) {
      socket.close();
    }
  }

  @Test
  void absentNodesThatTheUserNeverNamedStayUnmentioned() throws IOException {
    String named = deadAddress();
    List<String> guesses = List.of(deadAddress(), deadAddress());
    for (int round = 0; round < 5; round++) { // The order of the nodes is random.
      try (var log = new Log();
          var client = Client.builder(node.endpoint()).guessing(guesses).build();
          var worker = Worker.builder(client).on(queue, String.class, Job::data).build().start()) {
        await(() -> worker.status().connected());
        assertEquals(List.of(), log.with("WARNING"));
      }
    }
    try (var client = Client.builder(named).guessing(guesses).timeout(SHORT).build()) {
      String message = failure(() -> client.enqueue(queue, 1));
      assertTrue(message.contains(named), message);
      assertFalse(guesses.stream().anyMatch(message::contains), message);
    }
    try (var client = Client.builder(named).guessing(List.of(node.endpoint())).build()) {
      assertFalse(client.enqueue(queue, 1).duplicate());
    }
  }

  @Test
  void timeoutAtGuessDoesNotHideTheNamedNode() throws IOException {
    String named = deadAddress();
    try (var silent = new ServerSocket(0, 0, InetAddress.getByName("127.0.0.1"));
        var client = Client.builder(named)
            .guessing(List.of("127.0.0.1:" + silent.getLocalPort())).timeout(SHORT).build()) {
      for (int round = 0; round < 3; round++) { // Each call begins where the last one ended.
        String message = failure(() -> client.enqueue(queue, 1));
        assertTrue(message.contains(named), message);
      }
    }
  }

  @Test
  void errorNamesTheStoppedShardAndTheWholeWait() throws IOException {
    Server server = StubNode.serve(new StoppedShard());
    String endpoints = deadAddress() + ",127.0.0.1:" + server.getPort() + "," + deadAddress();
    try (var client = Client.builder(endpoints).timeout(SHORT.multipliedBy(2)).build()) {
      var first = client.enqueueAsync(queue, 1);
      Deadline start = Deadline.after(Duration.ZERO);
      var second = client.enqueueAsync(queue, 2);
      assertTrue(failure(() -> Futures.await(first)).contains("shard 3 has no leader"));
      String message = failure(() -> Futures.await(second));
      assertTrue(message.contains("shard 3 has no leader"), message);
      // A call ends at most one pause of 0.5 s before its timeout.
      double stated = Pattern.compile("(?:waited|then Enqueue failed after) ([0-9.]+) s")
          .matcher(message).results().mapToDouble(time -> Double.parseDouble(time.group(1))).sum();
      assertTrue(stated >= 1.3 && stated <= start.since().toMillis() / 1000.0, message);
    } finally {
      server.shutdownNow();
    }
  }

  private static String failure(Runnable call) {
    return assertThrows(HoldfastException.class, call::run).getMessage();
  }

  /** The port stays bound, so that no other program can take it. */
  private String deadAddress() throws IOException {
    var socket = new Socket();
    deadPorts.add(socket);
    socket.bind(new InetSocketAddress("127.0.0.1", 0));
    return "127.0.0.1:" + socket.getLocalPort();
  }

  private static final class StoppedShard extends HoldfastGrpc.HoldfastImplBase {
    @Override
    public void enqueue(EnqueueRequest request, StreamObserver<EnqueueResponse> response) {
      var info = ErrorInfo.newBuilder().setDomain("holdfast").setReason("NODE_UNAVAILABLE");
      response.onError(StatusProto.toStatusRuntimeException(com.google.rpc.Status.newBuilder()
          .setCode(Status.Code.UNAVAILABLE.value())
          .setMessage("shard 3 has no leader")
          .addDetails(Any.pack(info.build()))
          .build()));
    }
  }
}
