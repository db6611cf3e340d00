import com.google.protobuf.ByteString;
import io.holdfast.v1.JobSpec;

/** Adds a job, then works until SIGTERM or Ctrl-C: Mail ENDPOINTS. */
public final class Mail {
  public static void main(String[] args) throws Exception {
    try (var hf = new HoldfastClient(args[0], System.getenv("HOLDFAST_TOKEN"))) {
      hf.enqueue("mail", JobSpec.newBuilder().setBody(ByteString.copyFromUtf8("anna")));
      Runtime.getRuntime().addShutdownHook(new Thread(hf::close));
      hf.work("mail", 8, (job, lost) -> System.out.println("to " + job.getBody().toStringUtf8()));
    }
  }
}
