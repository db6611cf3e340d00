import io.holdfast.Client;
import io.holdfast.Worker;

/** Adds a job, then works until SIGTERM or Ctrl-C: Mail ENDPOINTS. */
public final class Mail {
  public static void main(String[] args) {
    try (Client hf = Client.builder(args[0]).build()) {
      hf.enqueue("mail", "anna");
      Worker.builder(hf).on("mail", String.class, job -> {
        System.out.println("to " + job.data());
      }).build().run();
    }
  }
}
