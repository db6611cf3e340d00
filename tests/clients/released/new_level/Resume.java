import io.holdfast.Client;
import io.holdfast.HoldfastException;
import io.holdfast.v1.HoldfastGrpc;
import io.holdfast.v1.ResumeQueueRequest;

/** Uses a feature of level 10 from Java. ../fallbacks.py describes the output. */
public class Resume {
  public static void main(String[] args) {
    try (Client hf = Client.fromEnvironment().build()) {
      var request = ResumeQueueRequest.newBuilder().setQueue("q").setOnlyHolds(true).build();
      hf.call(HoldfastGrpc.getResumeQueueMethod(), request);
      System.out.println("done");
    } catch (HoldfastException error) {
      System.out.println(error.reason() + " " + error.getMessage());
    }
  }
}
