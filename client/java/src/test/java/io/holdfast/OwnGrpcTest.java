package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import io.grpc.Grpc;
import io.grpc.InsecureServerCredentials;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import io.grpc.Server;
import io.grpc.stub.StreamObserver;
import io.holdfast.v1.GetQueueRequest;
import io.holdfast.v1.HoldfastGrpc;
import io.holdfast.v1.Queue;
import java.io.File;
import java.io.IOException;
import java.lang.reflect.Method;
import java.net.URL;
import java.net.URLClassLoader;
import java.util.ArrayList;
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

  // gRPC asks every provider, and one error would leave the application without any channel.
  @Test
  void providerStepsAsideWithoutTheInternalApi() throws IOException, ReflectiveOperationException {
    var jars = new ArrayList<URL>();
    for (String path : System.getProperty("java.class.path").split(File.pathSeparator)) {
      jars.add(new File(path).toURI().toURL());
    }
    try (var loader = new URLClassLoader(
        jars.toArray(URL[]::new), ClassLoader.getPlatformClassLoader()) {
      @Override
      protected Class<?> findClass(String name) throws ClassNotFoundException {
        if (name.equals("io.grpc.InternalManagedChannelProvider")) {
          throw new ClassNotFoundException(name);
        }
        return super.findClass(name);
      }
    }) {
      Class<?> provider = loader.loadClass(GrpcTransport.Channels.class.getName());
      Method isAvailable = provider.getDeclaredMethod("isAvailable");
      isAvailable.setAccessible(true);
      assertFalse((boolean) isAvailable.invoke(provider.getConstructor().newInstance()));
    }
  }

  @Test
  void libraryWorksBesideThem() {
    worker(Job::data).build().start();
    assertEquals("x", call("x"));
  }
}
