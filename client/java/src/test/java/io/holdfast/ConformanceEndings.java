package io.holdfast;

import com.fasterxml.jackson.annotation.JsonProperty;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.slf4j.MDC;

/** The role "endings" of {@link Conformance}, which acts out tests/clients/handler_endings.txt. */
final class ConformanceEndings {
  private static final Duration HOUR = Duration.ofHours(1);
  private static final Executor NEW_THREAD = task -> {
    var thread = new Thread(task);
    thread.setDaemon(true);
    thread.start();
  };
  private static final Set<Long> FAILED_ONCE = ConcurrentHashMap.newKeySet();

  record Row(int n, String handler, String cancel, String middleware,
      @JsonProperty("follow_up") String followUp, String gate) {}

  private ConformanceEndings() {}

  static WorkerBuilder worker(Client hf, String queue) {
    return Worker.builder(hf)
        .on(queue, Row.class, ConformanceEndings::handle)
        .use(ConformanceEndings::around)
        .concurrency(Integer.parseInt(System.getenv("ENDINGS_SLOTS")))
        .timeout(Duration.ofSeconds(Long.parseLong(System.getenv("ENDINGS_TIMEOUT_S"))))
        .stopTimeout(Duration.ofMillis(200));
  }

  private static Object handle(Job<Row> job) throws Exception {
    Row row = job.data();
    Object body = Map.of("n", row.n);
    switch (row.followUp) {
      case "good" -> job.followUp("next", body);
      case "too_many" -> IntStream.range(0, 10_001).forEach(n -> job.followUp("next", body));
      case "bad_queue" -> job.followUp("no:such name", body);
      case "bad_group" -> job.followUp("next", NewJob.of(body).group("g".repeat(5000)));
      default -> { }
    }
    Conformance.say(Map.of("event", "work", "n", row.n, "token", Long.toString(job.token())));
    if (!row.cancel.equals("-") && !row.handler.contains("future")) {
      while (!Thread.currentThread().isInterrupted()) {
        LockSupport.park();
      }
      Conformance.say(Map.of("event", "cancelled", "n", row.n));
    }
    if (row.middleware.equals("detach")) {
      awaitGate(row);
    }
    return end(job, row);
  }

  private static Object end(Job<Row> job, Row row) throws Exception {
    return switch (row.handler) {
      case "return" -> null;
      case "error_once" -> {
        if (FAILED_ONCE.add(job.id())) {
          throw exception("error");
        }
        yield null;
      }
      case "crash" -> end(job, row);
      case "leave_state" -> leaveState();
      case "bad_follow_up" -> {
        job.followUp("no:such name", row.n);
        yield null;
      }
      case "future" -> future(row, null);
      case "failing_future" -> future(row, "error");
      case "burying_future" -> future(row, "bury");
      case "futures" -> List.of(CompletableFuture.completedFuture(1), future(row, null));
      case "failing_futures" ->
          List.of(CompletableFuture.failedFuture(exception("error")), future(row, null));
      case "nested_futures" -> Map.of("all", List.of(future(row, "error")));
      case "generator" -> Stream.generate(() -> 1).limit(1);
      case "generators" -> List.of(Stream.generate(() -> 1).limit(1));
      case "suspend", "suspend_caught", "suspend_error", "suspend_finally", "suspend_pending" ->
          suspend(job, row.handler);
      default -> throw exception(row.handler);
    };
  }

  private static Object suspend(Job<Row> job, String word) {
    var call = ChildCall.to(job.queue() + ".children", Object.class);
    Object body = Map.of("n", job.data().n);
    Handle<Object> child = job.call(call, body);
    try {
      return word.equals("suspend_pending") ? null : child.result();
    } catch (Throwable thrown) {
      return switch (word) {
        case "suspend_caught" -> null;
        case "suspend_error" -> throw exception("error");
        default -> throw thrown;
      };
    } finally {
      if (word.equals("suspend_finally")) {
        job.call(call, body);
      }
    }
  }

  private static RuntimeException exception(String word) {
    if (word.contains("+")) {
      RuntimeException first = exception(word.split("\\+")[0]);
      first.addSuppressed(exception(word.split("\\+")[1]));
      return first;
    } else if (word.startsWith("wrapped_")) {
      return new RuntimeException("outer", exception(word.substring("wrapped_".length())));
    }
    return switch (word) {
      case "error" -> new IllegalStateException("an ordinary error");
      case "skip" -> Verdict.skip();
      case "bury" -> Verdict.bury("buried");
      case "retry" -> Verdict.retry("again");
      case "snooze" -> Verdict.snooze(HOUR);
      case "retry_later" -> Verdict.retry("later").after(HOUR);
      default -> Verdict.bury("the program does not know the handler " + word);
    };
  }

  /** It cannot leave the interrupt flag, because that fails its own job. EndingsTest does that. */
  private static Object leaveState() {
    if (MDC.get("mark") != null || Thread.currentThread().isInterrupted()) {
      throw new IllegalStateException("an earlier job has left its state");
    }
    MDC.put("mark", "left");
    if (MDC.get("mark") == null) {
      throw new IllegalStateException("the SLF4J provider has no MDC");
    }
    return null;
  }

  private static CompletableFuture<Void> future(Row row, String ending) {
    return CompletableFuture.runAsync(() -> {
      awaitGate(row);
      if (ending != null) {
        throw exception(ending);
      }
    }, NEW_THREAD);
  }

  private static void awaitGate(Row row) {
    while (!Files.exists(Path.of(row.gate))) {
      LockSupport.parkNanos(20_000_000);
    }
  }

  private static Object around(Job<?> job, Callable<Object> next) throws Exception {
    String kind = ((Row) job.data()).middleware;
    switch (kind) {
      case "rescue", "repeat" -> {
        try {
          return next.call();
        } catch (Exception error) {
          return kind.equals("repeat") ? next.call() : null;
        }
      }
      case "fail" -> {
        next.call();
        throw new IOException("the middleware has failed");
      }
      case "forget" -> { }
      case "skip" -> throw Verdict.skip();
      case "detach" -> NEW_THREAD.execute(new FutureTask<>(next));
      case "limit" -> {
        CompletableFuture.delayedExecutor(300, TimeUnit.MILLISECONDS, NEW_THREAD)
            .execute(Thread.currentThread()::interrupt);
        return next.call();
      }
      default -> {
        return next.call();
      }
    }
    return null;
  }
}
