package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.grpc.Grpc;
import io.grpc.InsecureServerCredentials;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import io.grpc.Server;
import io.grpc.stub.StreamObserver;
import io.holdfast.v1.GetQueueRequest;
import io.holdfast.v1.HoldfastGrpc;
import io.holdfast.v1.Queue;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/**
 * The library's transport broke all of gRPC in an application with another version.
 * tests/clients/java also runs this test with such class paths.
 */
class OwnGrpcTest extends WithNode {
  @Test
  void applicationsOwnServerAndChannelWork() throws IOException {
    var echo = new HoldfastGrpc.HoldfastImplBase() {
      @Override
      public void getQueue(GetQueueRequest request, StreamObserver<Queue> response) {
        response.onNext(Queue.newBuilder().setName(request.getName()).build());
        response.onCompleted();
      }
    };
    Server server = Grpc.newServerBuilderForPort(0, InsecureServerCredentials.create())
        .addService(echo).build().start();
    ManagedChannel channel = ManagedChannelBuilder.forAddress("127.0.0.1", server.getPort())
        .usePlaintext().proxyDetector(target -> null).build();
    try {
      Queue reply = HoldfastGrpc.newBlockingStub(channel)
          .withDeadlineAfter(PATIENCE.toSeconds(), TimeUnit.SECONDS)
          .getQueue(GetQueueRequest.newBuilder().setName("own").build());
      assertEquals("own", reply.getName());
    } finally {
      channel.shutdownNow();
      server.shutdownNow();
    }
  }

  @Test
  void libraryWorksBesideThem() {
    worker(Job::data).build().start();
    assertEquals("x", call("x"));
  }
}
