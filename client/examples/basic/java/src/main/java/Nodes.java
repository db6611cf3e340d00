import static io.grpc.Status.Code.ABORTED;
import static io.grpc.Status.Code.INVALID_ARGUMENT;
import static io.grpc.Status.Code.NOT_FOUND;
import static io.grpc.Status.Code.PERMISSION_DENIED;
import static io.grpc.Status.Code.UNAUTHENTICATED;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.grpc.ChannelCredentials;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.NameResolverRegistry;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.TlsChannelCredentials;
import io.grpc.protobuf.StatusProto;
import io.grpc.stub.MetadataUtils;
import io.holdfast.basic.v1.JobQueueGrpc;
import io.holdfast.basic.v1.JobQueueGrpc.JobQueueBlockingStub;
import java.io.File;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;

/** Connects to Holdfast's nodes. gRPC sends each call to a healthy one. Thread-safe. */
final class Nodes {
  private static final Set<Status.Code> FINAL =
      Set.of(ABORTED, INVALID_ARGUMENT, NOT_FOUND, PERMISSION_DENIED, UNAUTHENTICATED);
  private static final Map<String, ?> RETRIES =
      Map.of(
          "maxAttempts", 5.0,
          "initialBackoff", "0.2s",
          "maxBackoff", "1s",
          "backoffMultiplier", 2.0,
          "retryableStatusCodes", List.of("UNAVAILABLE"));
  private static final Map<String, ?> CONFIG =
      Map.of(
          "loadBalancingConfig", List.of(Map.of("round_robin", Map.of())),
          "healthCheckConfig", Map.of("serviceName", ""),
          "methodConfig", List.of(Map.of("name", List.of(Map.of()), "retryPolicy", RETRIES)));

  private final ManagedChannel channel;

  Nodes() throws IOException {
    ChannelCredentials security = InsecureChannelCredentials.create();
    if (System.getenv("QUEUE_CA") != null) {
      var ca = new File(System.getenv("QUEUE_CA"));
      security = TlsChannelCredentials.newBuilder().trustManager(ca).build();
    }
    var headers = new Metadata();
    if (System.getenv("QUEUE_TOKEN") != null) {
      var key = Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER);
      headers.put(key, "Bearer " + System.getenv("QUEUE_TOKEN"));
    }
    String target = System.getenv().getOrDefault("QUEUE_NODES", "127.0.0.1:7400");
    if (target.contains(",")) {
      NameResolverRegistry.getDefaultRegistry().register(new NodeList());
      target = "nodes:///" + target.replace("[", "%5B").replace("]", "%5D");
    }
    channel =
        Grpc.newChannelBuilder(target, security)
            .defaultServiceConfig(CONFIG)
            .maxInboundMessageSize(Integer.MAX_VALUE)
            // Without pings, a worker would wait at a frozen node forever.
            .keepAliveTime(10, SECONDS)
            .keepAliveWithoutCalls(true)
            .intercept(MetadataUtils.newAttachHeadersInterceptor(headers))
            .build();
  }

  JobQueueBlockingStub queue() {
    return JobQueueGrpc.newBlockingStub(channel);
  }

  /** A proxy can send these codes too, but only Holdfast adds details. */
  static boolean isFinal(StatusRuntimeException error) {
    return FINAL.contains(error.getStatus().getCode())
        && StatusProto.fromThrowable(error).getDetailsCount() > 0;
  }

  void pauseAfter(StatusRuntimeException error) throws InterruptedException {
    System.err.println("trying again after " + error.getMessage());
    channel.resetConnectBackoff(); // It would grow to two minutes.
    SECONDS.sleep(1);
  }

  /**
   * Repeats Enqueue, Delete or Fail until it succeeds or its error is final. gRPC's own retries
   * cover only a short fault.
   */
  <T> T call(Function<JobQueueBlockingStub, T> call) throws InterruptedException {
    while (true) {
      try {
        return call.apply(queue().withDeadlineAfter(15, SECONDS));
      } catch (StatusRuntimeException error) {
        if (isFinal(error)) {
          throw error;
        }
        pauseAfter(error);
      }
    }
  }
}
