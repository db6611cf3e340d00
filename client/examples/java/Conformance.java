import com.google.protobuf.ByteString;
import io.holdfast.v1.Job;
import io.holdfast.v1.JobSpec;
import java.time.Duration;
import java.util.Scanner;
import java.util.concurrent.Semaphore;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/** The Java program for the conformance suite in tests/clients. */
public final class Conformance {
  private static volatile int exitCode;

  private static String field(String task, String name) {
    return task.replaceAll(".*\"" + name + "\": \"?(\\w+).*", "$1");
  }

  private static void say(String event, String task) {
    System.out.println("{\"event\": \"" + event + "\", \"n\": " + field(task, "n") + "}");
  }

  private static int recurse(int depth) {
    return recurse(depth + 1) + 1;
  }

  /** Has the kinds of tests/clients/endings.py. */
  private static void misbehave(String kind, BooleanSupplier lost) {
    switch (kind) {
      case "hang" -> new Semaphore(0).acquireUninterruptibly();
      case "give_up" -> {
        while (!lost.getAsBoolean()) {
          LockSupport.parkNanos(10_000_000);
        }
      }
      case "caused" -> throw new IllegalStateException("outer", new Exception("inner"));
      case "garbled" -> throw new IllegalStateException("garbled \ud800" + "x".repeat(80 << 20));
      case "overflow" -> recurse(0);
      case "no_memory" -> System.out.println(new long[Integer.MAX_VALUE].length);
      case "interrupt" -> {
        Thread.currentThread().interrupt();
        throw new AssertionError("interrupted");
      }
      case "exit_process" -> {
        exitCode = 3;
        System.exit(exitCode);
      }
      default -> {}
    }
  }

  private static void handle(Job job, BooleanSupplier lost) throws InterruptedException {
    String task = job.getBody().toStringUtf8();
    String kind = field(task, "kind");
    say("start", task);
    misbehave(kind, lost);
    Thread.sleep(kind.equals("slow") ? 3000 : Long.parseLong(field(task, "ms")));
    if (kind.equals("poison") || (kind.equals("fail_once") && job.getAttempts() == 1)) {
      say("failed", task);
      throw new IllegalStateException(kind);
    }
    say("done", task);
  }

  public static void main(String[] args) throws Exception {
    try (var hf = new HoldfastClient(args[1], null)) {
      if (args[0].equals("unique")) {
        var result = hf.enqueueWithResult(args[2], JobSpec.newBuilder().setDedupKey("key"));
        System.out.printf(
            "{\"id\": %d, \"duplicate\": %b}%n", result.getJobId(), result.getDeduplicated());
        return;
      }
      if (args[0].equals("hurry")) {
        hf.work(args[2], 8, Duration.ofSeconds(2), Conformance::handle);
        return;
      }
      if (args[0].equals("work")) {
        Runnable stop =
            () -> {
              hf.close();
              Runtime.getRuntime().halt(exitCode); // After SIGTERM, the JVM would exit with 143.
            };
        Runtime.getRuntime().addShutdownHook(new Thread(stop));
        hf.work(args[2], 8, Conformance::handle);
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
