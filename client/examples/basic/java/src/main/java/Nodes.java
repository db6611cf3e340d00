import static io.grpc.Status.Code.ABORTED;
import static io.grpc.Status.Code.INVALID_ARGUMENT;
import static io.grpc.Status.Code.NOT_FOUND;
import static io.grpc.Status.Code.PERMISSION_DENIED;
import static io.grpc.Status.Code.UNAUTHENTICATED;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.grpc.ChannelCredentials;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.Metadata;
import io.grpc.StatusRuntimeException;
import io.grpc.TlsChannelCredentials;
import io.grpc.protobuf.StatusProto;
import io.grpc.stub.MetadataUtils;
import io.holdfast.basic.v1.JobQueueGrpc;
import io.holdfast.basic.v1.JobQueueGrpc.JobQueueBlockingStub;
import java.io.File;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;

/** Connects to Holdfast's nodes, and moves to the next one after an error. Not thread-safe. */
final class Nodes {
  interface Call<T> {
    T run(JobQueueBlockingStub stub) throws InterruptedException;
  }

  private final List<JobQueueBlockingStub> stubs = new ArrayList<>();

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
    for (var address : System.getenv().getOrDefault("QUEUE_NODES", "127.0.0.1:7400").split(",")) {
      var channel =
          Grpc.newChannelBuilder(address, security)
              // Without pings, a worker would wait at a frozen node forever.
              .keepAliveTime(10, SECONDS)
              .keepAliveWithoutCalls(true)
              .intercept(MetadataUtils.newAttachHeadersInterceptor(headers));
      stubs.add(JobQueueGrpc.newBlockingStub(channel.build()));
    }
  }

  /** Runs the call at one node after another, until it returns or Holdfast rejects it. */
  <T> T repeat(Call<T> call) throws InterruptedException {
    var rejections =
        Set.of(ABORTED, INVALID_ARGUMENT, NOT_FOUND, PERMISSION_DENIED, UNAUTHENTICATED);
    while (true) {
      try {
        return call.run(stubs.get(0));
      } catch (StatusRuntimeException error) {
        // A proxy can send these codes too, but only Holdfast adds details.
        if (rejections.contains(error.getStatus().getCode())
            && StatusProto.fromThrowable(error).getDetailsCount() > 0) {
          throw error;
        }
        System.err.println("trying the next node after " + error.getMessage());
        Collections.rotate(stubs, -1);
        SECONDS.sleep(1);
      }
    }
  }

  /** Repeats Enqueue, Delete or Fail until Holdfast responds. */
  <T> T call(Call<T> call) throws InterruptedException {
    return repeat(stub -> call.run(stub.withDeadlineAfter(15, SECONDS)));
  }
}
