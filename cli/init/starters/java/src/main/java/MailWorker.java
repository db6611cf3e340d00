import io.holdfast.Client;
import io.holdfast.Worker;

public class MailWorker {
  public static void main(String[] args) {
    try (Client hf = Client.fromEnvironment().build()) {
      // If the handler throws, the job is retried later.
      Worker.builder(hf).on("mail", Mail.class, job -> {
        System.out.println("to " + job.data().to());
      }).build().run(); // until SIGTERM or Ctrl-C
    }
  }
}
