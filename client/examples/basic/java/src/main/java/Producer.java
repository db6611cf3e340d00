import com.google.protobuf.ByteString;
import io.holdfast.basic.v1.EnqueueRequest;
import java.util.List;
import java.util.UUID;

/** Adds a job for each body: Producer QUEUE BODY... */
final class Producer {
  private Producer() {}

  public static void main(String[] args) throws Exception {
    var nodes = new Nodes();
    for (String body : List.of(args).subList(1, args.length)) {
      var request =
          EnqueueRequest.newBuilder()
              .setQueue(args[0])
              .setBody(ByteString.copyFromUtf8(body))
              // With this key, a repeat adds no second job.
              .setDedupKey(UUID.randomUUID().toString())
              .build();
      System.out.println("added " + nodes.call(stub -> stub.enqueue(request)).getId());
    }
  }
}
