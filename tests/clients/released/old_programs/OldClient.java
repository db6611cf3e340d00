import io.holdfast.BulkEnqueueException;
import io.holdfast.Client;
import io.holdfast.HoldfastException;
import io.holdfast.Job;
import io.holdfast.NewJob;
import io.holdfast.Worker;
import java.io.File;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;

/** The program for the release's Java library. ../old_clients.py describes its commands. */
public class OldClient {
  static void handle(Job<String> job) {
    System.out.println("started");
    if (job.data().equals("fail")) {
      throw new IllegalStateException("failed on purpose");
    }
    while (!new File(job.data()).exists()) {
      if (job.isCancelled()) {
        System.out.println("gave up");
        return;
      }
      LockSupport.parkNanos(10_000_000);
    }
    System.out.println("finished");
  }

  static void report(String word, Throwable error) {
    String result = error == null ? "added" : ((HoldfastException) error).reason();
    System.out.println(word + " " + result);
  }

  static void share(Client hf, String queue, List<String> words) {
    words.stream().map(word -> {
      Object job = word.startsWith("_") ? word : NewJob.of(word).group(word.substring(0, 1));
      return hf.enqueueAsync(queue, job).handle((added, error) -> {
        report(word, error);
        return word;
      });
    }).toList().forEach(CompletableFuture::join);
  }

  static void bulk(Client hf, String queue, List<String> words) {
    Map<Integer, HoldfastException> errors = Map.of();
    try {
      hf.enqueueAll(queue, words);
    } catch (BulkEnqueueException error) {
      errors = error.errors();
    }
    for (int i = 0; i < words.size(); i++) {
      report(words.get(i), errors.get(i));
    }
  }

  public static void main(String[] args) {
    String queue = args[1];
    List<String> words = List.of(args).subList(2, args.length);
    try (Client hf = Client.fromEnvironment().build()) {
      switch (args[0]) {
        case "share" -> share(hf, queue, words);
        case "bulk" -> bulk(hf, queue, words);
        case "kick" -> System.out.println(hf.queue(queue).kick(100));
        default -> Worker.builder(hf).maxAttempts(2).backoff(Duration.ofMillis(10))
            .stopTimeout(Duration.ofMillis(100)).on(queue, String.class, job -> {
              handle(job);
            }).build().run();
      }
    } catch (HoldfastException error) {
      System.out.println(error.reason());
    }
  }
}
