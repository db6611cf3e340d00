import com.google.protobuf.ByteString;
import io.holdfast.v1.Job;
import io.holdfast.v1.JobSpec;
import java.util.Scanner;

/** The Java program for the conformance suite in tests/clients. */
public final class Conformance {
  private static String field(String task, String name) {
    return task.replaceAll(".*\"" + name + "\": \"?(\\w+).*", "$1");
  }

  private static void say(String event, String task) {
    System.out.println("{\"event\": \"" + event + "\", \"n\": " + field(task, "n") + "}");
  }

  private static void handle(Job job) throws InterruptedException {
    String task = job.getBody().toStringUtf8();
    String kind = field(task, "kind");
    say("start", task);
    Thread.sleep(kind.equals("slow") ? 3000 : Long.parseLong(field(task, "ms")));
    if (kind.equals("poison") || (kind.equals("fail_once") && job.getAttempts() == 1)) {
      say("failed", task);
      throw new IllegalStateException(kind);
    }
    say("done", task);
  }

  public static void main(String[] args) throws Exception {
    try (var hf = new HoldfastClient(args[1], null)) {
      if (args[0].equals("work")) {
        Runnable stop =
            () -> {
              hf.close();
              Runtime.getRuntime().halt(0); // After SIGTERM, the JVM would exit with 143.
            };
        Runtime.getRuntime().addShutdownHook(new Thread(stop));
        hf.work(args[2], 8, (job, lost) -> handle(job));
        return;
      }
      for (var lines = new Scanner(System.in); lines.hasNextLine(); ) {
        String task = lines.nextLine();
        hf.enqueue(args[2], JobSpec.newBuilder().setBody(ByteString.copyFromUtf8(task)));
        say("added", task);
      }
    }
  }
}
